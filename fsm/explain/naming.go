package explain

import (
	"strings"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Naming says how a sentence refers to a site of one cluster, given the site's ID. The Naming of package
// api/client implements it too, for callers that have a view of the API instead of the state.
//
// Each sentence asks for a site where it is built. Text that it quotes from a driver or a user stays as it is.
type Naming interface {
	SiteLabel(id string) string  // for commands and quotes, as in "fra1" or "default"
	SiteName(id string) string   // for prose, as in "fra1" or "the primary site"
	SitePhrase(id string) string // with the noun, as in "site fra1" or "the primary site"
}

// IDs is the [Naming] for logs, webhooks and Cinder's API, which show the ID of every site.
type IDs struct{}

// SiteLabel implements [Naming].
func (IDs) SiteLabel(id string) string { return id }

// SiteName implements [Naming].
func (IDs) SiteName(id string) string { return id }

// SitePhrase implements [Naming].
func (IDs) SitePhrase(id string) string { return "site " + id }

// NamingOf returns the [Naming] for operators, with the name that the cluster's primary site has now.
func NamingOf(state *fsm.State, cluster string) Naming {
	return primaryName(state.PrimaryName(cluster))
}

// primaryName is empty until an operator has named the primary site.
type primaryName string

// unnamedPrimary is how a sentence refers to a primary site without a name.
const unnamedPrimary = "the primary site"

func (p primaryName) SiteLabel(id string) string {
	if id == fsm.DefaultBackendID && p != "" {
		return string(p)
	}
	return id
}

func (p primaryName) SiteName(id string) string {
	if id == fsm.DefaultBackendID && p == "" {
		return unnamedPrimary
	}
	return p.SiteLabel(id)
}

func (p primaryName) SitePhrase(id string) string {
	name := p.SiteName(id)
	if name == unnamedPrimary || strings.HasPrefix(name, "site-") {
		return name
	}
	return "site " + name
}
