package members

import (
	"context"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

const (
	// reachTimeout is how long all members together may take to answer. It outlasts the stall of one,
	// or that of a site.
	reachTimeout = 15 * time.Second

	// othersTimeout is how long the others may take once one member reaches the site. A
	// driver reports an unreachable site within 2 seconds.
	othersTimeout = 3 * time.Second
)

// reachQuestion asks whether a service reaches the target of a failover, and the site that
// the failover closes first. Only a planned one closes a site.
type reachQuestion struct {
	Cluster string `json:"cluster"`
	Site    string `json:"site"`
	From    string `json:"from,omitempty"`

	Awaited []string `json:"awaited,omitempty"` // see [driverhost.Awaited]
}

// Reaches returns why a planned failover from one site to another should not begin: no
// member of the cluster could execute it, or it would strand a member that does not reach
// the target. Without a site to leave, it looks at the target alone.
func (m *Members) Reaches(ctx context.Context, cluster, from, to string) error {
	peers, err := m.others(cluster)
	if err != nil {
		return err
	}
	all := []reacher{{m.node, func(ctx context.Context) error { return m.hosts.Reaches(ctx, cluster, from, to) }}}
	for _, p := range peers {
		all = append(all, reacher{p.ID, func(ctx context.Context) error {
			_, err := m.reaches.ask(ctx, p, reachQuestion{cluster, to, from, driverhost.Awaited(ctx)})
			return err
		}})
	}
	return judgeReach(ctx, all, from, to)
}

// reacher asks one node whether its member reaches the sites.
type reacher struct {
	node    string
	reaches func(context.Context) error
}

// answer asks the node, and asks it to wait for a site that a planned failover would miss. The quick
// question comes first, because it tells a stranded member from a node that is down.
func (r reacher) answer(patient, quick context.Context, from, to string) preflight.Answer {
	first := answerOf(r.node, r.reaches(quick), from, to)
	if from == "" || first.Site == "" {
		return first
	}
	if first.Site != to {
		patient = quick // one member is enough to close a site
	}
	again := answerOf(r.node, r.reaches(driverhost.WithAwaited(patient, []string{from, to})), from, to)
	if again.Err != nil && again.Site == "" {
		return first
	}
	return again
}

// judgeReach asks all nodes at once.
func judgeReach(ctx context.Context, all []reacher, from, to string) error {
	ctx, cancel := context.WithTimeout(ctx, reachTimeout)
	defer cancel()
	quick, enough := context.WithCancel(ctx)
	defer enough()
	answers := make([]preflight.Answer, len(all))
	var wg sync.WaitGroup
	for i, r := range all {
		wg.Go(func() {
			answers[i] = r.answer(ctx, quick, from, to)
			if answers[i].Err == nil {
				time.AfterFunc(othersTimeout, enough)
			}
		})
	}
	wg.Wait()
	return preflight.CheckReach(from, to, answers)
}

// answerOf finds out which of the sites a node's error is about.
func answerOf(node string, err error, sites ...string) preflight.Answer {
	for _, site := range sites {
		if worker.OutOfReach(err, site) {
			return preflight.Answer{Node: node, Err: err, Site: site}
		}
	}
	return preflight.Answer{Node: node, Err: err}
}

// reachesHere answers another node. It returns a refusal, so that the user sees the driver's
// message.
func (m *Members) reachesHere(ctx context.Context, q reachQuestion) (struct{}, error) {
	err := m.hosts.Reaches(driverhost.WithAwaited(ctx, q.Awaited), q.Cluster, q.From, q.Site)
	if err != nil && !worker.OutOfReach(err, q.Site) && !worker.OutOfReach(err, q.From) {
		err = &fsm.Refusal{Code: fsm.ErrConflict, Message: err.Error()}
	}
	return struct{}{}, err
}
