package fsm

// This is the last of the five files of a failover: what each member does in each phase.

// TaskKind is a kind of work that a member owes during a failover or freeze.
type TaskKind uint8

// The tasks of a member.
const (
	TaskDrain   TaskKind = iota + 1 // let running calls end, then report MemberDrained
	TaskPromote                     // claim the attempt, call driver.Failover, report
	TaskSwitch                      // call driver.FailoverCompleted, report MemberSwitched
	TaskFreeze                      // call driver.FreezeBackend, report FreezeReported
	TaskThaw                        // call driver.ThawBackend, report FreezeReported
)

// Task is one piece of work that a member owes. Tasks are comparable, so a worker can
// tell whether the task at hand is still wanted.
type Task struct {
	Kind     TaskKind
	Host     string
	Cluster  string
	Failover string // of a drain or a promotion
	Attempt  uint64 // of a drain or a promotion
	Group    string // the only group to promote, if set
	From     string // of a promotion
	Target   string // of a promotion, or the site to switch to
	Mode     Mode   // of a promotion
	Epoch    uint64 // epoch that a promotion leads to, or that a switch tells the driver
	Claim    uint64 // for a switch: the claim of the committed epoch, see [State.Fence]
}

// Todo returns the task that a service owes now, if any. Told is the epoch that its
// running driver was last told. It is zero for a new driver process, which must learn the
// committed site even if its predecessor has already reported it. Todo depends only on
// the state and on told. It therefore gives the same answer after a snapshot install, or
// when ten changes arrive as one.
//
// While a failover drains or promotes, a member owes only its drain or promotion. A
// driver that starts in the middle learns the site afterwards.
func (s *State) Todo(host string, told uint64) (Task, bool) {
	svc, ok := s.services.Get(host)
	if !ok {
		return Task{}, false
	}
	cl, ok := s.clusters.Get(svc.ClusterName())
	if !ok || s.Resting() {
		return Task{}, false
	}

	// Before the switch, the failover alone decides what the member owes.
	if f, ok := s.unfinished(cl.Name); ok && f.Phase != Switching { //mutant:told-before-drain
		return f.taskBeforeSwitch(cl, host)
	}

	// Otherwise the driver must first learn the committed site, and then follow a freeze or a thaw.
	t := Task{Host: host, Cluster: cl.Name, Target: cl.ActiveBackendID, Epoch: cl.Epoch}
	t.Claim = s.Fence(cl.Claim) //mutant:told-without-the-recovery
	_, ahead := s.Ahead(cl.Name)
	switchReported := svc.Reported.Epoch == cl.Epoch && svc.Reported.Error == ""

	switch {
	case cl.Held, ahead: // the active site is not certain //mutant:ahead-told
		return Task{}, false
	case svc.IsStandby():
		return Task{}, false
	case told != cl.Epoch || !switchReported: //mutant:not-told-after-restart
		t.Kind = TaskSwitch
	case cl.Survey.AskedIn != 0: // the switch task includes a pending survey of the storage
		t.Kind = TaskSwitch
	case s.owesFreeze(cl, host) && cl.Frozen:
		t.Kind = TaskFreeze
	case s.owesFreeze(cl, host):
		t.Kind = TaskThaw
	default:
		return Task{}, false
	}
	return t, true
}

// taskBeforeSwitch returns the task that a member owes while f drains or promotes.
func (f *Failover) taskBeforeSwitch(cl *Cluster, host string) (Task, bool) {
	t := Task{Host: host, Cluster: cl.Name, Failover: f.ID, Attempt: f.Attempt}
	switch {
	case f.Phase == Draining && f.awaitsDrainOf(host):
		t.Kind = TaskDrain
	case f.Phase == Promoting && f.Executor == host && !f.Ended:
		t.Kind = TaskPromote
		t.Group = f.Group
		t.From = f.From
		t.Target = f.Target
		t.Mode = f.Mode
		t.Epoch = cl.Epoch + 1
	default:
		return Task{}, false
	}
	return t, true
}
