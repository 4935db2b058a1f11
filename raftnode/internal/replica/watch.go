package replica

import "github.com/lockstep-storage/lockstep/fsm"

// A goroutine that would otherwise wake at each commit watches a topic: the name of a cluster, or one
// of these. A change of unknown reach concerns every topic.
const (
	anyCluster = "any cluster"
	nodesOnly  = "nodes only"
)

// ViewFor is like View, but changes that concern only other clusters than that of a service
// leave the channel open. A node with hundreds of services would otherwise wake thousands of
// goroutines at each commit.
func (r *Replica) ViewFor(host string, fn func(*fsm.State)) <-chan struct{} {
	r.mu.RLock()
	defer r.mu.RUnlock()
	fn(r.state)
	svc, registered := r.state.Service(host)
	if !registered {
		return r.changed
	}
	return r.watch(svc.ClusterName())
}

// ViewClusters is like View, but changes that concern no member leave the channel open.
func (r *Replica) ViewClusters(fn func(*fsm.State)) <-chan struct{} {
	return r.viewTopic(anyCluster, fn)
}

// ViewNodes is like ViewClusters, and also ignores changes within one cluster.
func (r *Replica) ViewNodes(fn func(*fsm.State)) <-chan struct{} { return r.viewTopic(nodesOnly, fn) }

func (r *Replica) viewTopic(topic string, fn func(*fsm.State)) <-chan struct{} {
	r.mu.RLock()
	defer r.mu.RUnlock()
	fn(r.state)
	return r.watch(topic)
}

// watch returns the channel of a topic. The caller holds r.mu for reading.
func (r *Replica) watch(topic string) <-chan struct{} {
	r.watching.Lock()
	defer r.watching.Unlock()
	if r.watched[topic] == nil {
		r.watched[topic] = make(chan struct{})
	}
	return r.watched[topic]
}

// wake wakes the goroutines that wait for any change. The caller holds r.mu.
func (r *Replica) wake() {
	close(r.changed)
	r.changed = make(chan struct{})
}

// wakeFor wakes the goroutines whose topics a command concerns. The caller holds r.mu, so they see
// the change although it comes after this call.
func (r *Replica) wakeFor(cmd fsm.Command) {
	cluster, only := r.state.Concerns(cmd)
	switch {
	case !only:
		r.wakeWatchers() //mutant:members-sleep-through-a-change
	case cluster != "":
		r.wakeTopic(cluster)
		r.wakeTopic(anyCluster)
	}
}

func (r *Replica) wakeTopic(topic string) {
	if changed, ok := r.watched[topic]; ok {
		close(changed)
		delete(r.watched, topic)
	}
}

func (r *Replica) wakeWatchers() {
	for topic := range r.watched {
		r.wakeTopic(topic)
	}
}
