package volume

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit/placement"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

const (
	msgRetype = "Invalid volume: Retype needs volume to be in available or in-use state, not be part of an active migration or a consistency group," +
		" requested type has to be different that the one from the volume, and for in-use volumes front-end qos specs cannot change."
	msgMigrate = "Invalid volume: Volume %s status must be available or in-use, must not be migrating, have snapshots, be replicated, be part of a group" +
		" and destination host/cluster must be different than the current one"
)

// retypeVolume answers os-retype. The volume stays where it is if its pool serves the type.
func retypeVolume(x *kit.Exchange, v *fsm.Volume, args web.Object) error {
	t, err := x.WantedType(args.Text("new_type"))
	if err != nil {
		return err
	}
	if err := x.MayShare(&t, x.ActsOn); err != nil && !v.Multiattach {
		return err
	}
	if v.Status == fsm.StatusInUse && !slices.Equal(serverLimits(x.State, v.VolumeType), serverLimits(x.State, t.ID)) {
		return web.BadRequest(msgRetype)
	}

	err = retype(x, v, &t, args.Text("migration_policy"))
	r, isConflict := web.RefusedFor(err, fsm.ErrConflict)
	if !isConflict {
		return err
	}

	// Translate the refusals for which Cinder has a message.
	isSameType := r.Field == "new_type" && t.Name == v.VolumeType
	switch {
	case r.Field == "multiattach":
		return web.BadRequest("%s%s", kit.PrefixInvalid, explain.Refusal(r))
	case r.Field == "status", r.Reason == fsm.VolumeInGroup, r.Reason == fsm.VolumeMigrating, isSameType:
		return web.BadRequest(msgRetype)
	}
	return err
}

// retype changes the type of a volume in place, or by a migration if that is needed and the policy allows it.
func retype(x *kit.Exchange, v *fsm.Volume, t *fsm.VolumeType, policy string) error {
	mayMigrate := policy == "on-demand" && t.Name != v.VolumeType

	// The volume must be copied if its pool does not serve the type, or if the encryption changes.
	place := placement.OfVolume(x.State, v)
	whyCopy := placement.Check(x, place, placement.Demand{Types: []*fsm.VolumeType{t}, Volume: v})
	if whyCopy != nil {
		place = placement.Place{} // let the scheduler choose
	} else if !t.Encryption.Like(x.State.EncryptionOf(v.VolumeType)) {
		whyCopy = web.BadRequest("%sThe new type has another encryption, so the volume must be copied.", kit.PrefixInvalid)
	}

	if whyCopy != nil {
		if mayMigrate {
			return migrate(x, v, t, place)
		}
		fault := web.BadRequest("%s Choose another type, or the migration policy on-demand.", web.FaultOf(whyCopy).Message)
		return web.WithCause(fault, web.Cause{Code: client.CodeNeedsMigration})
	}

	// With a CopyID, the retype turns into a migration if the driver cannot do it in place.
	cmd := fsm.RetypeVolume{ID: v.ID, Type: t.Name, Host: x.LocalFor(v)}
	if mayMigrate && x.State.CheckClusterCanMigrate(place.Cluster) == nil {
		cmd.CopyID = copyID(x, v)
	}
	return x.ActOnVolume(v, cmd)
}

// serverLimits returns the QoS specs of a type that a server applies when it connects.
func serverLimits(state *fsm.State, volumeType string) []fsm.KeyValue {
	if qos, ok := state.QoSOfType(volumeType); ok && qos.Consumer != fsm.ConsumerBackEnd {
		return qos.Specs
	}
	return nil
}

// migrateVolume answers os-migrate_volume. Every migration locks its volume, and is copied by the nodes.
func migrateVolume(x *kit.Exchange, v *fsm.Volume, args web.Object) error {
	if _, err := x.Valid("action_migrate", withMigrationCluster); err != nil {
		return err
	}
	_, badLock := args.Flag("lock_volume", "false")
	_, badCopy := args.Flag("force_host_copy", "false")
	to, err := destination(x, args.Text("host"), args.Text("cluster"))
	if err := cmp.Or(badLock, badCopy, err); err != nil {
		return err
	}

	here := placement.OfVolume(x.State, v)
	staysInPool := to.Pool == "" || to.Pool == here.Pool
	if to.Cluster == here.Cluster && staysInPool {
		return web.BadRequest(msgMigrate, v.ID)
	}

	t, _ := x.State.TypeNamed(cmp.Or(v.VolumeType, fsm.DefaultTypeName))
	err = migrate(x, v, &t, to)
	if r, ok := web.RefusedFor(err, fsm.ErrConflict); ok && (r.Field == "status" || r.Reason == fsm.VolumeInGroup) {
		return web.BadRequest(msgMigrate, v.ID)
	}
	return err
}

// destination returns the place that a host or a cluster names, with or without a pool.
func destination(x *kit.Exchange, host, cluster string) (placement.Place, error) {
	if (host == "") == (cluster == "") {
		return placement.Place{}, web.BadRequest("%sOne and only one of cluster and host must be set.", kit.PrefixInvalid)
	}

	// Either field may name a service or a cluster: the list of pools names clusters, so one may come as a host.
	asked := cmp.Or(host, cluster)
	name := kit.WithoutPool(asked)
	if svc, ok := x.State.Service(name); ok {
		name = svc.ClusterName()
	}
	if _, ok := x.State.Cluster(name); !ok {
		return placement.Place{}, web.BadRequest("Invalid host: No available service named '%s'", web.Cut(asked))
	}

	at, err := placement.Named(x.State, name, asked)
	if err != nil {
		return at, err
	}

	// Named ignores the pool for a backend without pools. A migration accepts only the backend's own name there.
	_, pool, _ := strings.Cut(asked, "#")
	isBackendName := name+"#"+pool == kit.WithPool(name)
	if pool != at.Pool && !isBackendName {
		return at, web.BadRequest("Invalid host: %s has no pool '%s'. Name it without one.", name, web.Cut(pool))
	}
	return at, nil
}

// migrate begins the migration of a volume to a type and a place. The zero place is any in the volume's zone.
func migrate(x *kit.Exchange, v *fsm.Volume, t *fsm.VolumeType, to placement.Place) error {
	cmd := fsm.MigrateVolume{ID: v.ID, CopyID: copyID(x, v), Type: t.Name}
	up, err := x.FreshPresence()
	if err := cmp.Or(err, x.State.CheckMigration(v, t.Name)); err != nil {
		return err
	}
	if v.Status == fsm.StatusInUse && x.NovaAttachment == nil {
		return web.BadRequest("Invalid volume: Only Nova can copy an attached volume. Detach it, or set openstack.nova in the configuration of the nodes.")
	}

	// Choose the host and the pool of the copy.
	var placed fsm.Volume
	demand := placement.Demand{Types: []*fsm.VolumeType{t}, Volume: v, GiB: v.Size, Migration: true}
	if to.Cluster == "" {
		demand.Zone = placement.OfVolume(x.State, v).ZoneFor(t)
	}
	if cmd.Choices, err = placement.Volume(x, &placed, to, up, demand); err != nil {
		return err
	}
	cmd.Host = placed.Host
	cmd.Pool = placed.Pool

	if t.Replicated() && v.Status != fsm.StatusInUse { // an attached volume does not wait for its replica
		if err := refuseUnreachableTargets(x, cmd.Host); err != nil {
			return err
		}
	}

	// A change of encryption needs the present key for reading, and a new key if the new type is encrypted.
	if !t.Encryption.Like(x.State.EncryptionOf(v.VolumeType)) {
		if err := x.Keys().Lend(v.KeyID); err != nil {
			return err
		}
		if t.Encrypted() && x.Project != v.ProjectID {
			return web.BadRequest("Invalid volume: Its new key would belong to your project. Ask as a user of project %s.", v.ProjectID)
		}
		if cmd.KeyID, err = x.Keys().ForVolume(v.ID).New(t); err != nil {
			return err
		}
	}

	return x.Keys().Settle(x.ActOnVolume(v, cmd), v.ID, cmd.KeyID)
}

// refuseUnreachableTargets refuses a migration to a member that is known to reach no replication target.
// The volume would stay locked until a target returns.
func refuseUnreachableTargets(x *kit.Exchange, host string) error {
	svc, _ := x.State.Service(host)
	targets := x.Evidence(svc.ClusterName(), nil).Measured
	isReachable := func(target preflight.Measurement) bool { return target.Reachable }
	if len(targets) == 0 || slices.ContainsFunc(targets, isReachable) {
		return nil
	}
	return web.BadRequest("Invalid volume: The destination cannot reach its replication target, " +
		"so the migration could not finish. Try again when replication works.")
}

// copyID returns a new name for a volume on the storage. It ends like the volume's id, so an operator
// recognises the data even if the log is lost.
func copyID(x *kit.Exchange, v *fsm.Volume) string {
	const lastGroup = 24 // offset of the last group of digits in a UUID
	id := x.NewID("copy")
	if own, err := uuid.Parse(v.ID); err == nil {
		return id[:lastGroup] + own.String()[lastGroup:]
	}
	return id
}

// completeMigration answers os-migrate_volume_completion, which is Nova's report.
func completeMigration(x *kit.Exchange, v *fsm.Volume, args web.Object) error {
	cmd := fsm.CompleteMigration{ID: v.ID, CopyID: args.Text("new_volume"), Failed: kit.IsTrue(web.PyStr(args["error"]))}
	if _, err := x.Volume(cmd.CopyID); err != nil && v.NameID != cmd.CopyID {
		return err
	}
	if v.MigrationStatus == "" {
		return web.BadRequest("Invalid volume: Source volume not mid-migration.")
	}
	if err := x.Commit(v.ID, cmd); err != nil {
		return err
	}
	return x.JSON(http.StatusOK, map[string]any{"save_volume_id": v.ID})
}

// refuseStuckMigration protects an imported volume whose migration Cinder has never finished, as Cinder does.
// The destination has stayed in Cinder's database, and may name the same data.
func refuseStuckMigration(state *fsm.State, v *fsm.Volume) error {
	_, running := state.Migration(v.ID)
	imported := v.Origin != fsm.VolumeOrigin{}
	if running || !imported || !slices.Contains([]string{"starting", "migrating", "completing"}, v.MigrationStatus) {
		return nil
	}
	return web.BadRequest("Invalid volume: Volume %s must not be migrating. Ask an administrator to reset its migration status.", v.ID)
}
