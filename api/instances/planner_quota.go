package instances

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
)

// If Nova counts usage in Placement, it checks a quota at each unshelve. It adds the flavor to the usage of
// the caller's project, which is Lockstep's own. It compares the sum with the limit of the server's project, or
// under unified limits with that of the caller's. No API shows these settings, and a refusal leaves the server
// shelved. A cold migration has no such check.

const (
	codeQuota = "quota"

	// QuotaRemedy is the next step if Nova refuses an unshelve over a quota.
	QuotaRemedy = projectQuotaRemedy + "; with unified limits, " + ownQuotaRemedy

	projectQuotaRemedy = "raise the quota of the instance's project, or give the account of auth.keystone a project without instances"
	ownQuotaRemedy     = "raise the quota of the project in auth.keystone"
)

// QuotaReader is a [Compute] that may refuse an unshelve over a quota.
type QuotaReader interface {
	// Quota returns that of a project, or for "" of the caller's own. It returns [errors.ErrUnsupported] if
	// this Nova checks no quota at an unshelve.
	Quota(ctx context.Context, project string) (Quota, error)
}

// Quota is what a project uses, and may use.
type Quota struct{ CPUs, MemoryMB Allowance }

// Allowance is the usage and the limit of one resource. A negative limit means unlimited.
type Allowance struct{ Used, Limit int64 }

// quotaRisk says whether Nova may refuse to unshelve a server. The zero value means that it will not.
type quotaRisk struct {
	isUnknown bool
	excess    string // which limit the unshelve exceeds, and the remedy
}

// checkQuotas finds the servers that should not be shelved, and assesses them again.
func (p *planner) checkQuotas(ctx context.Context, candidates []*candidate) {
	mayBeShelved := slices.DeleteFunc(slices.Clone(candidates), func(c *candidate) bool {
		return c.Outlook != Follows || c.method == Evacuate || c.server.State == Offloaded || c.protected || c.staysOnItsHost()
	})
	reader, ok := p.nova.(QuotaReader)
	if !ok || len(mayBeShelved) == 0 {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, p.reuse.timeout())
	defer cancel()
	own, errOwn := reader.Quota(ctx, "")
	if errors.Is(errOwn, errors.ErrUnsupported) {
		return
	}

	var quotas map[string]Quota
	if errOwn == nil {
		quotas = readQuotas(ctx, reader, mayBeShelved)
	}

	// A quota that cannot be read counts as a risk too. The new assessment then prefers a migration.
	for _, c := range mayBeShelved {
		risk := quotaRisk{isUnknown: true}
		if project, isKnown := quotas[c.Project]; isKnown {
			risk = quotaRisk{excess: unshelveExcess(c.server, own, project)}
		}
		if risk != (quotaRisk{}) {
			p.quotaRisks[c.ID] = risk
			*c = *p.assessServer(c.server, c.record)
		}
	}
}

// readQuotas omits the projects for which Nova does not answer.
func readQuotas(ctx context.Context, reader QuotaReader, candidates []*candidate) map[string]Quota {
	projects := map[string]bool{}
	for _, c := range candidates {
		projects[c.Project] = true
	}
	var mu sync.Mutex
	quotas := map[string]Quota{}
	forEachParallel(slices.Collect(maps.Keys(projects)), func(project string) {
		quota, err := reader.Quota(ctx, project)
		if err != nil {
			return
		}
		mu.Lock()
		defer mu.Unlock()
		quotas[project] = quota
	})
	return quotas
}

// unshelveExcess describes the first limit that an unshelve exceeds, with the remedy, or returns "".
func unshelveExcess(s *Server, own, project Quota) string {
	for _, check := range []struct {
		unit, owner, remedy string
		need, used, limit   int64
	}{
		{"vCPU", "the instance's", projectQuotaRemedy, s.Flavor.CPUs, own.CPUs.Used, project.CPUs.Limit},
		{"MiB", "the instance's", projectQuotaRemedy, s.Flavor.MemoryMB, own.MemoryMB.Used, project.MemoryMB.Limit},
		{"vCPU", "that", ownQuotaRemedy, s.Flavor.CPUs, own.CPUs.Used, own.CPUs.Limit},
		{"MiB", "that", ownQuotaRemedy, s.Flavor.MemoryMB, own.MemoryMB.Used, own.MemoryMB.Limit},
	} {
		if check.limit >= 0 && check.used+check.need > check.limit {
			return fmt.Sprintf("its %d %s and the %d of Lockstep's own project exceed the limit of %d of %s project: %s",
				check.need, check.unit, check.used, check.limit, check.owner, check.remedy)
		}
	}
	return ""
}

// avoidsShelving reports whether a server is migrated if it can be, because Nova may refuse to unshelve it.
func (p *planner) avoidsShelving(c *candidate) bool { return p.quotaRisks[c.ID] != quotaRisk{} }

// noteQuota adds a note to a server whose method is final. It blocks only a server that still works. After
// the switch, an attempt can only gain.
func (p *planner) noteQuota(c *candidate) {
	excess := p.quotaRisks[c.ID].excess
	if excess == "" {
		return
	}
	risk := "Nova may refuse to unshelve it, because " + excess
	beforePlannedSwitch := p.Target != "" && !p.Forced
	switch {
	case c.method == Shelve && beforePlannedSwitch:
		c.Obstacles = append(c.Obstacles, Note{codeQuota, "the instance must be shelved, and " + risk})
	case c.method == Shelve:
		c.Doubts = append(c.Doubts, Note{codeQuota, "the instance must be shelved, and " + risk})
	case c.changesZone && c.canShelve():
		c.Doubts = append(c.Doubts, Note{codeQuota, "the instance is shelved if it is pinned to its zone, and " + risk})
	}
}
