package novatest

import (
	"context"
	"errors"

	"github.com/lockstep-storage/lockstep/api/instances"
)

// This file follows Nova's compute manager and its libvirt driver through each move. Besides at a [Stage], a
// move fails at each request for an attachment that the log refuses.

// Stage is a point at which an action can fail.
type Stage string

// The stages. Most occur in several actions.
const (
	Scheduling Stage = "scheduling" // no host takes the server
	Copying    Stage = "copying"    // the source copies or uploads the disks
	Networking Stage = "networking" // Neutron does not answer
	Refreshing Stage = "refreshing" // the destination of a migration reads and stores the new connections
	Spawning   Stage = "spawning"   // the hypervisor creates the guest
	Recording  Stage = "recording"  // Nova saves the result of an unshelve
	CleaningUp Stage = "cleaning"   // the source of a migration removes its guest
)

func (n *Nova) failsAt(g *Guest, action instances.Action, stage Stage) error {
	if n.Fails != nil && n.Fails(g.ID, action, stage) {
		return errors.New(string(action) + " has failed while " + string(stage))
	}
	return nil
}

func (g *Guest) setError(err error) {
	g.State = instances.Broken
	g.Fault = err.Error()
}

func (n *Nova) stop(g *Guest) {
	g.State = instances.Stopped
	g.PoweredOn = false
	g.SeemsPoweredOn = false
	g.NoGuest = g.undefined
}

// start uses the stored connections, and binds no port. A failure leaves no fault that Nova would show.
func (n *Nova) start(g *Guest) {
	if n.spawn(g, instances.Start, g.Host) != nil {
		return
	}
	g.State = instances.Active
	g.PoweredOn = true
	g.NoGuest = false
}

// spawn creates the guest on a host. A failure removes its definition.
func (n *Nova) spawn(g *Guest, action instances.Action, host string) error {
	err := n.failsAt(g, action, Spawning)
	if g.Port.Failed {
		err = errors.New("Unexpected vif_type=binding_failed") //nolint:staticcheck // Nova's words
	}
	if host == g.Host {
		g.undefined = err != nil
	}
	return err
}

func (n *Nova) confirm(g *Guest) {
	if err := n.failsAt(g, instances.Confirm, CleaningUp); err != nil {
		g.setError(err)
		return
	}
	g.State = instances.Stopped
	if g.PoweredOn {
		g.State = instances.Active
	}
}

// migrate changes the host before the destination begins, and never changes it back.
func (n *Nova) migrate(g *Guest) {
	if n.failsAt(g, instances.Migrate, Scheduling) != nil {
		return
	}
	if g.worker.name == "" {
		g.setError(errors.New("no valid host"))
		return
	}
	g.SeemsPoweredOn = g.PoweredOn
	g.PoweredOn = false
	if err := n.leaveSource(g); err != nil {
		g.setError(err)
		return
	}
	g.source = n.host(g.Host)
	g.Host = g.worker.name
	g.undefined = true
	if err := n.finishMigration(g); err != nil {
		g.setError(err)
		return
	}
	g.State = instances.Resized
	g.SeemsPoweredOn = false
}

func (n *Nova) leaveSource(g *Guest) error {
	if g.undefined {
		return errors.New("InstanceNotFound")
	}
	if g.DirectoryRenamed {
		if n.DisksInFiles && g.localDisk() {
			g.Harm = append(g.Harm, "its renamed directory was deleted")
		}
		return errors.New("FileNotFoundError")
	}
	if err := n.failsAt(g, instances.Migrate, Copying); err != nil {
		return err
	}
	err := n.reserve(g)
	g.DirectoryRenamed = err != nil
	return err
}

func (n *Nova) finishMigration(g *Guest) error {
	g.lastMove = instances.FailedBeforeConnections
	if err := n.bindPort(g, instances.Migrate, g.Host); err != nil {
		return err
	}
	for _, volume := range g.Volumes {
		if err := n.giveConnector(g, volume, g.Host); err != nil {
			return err
		}
	}
	if err := n.failsAt(g, instances.Migrate, Refreshing); err != nil {
		return err
	}
	for _, volume := range g.Volumes {
		g.Stored[volume] = g.Uses[volume]
	}

	g.lastMove = instances.FailedAfterConnections
	if err := n.spawn(g, instances.Migrate, g.Host); err != nil {
		return err
	}
	g.PoweredOn = g.State != instances.Stopped
	for _, volume := range g.Volumes {
		if err := n.complete(g, volume); err != nil {
			return err
		}
	}
	g.lastMove = instances.MoveNotFailed
	return nil
}

// evacuate changes the host last.
func (n *Nova) evacuate(g *Guest) {
	g.lastMove = instances.MoveNotFailed
	if err := n.rebuildOn(g, g.worker.name); err != nil {
		g.PoweredOn = false
		g.failEvacuation(err.Error())
		return
	}
	g.source = n.host(g.Host)
	g.settleOn(g.worker.name)
	g.PoweredOn = g.State != instances.Stopped
	if g.PoweredOn {
		g.State = instances.Active
	}
}

func (n *Nova) rebuildOn(g *Guest, host string) error {
	g.failedSpawn = false
	if err := n.failsAt(g, instances.Evacuate, Scheduling); err != nil {
		return err
	}
	if err := n.bindPort(g, instances.Evacuate, host); err != nil {
		return err
	}
	if err := n.reattach(g, host); err != nil {
		return err
	}
	err := n.spawn(g, instances.Evacuate, host)
	g.failedSpawn = err != nil
	return err
}

// FailedBeforeGuest implements [instances.EvacuationInspector].
func (n *Nova) FailedBeforeGuest(ctx context.Context, id string) (bool, error) {
	defer n.enter()()
	g := n.guest(id)
	return g.failedSpawn && g.evacuation.Failed, ctx.Err()
}

func (g *Guest) settleOn(host string) {
	g.Host = host
	g.undefined = false
	g.NoGuest = false
	g.SeemsPoweredOn = false
	g.DirectoryRenamed = false
}

// shelve leaves a local root disk on its host until it is asked again. A failure keeps the state, without a guest.
func (n *Nova) shelve(g *Guest) {
	g.PoweredOn = false
	if g.localDisk() && g.State != instances.Shelved {
		if !g.undefined && n.failsAt(g, instances.Shelve, Copying) == nil {
			g.State = instances.Shelved
		}
		return
	}
	if n.failsAt(g, instances.Shelve, Networking) != nil {
		return
	}

	// The disks are deleted before the attachments are replaced.
	if g.Flavor.EphemeralGB > 0 && !g.disposable() {
		g.Harm = append(g.Harm, "shelved with an ephemeral disk")
	}
	if g.Replicated {
		g.Harm = append(g.Harm, "shelved with replicated disks")
	}
	g.Port.Host = ""
	g.Port.Failed = true
	g.undefined = true
	if n.reserve(g) == nil {
		g.State = instances.Offloaded
		g.Host = ""
	}
}

// unshelve never sets an error. It cleans up only if the port or the guest fails.
func (n *Nova) unshelve(g *Guest) {
	host := g.worker.name
	g.lastMove = instances.MoveNotFailed
	if n.failsAt(g, instances.Unshelve, Scheduling) != nil || n.connect(g, host) != nil {
		return
	}
	if n.bindPort(g, instances.Unshelve, host) != nil || n.spawn(g, instances.Unshelve, host) != nil {
		if err := n.reserve(g); err != nil {
			g.Host = host
		}
		return
	}
	g.settleOn(host)
	g.PoweredOn = true
	if n.failsAt(g, instances.Unshelve, Recording) == nil {
		g.State = instances.Active
	}
}
