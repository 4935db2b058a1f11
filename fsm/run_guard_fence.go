package fsm

import (
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// GuardFence names the built-in fence step, which revokes the leases of guards and waits them out. It
// runs the cluster's fence hooks meanwhile. No hook can have this name.
const GuardFence = "builtin:guards"

func (st *Step) isGuardFence() bool { return st.Kind == StepFence && st.Name == GuardFence }

// fenceSteps returns the steps that fence the active site of some clusters. The first cluster runs them.
func (s *State) fenceSteps(clusters ...string) []Step {
	first, _ := s.Cluster(clusters[0])
	if s.GuardCoverage(clusters, first.ActiveBackendID).Complete() {
		return []Step{{Name: GuardFence, Kind: StepFence, State: StepWaiting}}
	}
	return s.Fences(clusters[0])
}

// GuardCoverageOf returns the coverage of the storage that a run fences.
func (s *State) GuardCoverageOf(r *Run) GuardCoverage {
	if r.Auto != nil {
		return s.GuardCoverage(r.Auto.Clusters, r.From)
	}
	return s.GuardCoverage([]string{r.Cluster}, r.From)
}

// RevokeGuards fences every writer of a run's storage, or none if one lacks an enforcing guard.
// Only the running attempt of a [GuardFence] may do that, so a late entry stops no healthy site.
type RevokeGuards struct {
	Task StepTask `cbor:"1,keyasint,omitempty"`
}

func (c RevokeGuards) service() string { return c.Task.Host }

func (c RevokeGuards) apply(s *State, m Meta) error {
	r, st, err := s.editStep(c.Task, StepRunning)
	if err != nil {
		return err
	}
	if !st.isGuardFence() || !r.needsStep(st) { //mutant:cancelled-run-revokes
		return c.Task.staleError()
	}
	coverage := s.GuardCoverageOf(r)
	if err := coverage.Err(); err != nil { //mutant:revoked-despite-an-unguarded-host
		return err
	}
	for _, writer := range coverage.Writers {
		if g, _ := s.Guard(writer.Host); g.Mode != GuardFenced || g.StartsCompute {
			g.Mode = GuardFenced
			g.StartsCompute = false
			s.putGuardOrder(&g, m)
		}
	}
	return nil
}

// hasWriterSinceFence reports whether another host has attached a volume since a policy's built-in fence.
func (s *State) hasWriterSinceFence(policy string) bool {
	p, _ := s.AutoPolicy(policy)
	r, _ := s.Run(p.Run)
	succeeded := r.anyFence(func(st Step) bool { return st.isGuardFence() && st.State == StepDone })
	return succeeded && !s.GuardCoverageOf(&r).AllStopped(r.Fenced) //mutant:writer-after-the-fence
}

// HasFenceSucceeded reports whether the fence of a run has stopped a host's guests, and its guard has had no
// other order since. Unlike a host that a hook has powered off, such a host cannot return unnoticed.
func (s *State) HasFenceSucceeded(host string) bool {
	g, _ := s.Guard(host)
	if g.Mode != GuardFenced || g.StartsCompute {
		return false
	}
	for r := range s.Runs(0) {
		if r.Index > g.Version && slices.Contains(r.Fenced, host) {
			return true
		}
	}
	return false
}

// refuseEndOfFence keeps a host fenced while a run or a policy may rely on that.
func (s *State) refuseEndOfFence(g *Guard) error {
	if g.Mode != GuardFenced {
		return nil
	}
	relying := slices.Collect(tree.Values(s.liveRuns))
	for p := range s.AutoPolicies() {
		if r, ok := s.Run(p.Run); ok && s.AutoStage(p.Name) != AutoIdle {
			relying = append(relying, r)
		}
	}
	for _, r := range relying {
		fencing := r.anyFence(func(st Step) bool { return st.isGuardFence() && st.unfinished() })
		if fencing || slices.Contains(r.Fenced, g.Host) { //mutant:readmitted-during-the-run
			return refuseField(ErrConflict, GuardFenceInUse, "host", g.Host, r.ID)
		}
	}
	return nil
}
