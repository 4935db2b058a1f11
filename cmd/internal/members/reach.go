package members

import (
	"context"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

const (
	// reachTimeout is how long all members together may take to answer. It outlasts the stall of one.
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
}

// Reaches returns why a planned failover from one site to another should not begin: no
// member of the cluster could execute it, or it would strand a member that does not reach
// the target. Without a site to leave, it looks at the target alone.
func (m *Members) Reaches(ctx context.Context, cluster, from, to string) error {
	ctx, cancel := context.WithTimeout(ctx, reachTimeout)
	defer cancel()
	peers, err := m.others(cluster)
	if err != nil {
		return err
	}
	answers := make([]preflight.Answer, len(peers)+1)
	var wg sync.WaitGroup
	ask := func(i int, node string, reaches func() error) {
		wg.Go(func() {
			answers[i] = answerOf(node, reaches(), from, to)
			if answers[i].Err == nil {
				time.AfterFunc(othersTimeout, cancel)
			}
		})
	}
	ask(0, m.node, func() error { return m.hosts.Reaches(ctx, cluster, from, to) })
	for i, p := range peers {
		ask(i+1, p.ID, func() error {
			_, err := m.reaches.ask(ctx, p, reachQuestion{cluster, to, from})
			return err
		})
	}
	wg.Wait()
	return preflight.JudgeReach(from, to, answers)
}

// answerOf finds out which of the sites a node's error is about.
func answerOf(node string, err error, sites ...string) preflight.Answer {
	for _, site := range sites {
		if driverhost.OutOfReach(err, site) {
			return preflight.Answer{Node: node, Err: err, Site: site}
		}
	}
	return preflight.Answer{Node: node, Err: err}
}

// reachesHere answers another node. It returns a refusal, so that the user sees the driver's
// message.
func (m *Members) reachesHere(ctx context.Context, q reachQuestion) (struct{}, error) {
	err := m.hosts.Reaches(ctx, q.Cluster, q.From, q.Site)
	if err != nil && !driverhost.OutOfReach(err, q.Site) && !driverhost.OutOfReach(err, q.From) {
		err = &fsm.Refusal{Code: fsm.ErrConflict, Message: err.Error()}
	}
	return struct{}{}, err
}
