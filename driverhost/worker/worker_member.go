package worker

import (
	"context"
	"slices"
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/fsm"
)

// member is one service of this node, as a member of its cluster. Every part of a [worker] embeds it. It
// gives them the configuration, the replicated state, the gate, and the way to commit reports.
type member struct {
	svc    Service
	cfg    Config
	state  view
	gate   *gate
	logger hclog.Logger

	// mu guards the fields of the parts that are marked "guarded by mu". Never read the replicated state
	// while holding it: another reader of the state may be waiting for mu.
	mu sync.Mutex
}

func newMember(cfg Config, svc Service) *member {
	return &member{
		svc:    svc,
		cfg:    cfg,
		state:  view{cfg.State, svc.Host},
		gate:   newGate(svc.Host, cfg.State, svc.Lease),
		logger: cfg.Logger.With("service", svc.Host),
	}
}

// clusterName returns the name of the cluster in which the state has this service.
func (m *member) clusterName(s *fsm.State) string {
	svc, _ := s.Service(m.svc.Host)
	return svc.ClusterName()
}

// isRegistered reports whether the state matches the configuration of this service.
func (m *member) isRegistered(s *fsm.State) bool {
	targets := slices.Compact(slices.Sorted(slices.Values(m.svc.Targets)))
	svc, ok := s.Service(m.svc.Host)
	return ok && svc.Node == m.svc.Node && svc.Cluster == m.svc.Cluster && slices.Equal(svc.Targets, targets)
}

func (m *member) roleIn(s *fsm.State) fsm.Role {
	svc, _ := s.Service(m.svc.Host)
	return svc.Role
}

func (m *member) role() (role fsm.Role) {
	m.state.View(func(s *fsm.State) { role = m.roleIn(s) })
	return role
}

// allowsStandbys reports whether an exclusive driver may move between the members. A backend
// without replication targets may keep its volumes on the node itself, as LVM does.
func (m *member) allowsStandbys() bool {
	return m.svc.Cluster != "" && len(m.svc.Targets) > 0
}

// sharedCluster returns the cluster as the driver must see it, which is empty if no other member opens
// the driver. An import puts every backend into a cluster, even if its driver is exclusive.
func (m *member) sharedCluster(s *fsm.State) string {
	isSoleMember := imported(s) && len(slices.Collect(s.Members(m.clusterName(s)))) == 1
	if isSoleMember || m.roleIn(s) == fsm.RoleActive {
		return ""
	}
	return m.svc.Cluster
}

// checkNotPaused returns why no driver may be open, or nil.
func (m *member) checkNotPaused() (err error) {
	m.state.View(func(s *fsm.State) {
		if s.Resting() {
			err = s.Moving()
		}
	})
	return err
}

// boundIdentity returns the identity of the storage that a site of this service's cluster is
// bound to.
func (m *member) boundIdentity(backendID string) (identity string) {
	m.state.View(func(s *fsm.State) {
		site, _ := s.Site(m.clusterName(s), backendID)
		identity = site.Identity
	})
	return identity
}

// owes returns a check whether an operation is still assigned to this service.
func (m *member) owes(op fsm.Operation) func(*fsm.State) bool {
	return func(s *fsm.State) bool { return s.Owes(m.svc.Host, op.ID) }
}

// awaitLease waits for a lease and returns its context.
func (m *member) awaitLease(ctx context.Context) (context.Context, error) {
	for {
		held, changed := m.svc.Lease.Current()
		if held != nil {
			return held, nil
		}
		if !receive(ctx, changed) {
			return nil, context.Cause(ctx)
		}
	}
}
