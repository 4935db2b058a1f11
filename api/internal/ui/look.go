package ui

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

// look is what this node knows at one moment, as far as the caller may see it. A page needs
// no leader: it says so, and shows the node's own state.
type look struct {
	api      *client.Client
	allowed  func(policies ...string) error
	at       time.Time
	silent   time.Duration // since the node heard from a leader; negative if unknown
	status   client.Status
	peers    []client.Peer
	quorum   advice.Quorum
	led      bool // the node hears from a leader
	clusters []client.Cluster
	running  map[string]client.Failover // unfinished failovers by cluster

	// slow says that the leader has not answered in time, so clusters are the last good view, which is from at.
	slow bool

	// current is like api, and reads through the leader.
	current *client.Client
}

// lastGoodFor is how long the pages show the last good view while the leader is slow. It exceeds the
// stalls that a deployment tolerates.
const lastGoodFor = time.Minute

// goodView is what a look has seen of the clusters while the leader answered. It is the same for all users
// who see the same projects, and never changes.
type goodView struct {
	at       time.Time
	clusters []client.Cluster
	project  string // the only one that its caller sees; empty for all
}

func (h *Handlers) look(x *web.Exchange) (*look, error) {
	c, t, err := h.connect(x)
	if err != nil {
		return nil, err
	}
	ctx := x.Context()
	l := &look{api: c.Stale(), current: c, allowed: x.Allowed, at: time.Now(), running: map[string]client.Failover{}}
	if isTenant(x) {
		l.led = true // it may not ask, and each verdict says if the leader is missing
		return l, nil
	}

	if l.status, err = l.api.Status(ctx); err != nil {
		return nil, faultOf(err)
	}
	l.silent = time.Duration(t.contact.Load())
	if l.peers, err = l.api.Peers(ctx); err != nil {
		return nil, faultOf(err)
	}
	if l.clusters, err = l.api.AllClusters(ctx, client.Stale); err != nil {
		return nil, faultOf(err)
	}

	// If the leader is only slow, show the last view that it has answered instead of a warning.
	l.quorum, l.led = advice.QuorumOf(l.status, l.peers), advice.Led(l.status, l.clusters)
	if l.led {
		h.keepGoodView(x, &goodView{at: l.at, clusters: l.clusters})
	} else if last := h.goodViewFor(x); l.mayShow(last) {
		l.clusters = last.clusters
		l.at = last.at
		l.led = true
		l.slow = true
	}

	if err := l.lookAtFailovers(x); err != nil {
		return nil, err
	}
	return l, nil
}

// mayShow reports whether an earlier view can replace one that lacks the leader's answer. The leader must only
// be slow, and this node must know of no change to the clusters since.
func (l *look) mayShow(last *goodView) bool {
	hasLeader := l.status.Leader != "" && !l.status.Expelled && l.quorum.Holds()
	if !hasLeader || last == nil || l.at.Sub(last.at) > lastGoodFor {
		return false
	}
	return slices.EqualFunc(l.clusters, last.clusters, func(now, then client.Cluster) bool {
		return now.Name == then.Name && now.Index == then.Index && now.Failover == then.Failover
	})
}

// lookAtFailovers finds the unfinished failovers. Without a leader each request takes half a
// second, so several failovers come in one list, which has the newest first.
func (l *look) lookAtFailovers(x *web.Exchange) error {
	ids := l.status.UnfinishedFailovers
	if len(ids) == 1 {
		f, err := l.api.Failover(x.Context(), ids[0])
		l.note(f)
		return faultOf(err)
	}

	missing := len(ids)
	if missing == 0 {
		return nil
	}

	for f, err := range l.api.Failovers(x.Context(), "") {
		if err != nil || missing == 0 {
			return faultOf(err)
		}
		if slices.Contains(ids, f.ID) {
			missing--
			l.note(f)
		}
	}
	return nil
}

// note remembers a failover unless it has ended since.
func (l *look) note(f client.Failover) {
	if f.ID != "" && !f.Finished() {
		l.running[f.Cluster+f.Host] = f
	}
}

// cluster returns a cluster, or a standalone service, by name.
func (l *look) cluster(name string) (client.Cluster, error) {
	i := slices.IndexFunc(l.clusters, func(cl client.Cluster) bool { return cl.Name == name })
	if i < 0 {
		return client.Cluster{}, web.NewFault(http.StatusNotFound, "There is no cluster %s.", web.Cut(name))
	}
	return l.clusters[i], nil
}

// withoutLeader says why there is no leader, and how old the page's content is.
func (l *look) withoutLeader() advice.Sentence {
	s := l.quorum.NoLeader()
	if l.quorum.Voters == 0 {
		return s // the node has no content yet
	}
	for _, m := range l.quorum.Missing {
		s.More += " " + m.Why + "."
	}
	age := "; it has not heard from a leader since it started"
	if l.silent >= 0 {
		age = fmt.Sprintf(" at %s UTC, %s ago", l.at.Add(-l.silent).UTC().Format(time.TimeOnly), rounded(l.silent))
	}
	s.More = strings.TrimSpace(fmt.Sprintf("%s This page shows what %s knew%s.", s.More, l.status.Node, age))
	return s
}

// headline returns a sentence about the present state, unless the node has no leader to confirm it.
func (l *look) headline(s advice.Sentence) advice.Sentence {
	if !l.led {
		return l.withoutLeader()
	}
	return s
}
