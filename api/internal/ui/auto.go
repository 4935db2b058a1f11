package ui

import (
	"cmp"
	"net/url"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/fsm"
)

// showAuto shows each policy for automatic failovers with its checks. The one in the worst state gives the headline.
func showAuto(x *web.Exchange, l *look) (sheet, error) {
	policies, err := l.api.AutoPolicies(x.Context())
	page := sheet{Title: "Automatic failover", Here: root + "/protection", Say: advice.Sentence{Level: advice.Busy, Text: "No auto-failover policy is in use, so an operator starts each failover."}}
	page.Countdowns = l.countdowns()
	page.Buttons = l.policyButtons(policies)
	var shown []shownPolicy
	worst := -1
	for _, p := range policies {
		shown = append(shown, shownPolicy{AutoPolicy: p, Fencing: l.fencing(p)})
		said := advice.Auto(p)
		if rank := slices.Index([]advice.Level{advice.Good, advice.Warn, advice.Busy, advice.Bad}, said.Level); rank > worst {
			page.Say, worst = said, rank
		}
	}
	page.Say = l.headline(page.Say)
	page.Body = shown
	return page, err
}

// shownPolicy is a policy with what only its clusters tell.
type shownPolicy struct {
	client.AutoPolicy

	Fencing string // a sentence about the site that it fences or has left; may be empty
}

// fencing names the site that a policy would fence, or has left: an operator may have skipped that fence. After a
// failover, [client.AutoTerms].Site is that of the target, which the policy never fences.
func (l *look) fencing(p client.AutoPolicy) string {
	first, _ := l.cluster(p.Clusters[0]) // a policy may outlive its cluster
	switch {
	case p.Failover != nil:
		return "It has failed over from " + first.SitePhrase(cmp.Or(advice.OutlookOf(first, p.Failover.From).Location, p.Failover.From)) + "."
	case p.Site == "" || first.ActiveBackendID == p.Target:
		return ""
	}
	return "It fences " + first.SitePhrase(p.Site) + "."
}

// countdown is a policy that waits for its detection timeout.
type countdown struct {
	client.AutoPolicy

	Left, Timeout int    // seconds
	Acts          bool   // otherwise it only advises
	Pause         string // the duration of the pause that its button asks for
	Denied        string // the access policy that the user lacks for that button, if any
}

func (l *look) countdowns() (all []countdown) {
	for _, p := range l.status.Auto {
		left, err := time.ParseDuration(p.TimeoutIn)
		if err != nil { // it does not wait
			continue
		}
		timeout, _ := time.ParseDuration(p.After) // this node has formatted it
		c := countdown{AutoPolicy: p, Left: int(left.Seconds()), Timeout: int(timeout.Seconds()), Acts: p.Mode == string(fsm.AutoOn), Pause: advice.PauseDuration}
		if l.allowed(mayPause) != nil {
			c.Denied = mayPause
		}
		all = append(all, c)
	}
	return all
}

// pausePolicy answers POST /ui/auto/{name}/pause.
func (h *Handlers) pausePolicy(x *web.Exchange, _ url.Values) error {
	c, _, err := h.connect(x)
	if err != nil {
		return err
	}
	if err := c.PauseAuto(x.Context(), x.Param("id"), advice.PauseDuration); err != nil {
		return faultOf(err)
	}
	return redirect(x, root)
}
