package room

import (
	"slices"
	"strings"
)

const (
	aggregateScope = "aggregate_instance_extra_specs"
	// tenantKey begins the keys by which an aggregate is kept for some projects.
	tenantKey = "filter_tenant_id"
)

// host is one compute host in a ledger.
type host struct {
	Stock

	name           string
	arrivals       int                 // the reservations of servers that are not on it yet
	measured       bool                // Stock is known
	metadata       map[string][]string // of its aggregates
	requiredTraits []string            // the traits that its aggregates require of each server
}

func (h *host) addAggregate(a Aggregate) {
	for key, values := range a.Metadata {
		if strings.HasPrefix(key, tenantKey) {
			key = tenantKey
		}
		if strings.HasPrefix(key, "trait:") && values == "required" {
			h.requiredTraits = append(h.requiredTraits, key)
		}
		for value := range strings.SplitSeq(values, ",") {
			h.metadata[key] = append(h.metadata[key], strings.TrimSpace(value))
		}
	}
}

// hasCapacity reports whether the host can take servers that need all in total, and one at most each.
func (h *host) hasCapacity(all, one Amounts) bool {
	if h.SharedDisk {
		all[DiskGB] = 0
		one[DiskGB] = 0
	}
	return !h.measured || (h.Free.Covers(all) && h.Largest.Covers(one)) //mutant:room-given-twice
}

// A rule says whether a host suits a server.
type rule func(*host) bool

// rules returns what a server asks of a host besides capacity. Nova does not tell which filters it has,
// so a rule of aggregates counts only if the server's present host meets it.
func rules(w *Wish, present *host) (all []rule) {
	filter := func(r rule) {
		if present == nil || r(present) {
			all = append(all, r)
		}
	}

	filter(func(h *host) bool {
		kept := h.metadata[tenantKey]
		return kept == nil || slices.Contains(kept, w.Project) //mutant:host-of-another-project
	})
	filter(func(h *host) bool {
		return !slices.ContainsFunc(h.requiredTraits, func(trait string) bool { return w.Flavor.Specs[trait] != "required" })
	})

	// Add the rules that follow from the flavor's extra specs.
	for key, value := range w.Flavor.Specs {
		scope, name, scoped := strings.Cut(key, ":")
		switch {
		case scope == "trait":
			all = append(all, func(h *host) bool {
				return !h.measured || slices.Contains(h.Traits, name) == (value == "required")
			})
		case scope == aggregateScope && !hasOperator(value):
			filter(func(h *host) bool { return slices.Contains(h.metadata[name], value) })
		case !scoped && present != nil: // an older spelling of the same, or a property of the image
			filter(func(h *host) bool { return slices.Contains(h.metadata[key], value) })
		}
	}
	return all
}
