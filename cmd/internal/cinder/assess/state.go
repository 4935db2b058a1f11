package assess

import (
	"errors"
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/convert"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// The state is that of a deployment with one healthy member for each backend, just after the cutover.
const nodeName = "assess"

func (a *assessment) apply(commands ...fsm.Command) error {
	for _, cmd := range commands {
		meta := fsm.Meta{Index: a.state.Index() + 1, Term: 1, At: fsm.TimeOf(a.plan.At)}
		if err := a.state.Apply(meta, cmd); err != nil { //nolint:forbidigo // no log replicates this state
			return errors.New(explain.Error(err))
		}
	}
	return nil
}

// importRecords does what an early import does, and notes the volumes that it leaves out.
func (a *assessment) importRecords(cloud *convert.Cloud) error {
	if len(a.backends) == 0 {
		return errors.New("the database has no volume service: check [database] connection")
	}
	if err := a.apply(fsm.FinalizeFormat{Format: fsm.Format}, fsm.RegisterNode{Node: fsm.Node{ID: nodeName}}); err != nil {
		return err
	}
	for _, b := range a.sortedBackends() {
		member := fsm.RegisterService{Host: b.member, Node: nodeName, Cluster: b.Cluster, Targets: b.sites[1:], AwaitImport: true}
		if err := a.apply(member); err != nil {
			return fmt.Errorf("backend %s: %w", b.Cinder, err)
		}
	}

	for one := range slices.Chunk(cloud.Records, 1) {
		_ = a.apply(fsm.ImportRecords{Put: one}) // the plan has a blocker for each record that is refused
	}
	for _, v := range cloud.Volumes {
		if _, imported := a.state.Volume(v.ID); !imported {
			a.omitted = append(a.omitted, v)
		}
	}
	cloud.Records = nil
	cloud.Volumes = nil
	return nil
}

// finishImport puts the state into service. It reports no flaw of the storage, because the state
// would then record the volume as unreplicated, which hides the cause.
func (a *assessment) finishImport() error {
	if err := a.apply(fsm.FinishImport{Tally: a.state.Move().Tally}); err != nil {
		return err
	}
	round := a.state.Move().Round
	var commands []fsm.Command
	for check := range a.state.ImportChecks() {
		commands = append(commands, fsm.ReportChecked{Host: check.Owner, Round: round, Done: true})
	}
	commands = append(commands, fsm.OpenImport{Round: round})

	for _, b := range a.sortedBackends() {
		cl, _ := a.state.Cluster(b.Cluster)
		commands = append(commands,
			fsm.MemberSwitched{Host: b.member, Epoch: cl.Epoch, ActiveBackendID: cl.ActiveBackendID},
			fsm.ReportAbilities{Host: b.member, Abilities: fsm.Abilities{ComputeHosts: a.computeHostsOf(b)}},
		)
		if len(b.targets()) > 0 {
			commands = append(commands, fsm.SetPromise{Cluster: b.Cluster, Promise: fsm.Promise{MaxLoss: a.MaxLoss}})
		}
	}
	return a.apply(commands...)
}
