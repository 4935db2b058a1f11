package v1

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

func (t viewContext) failover(f *fsm.Failover) client.Failover {
	naming := web.NamingOf(t.State, f.Cluster)
	v := client.Failover{
		ID: f.ID, Cluster: f.Cluster, Group: f.Group, Target: f.Target, From: f.From, Mode: string(f.Mode), Phase: string(f.Phase), Attempt: f.Attempt,
		Executor: f.Executor, Reason: f.Reason, RequestedBy: f.RequestedBy, Error: explain.NamedRefusal(f.Error, naming),
		RequestedAt: f.RequestedAt.Time(), PromotingAt: f.PromotingAt.Time(), SwitchedAt: f.SwitchedAt.Time(), FinishedAt: f.FinishedAt.Time(), Epoch: f.Epoch,
		Results: client.FailoverResults{Staged: f.Results, Failed: f.FailedCount, Volumes: []client.FailedVolume{}, Unreplicated: f.Unreplicated}, Members: []client.FailoverMember{}, Index: f.Index,
		Attempts: []client.Attempt{}, Unknown: f.Unknown, Expired: f.Error != nil && f.Error.Reason == fsm.RequestExpired,
		Contact: contactOf(f), Recovery: web.RecoveryOf(f), Completes: f.Completes, AttachedClients: f.AttachedClients,
		ChangedSnapshotCount: f.ChangedSnapshotCount, ChangedSnapshots: f.ChangedSnapshots, DamageRisk: damageRiskOf(f.DamageRisk),
		ClosedSnapshotCount: f.ClosedSnapshotCount, ClosedSnapshots: f.ClosedSnapshots,
		Naming: naming,
	}

	v.Blocked = blockedBy(t.State, f)
	if r, ok := t.RunOfFailover(f.ID); ok {
		v.Run = r.ID
	}
	if cl, ok := t.Cluster(f.Cluster); ok && cl.Single {
		v.Cluster, v.Host = "", f.Cluster
	}

	v.Results.Disks = disksLeftBehind(t.State, f)
	for _, failed := range f.NamedFailed {
		reason := failed.NamedReason(naming.SiteName(fsm.DefaultBackendID))
		v.Results.Volumes = append(v.Results.Volumes, client.FailedVolume{ID: failed.ID, Reason: reason})
	}

	for _, a := range f.Attempts {
		v.Attempts = append(v.Attempts, client.Attempt{
			Number: a.Number, Executor: a.Executor, AssignedAt: a.AssignedAt.Time(), ClaimedAt: a.ClaimedAt.Time(),
			ClaimIndex: a.ClaimIndex, EndedAt: a.EndedAt.Time(), End: string(a.End), Error: explain.NamedRefusal(a.Error, naming),
		})
	}
	for _, m := range f.Members {
		v.Members = append(v.Members, t.follower(f, &m, naming))
	}

	return v
}

func (t viewContext) follower(f *fsm.Failover, m *fsm.Member, naming client.Naming) client.FailoverMember {
	svc, _ := t.Service(m.Host)
	v := client.FailoverMember{
		Host: m.Host, State: string(m.State), Error: explain.NamedRefusal(m.Error, naming), At: m.At.Time(), Up: t.isUp(m.Host),
		Epoch: svc.Reported.Epoch, ActiveBackendID: svc.Reported.ActiveBackendID, Reports: []client.MemberReport{},
	}
	for _, r := range m.Reports {
		v.Reports = append(v.Reports, client.MemberReport{State: string(r.State), At: r.At.Time(), Error: explain.NamedRefusal(r.Error, naming)})
	}

	// A member that had switched by the end has done its part. Its later errors belong to later outages.
	if n := len(v.Reports); f.Phase.Terminal() && n > 0 && v.Reports[n-1].State == client.MemberSwitched {
		v.State = client.MemberSwitched
		v.At = v.Reports[n-1].At
		v.Error = ""
	}
	return v
}

// moment returns the current progress of an unfinished failover, or zero after its end.
func (t viewContext) moment(f *fsm.Failover) client.Moment {
	if f.Phase.Terminal() {
		return client.Moment{}
	}
	now := client.Moment{At: t.now, WaitsFor: []client.Awaited{}}
	for svc := range t.Members(f.Cluster) {
		if left := t.up[svc.Host].GivenUpIn; left > 0 {
			now.WaitsFor = append(now.WaitsFor, client.Awaited{Host: svc.Host, GivenUpIn: left.Round(time.Millisecond).String()})
		}
	}
	return now
}

// withRecord returns the view of one failover: with its record if it has ended, and
// otherwise with how it stands now.
func (t viewContext) withRecord(f *fsm.Failover) (v client.Failover, err error) {
	v = t.failover(f)
	v.Now = t.moment(f)
	v.Returning = returningAfter(t.State, f)
	v.Returned = returnedIn(t.State, f, t.sees)
	v.Unverified, _ = unverifiedVolumes(t.State, f, t.sees, "", maxNamedUnverified)
	if v.Runs, err = runsOf(t.State, f.ID); err != nil {
		return v, err
	}
	if _, begun := t.Failover(f.ID); begun {
		v.Record, err = Record(f)
	}
	return v, err
}

// Record returns the facts of a failover that has ended, as JSON. They never change again,
// and every node and release writes the same bytes. It returns nil before the end.
func Record(f *fsm.Failover) ([]byte, error) {
	frozen, ended := f.Frozen()
	if !ended {
		return nil, nil
	}
	return json.Marshal(frozen)
}

// Recorded returns the failover of a record as GET /v1/failovers/{id} shows it.
func Recorded(record []byte) ([]byte, error) {
	var f fsm.Failover
	if err := json.Unmarshal(record, &f); err != nil {
		return nil, fmt.Errorf("record of a failover: %w", err)
	}
	return json.Marshal(wholeAnswer{viewContext{State: fsm.NewState()}.failover(&f)}) //nolint:staticcheck // it does not know json.MarshalerTo
}

// Failover returns a failover of a state as GET /v1/failovers/{id} shows it, without a
// node. It does not know which members are up.
func Failover(state *fsm.State, id string) ([]byte, error) {
	f, ok := findFailover(state, id)
	if !ok {
		return nil, noFailover(id)
	}
	v, err := viewContext{State: state}.withRecord(&f)
	if err != nil {
		return nil, err
	}
	return json.Marshal(wholeAnswer{v}) //nolint:staticcheck // it does not know json.MarshalerTo
}
