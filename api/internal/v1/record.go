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

// failoverMember is the progress of one cluster member in a failover.
type failoverMember struct {
	Host string `json:"host"`
	client.Site
	State fsm.MemberState `json:"state"`
	Error string          `json:"error"`
	At    *time.Time      `json:"at"`
	Up    *bool           `json:"up"` // null if no leader answered

	Reports []memberReport `json:"reports"` // during the failover
}

// memberReport is one state of a member during a failover.
type memberReport struct {
	State fsm.MemberState `json:"state"`
	At    *time.Time      `json:"at"`
	Error string          `json:"error"`
}

// failoverAttempt is one assignment of a failover to an executor.
type failoverAttempt struct {
	Number     uint64         `json:"number"`
	Executor   string         `json:"executor"`
	AssignedAt *time.Time     `json:"assigned_at"`
	ClaimedAt  *time.Time     `json:"claimed_at"`
	ClaimIndex uint64         `json:"claim_index"`
	EndedAt    *time.Time     `json:"ended_at"`
	End        fsm.AttemptEnd `json:"end"` // empty while it is under way
	Error      string         `json:"error"`
}

// failoverView is a failover as /v1 shows it.
type failoverView struct {
	client.Naming

	ID          string                 `json:"id"`
	Cluster     string                 `json:"cluster,omitempty"`
	Host        string                 `json:"host,omitempty"`  // set instead of Cluster for a standalone service
	Group       string                 `json:"group,omitempty"` // set if only this group of the cluster fails over
	Target      string                 `json:"target"`
	From        string                 `json:"from"`
	Mode        fsm.Mode               `json:"mode"`
	Phase       fsm.Phase              `json:"phase"`
	Attempt     uint64                 `json:"attempt"`
	Executor    string                 `json:"executor"`
	Reason      string                 `json:"reason"`
	RequestedBy string                 `json:"requested_by"`
	Error       string                 `json:"error"`
	RequestedAt *time.Time             `json:"requested_at"`
	PromotingAt *time.Time             `json:"promoting_at"`
	SwitchedAt  *time.Time             `json:"switched_at"`
	FinishedAt  *time.Time             `json:"finished_at"`
	Epoch       uint64                 `json:"epoch"`
	Results     client.FailoverResults `json:"results"`
	Members     []failoverMember       `json:"members"`
	Index       uint64                 `json:"index"`

	Attempts []failoverAttempt `json:"attempts"` // the last ones
	Unknown  bool              `json:"unknown"`  // some attempt may have promoted the target

	Expired bool `json:"expired,omitempty"` // it was aborted because its request was committed late

	Completes bool `json:"completes,omitempty"`

	Contact  client.Contact           `json:"last_contact,omitzero"` // absent if no member knew one
	Recovery *client.FailoverRecovery `json:"recovery,omitempty"`

	ChangedSnapshotCount uint64   `json:"changed_snapshot_count,omitempty"`
	ChangedSnapshots     []string `json:"changed_snapshots,omitempty"`
	ClosedSnapshotCount  uint64   `json:"closed_snapshot_count,omitempty"`
	ClosedSnapshots      []string `json:"closed_snapshots,omitempty"`

	Returned []client.ReturnedInstance `json:"returned,omitempty"`

	DamageRisk client.DamageRisk `json:"damage_risk,omitzero"`

	Unverified []client.UnverifiedVolume `json:"unverified_volumes,omitempty"` // lists and events leave them out

	AttachedClients uint64 `json:"attached_clients,omitempty"`

	Blocked client.BlockedVolumes `json:"blocked,omitzero"`

	Returning client.Returning `json:"returning,omitzero"` // lists and events leave it out

	// Record is the frozen part of a failover that has ended, see [Record]. Lists and events
	// leave it out.
	Record json.RawMessage `json:"record,omitempty"`

	// Now is how an unfinished failover stands. Lists and events leave it out, because it
	// changes all the time.
	Now *client.Moment `json:"now,omitempty"`

	Run  string       `json:"run,omitempty"`
	Runs []client.Run `json:"runs,omitempty"` // lists and events leave them out
}

func (t viewContext) failover(f *fsm.Failover) failoverView {
	naming := web.NamingOf(t.State, f.Cluster)
	v := failoverView{
		ID: f.ID, Cluster: f.Cluster, Group: f.Group, Target: f.Target, From: f.From, Mode: f.Mode, Phase: f.Phase, Attempt: f.Attempt,
		Executor: f.Executor, Reason: f.Reason, RequestedBy: f.RequestedBy, Error: explain.NamedRefusal(f.Error, naming),
		RequestedAt: timeOf(f.RequestedAt), PromotingAt: timeOf(f.PromotingAt), SwitchedAt: timeOf(f.SwitchedAt), FinishedAt: timeOf(f.FinishedAt), Epoch: f.Epoch,
		Results: client.FailoverResults{Staged: f.Results, Failed: f.FailedCount, Volumes: []client.FailedVolume{}, Unreplicated: f.Unreplicated}, Members: []failoverMember{}, Index: f.Index,
		Attempts: []failoverAttempt{}, Unknown: f.Unknown, Expired: f.Error != nil && f.Error.Reason == fsm.RequestExpired,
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
		v.Attempts = append(v.Attempts, failoverAttempt{
			Number: a.Number, Executor: a.Executor, AssignedAt: timeOf(a.AssignedAt), ClaimedAt: timeOf(a.ClaimedAt),
			ClaimIndex: a.ClaimIndex, EndedAt: timeOf(a.EndedAt), End: a.End, Error: explain.NamedRefusal(a.Error, naming),
		})
	}
	for _, m := range f.Members {
		v.Members = append(v.Members, t.follower(&m, naming))
	}

	return v
}

func (t viewContext) follower(m *fsm.Member, naming client.Naming) failoverMember {
	svc, _ := t.Service(m.Host)
	v := failoverMember{
		Host: m.Host, State: m.State, Error: explain.NamedRefusal(m.Error, naming), At: timeOf(m.At), Up: t.isUp(m.Host),
		Epoch: svc.Reported.Epoch, ActiveBackendID: svc.Reported.ActiveBackendID, Reports: []memberReport{},
	}
	for _, r := range m.Reports {
		v.Reports = append(v.Reports, memberReport{State: r.State, At: timeOf(r.At), Error: explain.NamedRefusal(r.Error, naming)})
	}
	return v
}

// moment returns the current progress of an unfinished failover, or nil after its end.
func (t viewContext) moment(f *fsm.Failover) *client.Moment {
	if f.Phase.Terminal() {
		return nil
	}
	now := client.Moment{At: t.now, WaitsFor: []client.Awaited{}}
	for svc := range t.Members(f.Cluster) {
		if left := t.up[svc.Host].GivenUpIn; left > 0 {
			now.WaitsFor = append(now.WaitsFor, client.Awaited{Host: svc.Host, GivenUpIn: left.Round(time.Millisecond).String()})
		}
	}
	return &now
}

// withRecord returns the view of one failover: with its record if it has ended, and
// otherwise with how it stands now.
func (t viewContext) withRecord(f *fsm.Failover) (v failoverView, err error) {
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
	return json.Marshal(viewContext{State: fsm.NewState()}.failover(&f))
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
	return json.Marshal(v)
}
