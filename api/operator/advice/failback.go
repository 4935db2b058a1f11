package advice

import (
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
)

// AwaitedReturn says why the unreplicated writes of a cluster's primary site are not final yet. It is empty
// once the site is back and demoted, and if waiting cannot help.
func AwaitedReturn(cl client.Cluster) string {
	primary := primarySite(cl)
	switch {
	case primary.InUse || !isServing(cl):
		return ""
	case primary.State == client.SiteAway:
		return fmt.Sprintf("%s of %s is unreachable: start its storage, and keep its old instances off", primary.Phrase(), cl.Name)
	case slices.Contains(DueSites(cl), primary.Name):
		return Unclosed(cl, primary.Name)
	}
	return AwaitedSync(cl, primary.Name) // a driver that resumes replication by itself quarantines the writes meanwhile
}

// AwaitedSync says what a site still does in order to replicate. It is empty if waiting cannot help.
func AwaitedSync(cl client.Cluster, name string) string {
	site := siteNamed(cl, name)
	former, _ := findFormerPrimary(cl, name)
	switch {
	case former.State == client.OldSiteResyncing:
		return former.Message
	case AsideAt(cl, name).Discarding:
		return fmt.Sprintf("%s of %s discards its quarantined data", cl.SitePhrase(name), cl.Name)
	case site.State == client.SiteBehind:
		return join(": ", fmt.Sprintf("%s of %s has not caught up yet", cl.SitePhrase(name), cl.Name), site.Error)
	}
	return ""
}

// IsDiscarding reports whether a site is carrying out a reprotection.
func IsDiscarding(cl client.Cluster, site string) bool {
	if former, ok := findFormerPrimary(cl, site); ok {
		return former.State == client.OldSiteResyncing
	}
	return AsideAt(cl, site).Discarding
}

// IsUnmeasured reports whether the state of a site is unknown, although its driver may be able to tell.
func IsUnmeasured(cl client.Cluster, name string) bool {
	site := siteNamed(cl, name)
	return site.State == client.SiteUnknown && (site.Measured == nil || !site.Measured.Untold)
}
