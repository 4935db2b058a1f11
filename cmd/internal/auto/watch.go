package auto

import (
	"cmp"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// Reading is one look of a member at its storage.
type Reading struct {
	Sites     []driverhost.SiteReport
	Contact   fsm.Contact // as the member last measured it for the target, or has it on its disk
	HostsLeft bool
}

// longestGap is how much of the time between two readings counts as asking. The rest is a stall.
const longestGap = 15 * time.Second

// Watch turns the readings of one member into its testimony. Its zero value has seen nothing.
type Watch struct {
	said   preflight.Testimony
	silent bool

	readAt, answeredAt, syncedAt, pulsedAt time.Time
}

// Note adds a reading that has ended now. The state is from before its start.
func (w *Watch) Note(now time.Time, state *fsm.State, host, target string, r Reading) preflight.Testimony {
	svc, _ := state.Service(host)
	cl, _ := state.Cluster(svc.ClusterName())
	if w.said.SiteEpoch != cl.SiteEpoch || w.said.Target != target {
		*w = Watch{said: preflight.Testimony{Host: host, Cluster: cl.Name, SiteEpoch: cl.SiteEpoch, Target: target}}
	}
	if at := r.Contact.At.Time(); r.Contact.LagKnown {
		w.answeredAt, w.syncedAt = cmp.Or(w.answeredAt, at), at.Add(-time.Duration(r.Contact.LagMS)*time.Millisecond)
	}
	for _, site := range r.Sites {
		if site.BackendID == cl.ActiveBackendID {
			w.noteSource(now, &site)
		}
		if site.BackendID == target {
			bound, _ := state.Site(cl.Name, target)
			w.noteTarget(now, &site, bound.Identity)
		}
	}
	w.readAt = now
	w.said.Answered, w.said.Synced, w.said.HostsLeft = ageOf(w.answeredAt, now), ageOf(w.syncedAt, now), r.HostsLeft
	return w.said
}

func (w *Watch) noteSource(now time.Time, site *driverhost.SiteReport) {
	switch {
	case !site.Silent: //mutant:refusal-counts-as-silence
		w.answeredAt, w.said.Silent = now, 0
	case w.silent:
		w.said.Silent += min(now.Sub(w.readAt), longestGap) //mutant:stall-counts-as-silence
	}
	w.silent = site.Silent
}

// noteTarget needs no unbroken watch, because a pulse never returns to an earlier value.
func (w *Watch) noteTarget(now time.Time, site *driverhost.SiteReport, bound string) {
	w.said.Reaches = site.Identity != "" && site.Identity == bound && site.Error == ""
	if w.said.Every, w.said.Still = 0, 0; !w.said.Reaches || site.Pulse == "" {
		return
	}
	if site.Pulse != w.said.Pulse {
		w.said.Pulse, w.pulsedAt = site.Pulse, now
	}
	w.said.Every, w.said.Still = site.PulseEvery, now.Sub(w.pulsedAt)
}

func ageOf(at, now time.Time) time.Duration {
	if at.IsZero() {
		return preflight.Never
	}
	return max(now.Sub(at), 0)
}
