package advice

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
)

// situation holds the facts about a cluster on which an operator's confirmation is based. It has nothing that changes
// by the second, such as the lag, because an operator in an outage must not be refused without need.
type situation struct {
	Epoch  uint64 `json:"e"`
	Active string `json:"a"`
	Held   bool   `json:"h,omitempty"`

	Working []string `json:"w,omitempty"` // sites that are known to work

	// The targets at which a failover would lose more than the last writes:
	Overtaken  []string `json:"o,omitempty"` // a third site has newer data
	Incomplete []string `json:"i,omitempty"` // volumes that work now would stay behind
}

// Situation returns [client.Cluster].Situation for a cluster with its outlook.
func Situation(cl client.Cluster) string {
	s := situation{Epoch: cl.Epoch, Active: cl.ActiveBackendID, Held: cl.Held}
	activeWorks := ActiveSiteWorks(cl)
	for _, o := range cl.Outlook {
		if isKnownToWork(o) {
			s.Working = append(s.Working, o.BackendID)
		}

		// While the active site works, the targets overtake each other all the time. Once it is lost, so are
		// the volumes that would stay.
		if !activeWorks && o.Loss.Newer != "" {
			s.Overtaken = append(s.Overtaken, o.BackendID)
		}
		if activeWorks && o.Loss.Stay > 0 {
			s.Incomplete = append(s.Incomplete, o.BackendID)
		}
	}
	return s.encode()
}

// SituationOf returns the situation of a cluster that a client has read, even from a node that reports none.
func SituationOf(cl client.Cluster) string { return cmp.Or(cl.Situation, Situation(cl)) }

// BothSituations returns a situation that is outdated as soon as one of two is. Each may be empty.
func BothSituations(earlier, later string) string {
	both, knowsEarlier := parseSituation(earlier)
	other, knowsLater := parseSituation(later)
	hasPassed := both.Epoch != other.Epoch || both.Active != other.Active || both.Held != other.Held
	if !knowsEarlier || !knowsLater || hasPassed {
		return cmp.Or(earlier, later)
	}

	common := func(a, b []string) []string {
		return filter(a, func(site string) bool { return slices.Contains(b, site) })
	}
	both.Working = common(both.Working, other.Working)
	both.Overtaken = common(both.Overtaken, other.Overtaken)
	both.Incomplete = common(both.Incomplete, other.Incomplete)
	return both.encode()
}

func (s situation) encode() string {
	encoded, _ := json.Marshal(s) // cannot fail for these types
	return base64.RawURLEncoding.EncodeToString(encoded)
}

func parseSituation(text string) (s situation, ok bool) {
	encoded, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil {
		return s, false
	}
	err = json.Unmarshal(encoded, &s)
	return s, err == nil && s.Epoch != 0
}

// ShowsWorking reports whether a site is known to work in a situation.
func ShowsWorking(situation, site string) bool {
	s, _ := parseSituation(situation)
	return slices.Contains(s.Working, site)
}

// ActiveSiteWorks reports whether the active site of a cluster is known to work.
func ActiveSiteWorks(cl client.Cluster) bool { return isKnownToWork(OutlookOf(cl, cl.ActiveBackendID)) }

func isKnownToWork(o client.Outlook) bool {
	answering := []string{client.SiteWorking, client.SiteFollowing, client.SiteStandby, client.SiteBehind}
	return slices.Contains(answering, o.State) && o.SilentFor == ""
}

// Route is the source, target and mode of a failover. It is zero for a request that switches no site.
type Route struct{ From, To, Mode string }

// WhyOutdated says why a consent that was given in the situation shown does not cover a request now. It is empty if
// the consent holds, which includes that a site has failed since.
func WhyOutdated(shown, now string, r Route) string {
	was, known := parseSituation(shown)
	is, _ := parseSituation(now)
	isNew := func(before, after []string, site string) bool {
		return r.From != r.To && slices.Contains(after, site) && !slices.Contains(before, site)
	}

	var change string
	switch {
	case shown == now:
		return ""
	case !known:
		change = "the situation that the request names is unknown"
	case was.Epoch != is.Epoch || was.Active != is.Active: //mutant:old-form-discards-new-writes
		change = "the cluster has failed over in the meantime"
	case was.Held != is.Held:
		change = "a failover of the cluster has failed in the meantime"
	case r.Mode == client.Forced && isNew(was.Working, is.Working, r.From): //mutant:old-consent-forces-a-working-site
		change = "the site works again"
	case isNew(was.Overtaken, is.Overtaken, r.To):
		change = "another site has newer data than the target"
	case isNew(was.Incomplete, is.Incomplete, r.To):
		change = "volumes without a replica would now stay behind"
	default:
		return ""
	}
	return change + "; read the plan again"
}

// WhyUnseen is like [WhyOutdated] for a user who saw no plan, which happens in an outage. Such a user has not
// agreed to leave a healthy site.
func WhyUnseen(now client.Cluster) string {
	if !IsHealthy(now) {
		return ""
	}
	return "the site works, which the plan did not show; read the plan again"
}

// Outdated returns an error for which [client.Outdated] holds, or nil if why is empty.
func Outdated(why string) error {
	if why == "" {
		return nil
	}
	return &client.Error{Status: http.StatusConflict, Code: client.CodeStale, Field: client.FieldSituation, Message: why}
}

// IsHealthy reports whether a cluster serves from a site that is known to work. No screen then proposes
// a forced failover away from it, even if a planned one is not possible at the moment.
func IsHealthy(cl client.Cluster) bool { return ActiveSiteWorks(cl) && !cl.Held && !cl.Down() }

// HeldFailover returns the failover to propose for a held cluster. It may lead to the active site, and
// moves only a group if that alone holds the cluster.
func HeldFailover(cl client.Cluster) client.FailoverRequest {
	site := siteForHeldCluster(cl, cmp.Or(cl.HeldGroup.Site, cl.ActiveBackendID))
	return client.FailoverRequest{Cluster: cl.Name, Group: cl.HeldGroup.ID, BackendID: site, Mode: client.Forced}
}
