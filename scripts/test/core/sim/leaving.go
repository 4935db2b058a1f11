package sim

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Remove removes a stopped member from the deployment, as an operator does with lockstep
// node remove. It retries until that succeeds: the member's services may still hold
// leases, have unfinished work that others must take over, or take part in a failover.
func (c *Cluster) Remove(m *Member) (err error) {
	for end := c.now() + patience; c.now() < end; <-time.After(500 * time.Millisecond) {
		for _, at := range c.Live() {
			if err = c.askToRemove(at, m.ID); err == nil {
				c.forget(m)
				return nil
			}
		}
	}
	return fmt.Errorf("remove %s: %w", m.ID, err)
}

func (c *Cluster) askToRemove(at *Member, id string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	c.mu.Lock()
	node, p := at.Node, at.process
	c.mu.Unlock()
	if err := node.RemovePeer(ctx, "", id); err != nil && fsm.CodeOf(err) != fsm.ErrNotFound { // not found means that the node had only begun to join
		return err
	}
	if !p.runs() {
		return errKilled // the process has died, so it gets no answer
	}
	return nil
}

// canSpare reports whether a majority of the voters remains when a member leaves for good,
// according to every live node. Removing one of two voters would lose the quorum.
func (c *Cluster) canSpare(m *Member) bool {
	live := c.Live()
	for _, at := range live {
		peers, err := at.Node.Peers()
		if err != nil {
			return false
		}
		voters, leaves := 0, 0
		for _, p := range peers {
			if p.Voter {
				voters++
			}
			if p.Voter && p.ID == m.ID {
				leaves++
			}
		}
		if 2*(voters-leaves) <= voters {
			return false
		}
	}
	return len(live) > 0
}

// forget drops a member that has left for good.
func (c *Cluster) forget(m *Member) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.Members = slices.DeleteFunc(c.Members, func(o *Member) bool { return o == m })
}

// comeBack restarts a removed member.
func (c *Cluster) comeBack(m *Member) {
	m.expect = 0                       // a node that joins later does not bootstrap
	m.format.Store(uint32(fsm.Format)) // the operator installs the release that the others run, or will run
	c.mu.Lock()
	c.Members = append(c.Members, m)
	c.mu.Unlock()
	c.Restart(m)
}
