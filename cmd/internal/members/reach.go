package members

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

const (
	// reachTimeout is how long all members together may take to answer.
	reachTimeout = 8 * time.Second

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

// reachAnswer is what a node answered. Err is nil if its service reaches the sites.
type reachAnswer struct {
	node string
	err  error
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
	answers := make([]reachAnswer, len(peers)+1)
	var wg sync.WaitGroup
	ask := func(i int, node string, reaches func() error) {
		wg.Go(func() {
			answers[i] = reachAnswer{node, reaches()}
			if answers[i].err == nil {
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
	return mayBegin(from, to, answers)
}

// mayBegin judges the members' answers. A member that has no driver, or does not answer,
// does not stop a failover to a site that another one reaches: it is out of service
// already.
func mayBegin(from, to string, answers []reachAnswer) error {
	able := false
	var stranded, cannotClose, all []reachAnswer
	for _, answer := range answers {
		switch {
		case answer.err == nil:
			able = true
		case errors.Is(answer.err, fsm.ErrNotFound): // the node has no service in the cluster
		default:
			all = append(all, answer)
			if driverhost.OutOfReach(answer.err, to) {
				stranded = append(stranded, answer)
			}
			if driverhost.OutOfReach(answer.err, from) {
				cannotClose = append(cannotClose, answer)
			}
		}
	}
	switch {
	case !able && len(all) == 0:
		return fmt.Errorf("no member confirmed that it reaches site %q", to)
	case !able && len(cannotClose) > 0:
		return fmt.Errorf("no member can close site %q first (%s): make it reachable and ask again or, if it is lost, ask for a forced failover", from, reasons(all))
	case !able:
		return fmt.Errorf("no member reaches site %q (%s): make it reachable and ask again", to, reasons(all))
	case len(stranded) > 0: //mutant:planned-strands-a-member
		nodes := nodesOf(stranded)
		return fmt.Errorf("%s cannot reach site %q and would stop serving (%s): make it reachable there, or stop the agent of %[1]s, and ask again", nodes, to, reasons(stranded))
	}
	return nil
}

func nodesOf(answers []reachAnswer) string {
	nodes := make([]string, len(answers))
	for i, answer := range answers {
		nodes[i] = answer.node
	}
	return strings.Join(nodes, ", ")
}

// maxReasons bounds how many different reasons a refusal names.
const maxReasons = 3

// reasons lists each reason once, with the nodes that gave it.
func reasons(answers []reachAnswer) string {
	var order []string
	by := map[string][]reachAnswer{}
	for _, answer := range answers {
		reason := explain.Error(answer.err) // without the address that was asked
		if by[reason] == nil {
			order = append(order, reason)
		}
		by[reason] = append(by[reason], answer)
	}
	for i, reason := range order {
		order[i] = nodesOf(by[reason]) + ": " + reason
	}
	return strings.Join(order[:min(len(order), maxReasons)], "; ")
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
