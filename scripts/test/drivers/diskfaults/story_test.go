package diskfaults_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/file"
)

const (
	siteA = file.Primary
	siteB = "site-b"
)

// content is what a file of a site holds: its size, and a pattern that depends on seed.
type content struct {
	gib  int64
	seed byte
}

// files maps paths, such as volumes/volume-v1, to contents.
type files map[string]content

// state is what users were promised: the active site, its token, and its files by path.
type state struct {
	site  string
	token driverhost.Token
	files files
}

// volumes returns the volumes as the driver's caller knows them.
func (s state) volumes() (list []driverhost.Volume) {
	for _, path := range slices.Sorted(maps.Keys(s.files)) {
		if id, ok := strings.CutPrefix(path, "volumes/volume-"); ok {
			list = append(list, volume(id, s.files[path].gib))
		}
	}
	return list
}

func volume(id string, gib int64) driverhost.Volume {
	return driverhost.Volume{ID: id, SizeGiB: gib, Replicated: true}
}

func (s state) other() string {
	if s.site == siteA {
		return siteB
	}
	return siteA
}

// step is one call that a fault interrupts, and the writes of users before it.
type step struct {
	name   string
	writes files
	byHand func(other string) error // changes the directory of the site that follows, before the call
	call   func(ctx context.Context, d *file.Driver, s state) error
	makes  files // files that the call promises; no call deletes a file
	moves  bool  // the call is a failover, with its own token
	rounds bool  // the call needs rounds of replication
}

// story returns steps that cover every kind of call.
func story() []step {
	return append([]step{
		{name: "create in a new backend", call: create("v1"), makes: files{"volumes/volume-v1": {1, 0}}},
		{name: "create", call: create("v2"), makes: files{"volumes/volume-v2": {1, 0}}},
		{name: "replicate", writes: files{"volumes/volume-v1": {1, 1}, "volumes/volume-v2": {1, 2}}, call: replicate, rounds: true},
		{name: "snapshot", writes: files{"volumes/volume-v1": {1, 3}}, call: func(ctx context.Context, d *file.Driver, s state) error {
			_, err := d.CreateSnapshot(ctx, driverhost.SnapshotRequest{Token: s.token, Snapshot: driverhost.Snapshot{ID: "s1", Volume: volume("v1", 1)}})
			return err
		}, makes: files{"snapshots/snapshot-s1": {1, 3}}},
		{name: "clone", call: func(ctx context.Context, d *file.Driver, s state) error {
			_, err := d.CreateVolumeFrom(ctx, driverhost.CopyRequest{Token: s.token, Volume: volume("v3", 1), Snapshot: &driverhost.Snapshot{ID: "s1"}})
			return err
		}, makes: files{"volumes/volume-v3": {1, 3}}},
		{name: "extend", call: func(ctx context.Context, d *file.Driver, s state) error {
			_, err := d.ExtendVolume(ctx, driverhost.ExtendVolumeRequest{Token: s.token, Volume: volume("v1", 1), NewSizeGiB: 2})
			return err
		}, makes: files{"volumes/volume-v1": {2, 3}}},
		{name: "delete", call: func(ctx context.Context, d *file.Driver, s state) error {
			return d.DeleteVolume(ctx, driverhost.VolumeRequest{Token: s.token, Volume: volume("v2", 1)})
		}, makes: files{"volumes/volume-v2": {}}},
		{name: "replicate changes", writes: files{"volumes/volume-v1": {2, 4}}, call: replicate, rounds: true},
		{name: "planned failover", writes: files{"volumes/volume-v1": {2, 5}}, call: planned, moves: true},
		{name: "replicate back", writes: files{"volumes/volume-v1": {2, 6}}, call: replicate, rounds: true},
		{name: "failback", writes: files{"volumes/volume-v1": {2, 7}}, call: planned, moves: true},
		{name: "replicate again", writes: files{"volumes/volume-v1": {2, 8}}, call: replicate, rounds: true},
		{name: "forced failover", call: forced, moves: true}, // everything is replicated, so its last copy may fail
		{name: "delete snapshot", call: func(ctx context.Context, d *file.Driver, s state) error {
			return d.DeleteSnapshot(ctx, driverhost.SnapshotRequest{Token: s.token, Snapshot: driverhost.Snapshot{ID: "s1", Volume: volume("v1", 2)}})
		}, makes: files{"snapshots/snapshot-s1": {}}},
		{name: "manage", writes: files{"import/lun": {1, 9}}, call: func(ctx context.Context, d *file.Driver, s state) error {
			_, err := d.ManageVolume(ctx, driverhost.ManageVolumeRequest{Token: s.token, Volume: volume("v4", 0), Reference: "lun"})
			return err
		}, makes: files{"import/lun": {}, "volumes/volume-v4": {1, 9}}},
		{name: "replicate what was managed", call: replicate, rounds: true},
		{name: "unmanage", call: func(ctx context.Context, d *file.Driver, s state) error {
			return d.UnmanageVolume(ctx, driverhost.VolumeRequest{Token: s.token, Volume: volume("v4", 1)})
		}, makes: files{"volumes/volume-v4": {}, "import/lun": {1, 9}}},
	}, copies()...)
}

// lost is the content that only the site which follows has, and which must reach aside/.
func lost() content { return content{1, 11} }

// copies returns the steps that deal with copies which a person has changed.
func copies() []step {
	return []step{
		{name: "create another", call: create("v5"), makes: files{"volumes/volume-v5": {1, 0}}},
		{name: "set aside", byHand: func(other string) error {
			path := filepath.Join(other, "replicas/volume-v3")
			return errors.Join(os.Chmod(path, 0o600), lost().write(path))
		}, writes: files{"volumes/volume-v3": {1, 10}}, call: func(ctx context.Context, d *file.Driver, s state) error {
			if err := replicate(ctx, d, s); err != nil {
				return err
			}
			_, err := onlyLost(ctx, d, s)
			return err
		}, rounds: true},
		{name: "rescue", call: func(ctx context.Context, d *file.Driver, s state) error {
			reference, err := onlyLost(ctx, d, s)
			if err == nil {
				_, err = d.RescueVolume(ctx, driverhost.RescueRequest{Token: s.token, Volume: volume("v6", 1), BackendID: s.other(), Reference: reference})
			}
			return err
		}, makes: files{"volumes/volume-v6": lost()}},
		{name: "settle", byHand: func(other string) error {
			path := filepath.Join(other, "volumes/volume-v5")
			return errors.Join(os.Rename(filepath.Join(other, "replicas/volume-v5"), path), os.Chmod(path, 0o600), content{1, 12}.write(path))
		}, call: func(ctx context.Context, d *file.Driver, s state) error {
			return d.SettleVolume(ctx, driverhost.VolumeRequest{Token: s.token, Volume: volume("v5", 1)})
		}, makes: files{"volumes/volume-v5": {1, 12}}},
	}
}

// onlyLost returns the reference of the one copy that must be set aside.
func onlyLost(ctx context.Context, d *file.Driver, s state) (string, error) {
	all, err := d.LostWrites(ctx, driverhost.LostWritesRequest{BackendID: s.other(), Limit: 2})
	if len(all) != 1 {
		return "", errors.Join(err, fmt.Errorf("%d copies are set aside, want 1", len(all)))
	}
	return all[0].Reference, nil
}

func create(id string) func(context.Context, *file.Driver, state) error {
	return func(ctx context.Context, d *file.Driver, s state) error {
		_, err := d.CreateVolume(ctx, driverhost.VolumeRequest{Token: s.token, Volume: volume(id, 1)})
		return err
	}
}

// replicate waits until a whole round has begun and ended.
func replicate(ctx context.Context, d *file.Driver, _ state) error {
	begin := time.Now()
	for range time.Tick(2 * time.Millisecond) {
		stats, err := d.Stats(ctx)
		if err != nil || (stats.Targets[0].LastSync.After(begin) && stats.Targets[0].Unhealthy == 0) {
			return err
		}
		if time.Since(begin) > 20*time.Second {
			return fmt.Errorf("no complete round of replication: %s", stats.Targets[0].Error)
		}
	}
	return nil
}

func planned(ctx context.Context, d *file.Driver, s state) error {
	err := d.Demote(ctx, driverhost.DemoteRequest{Token: s.token, ID: "f", From: s.site, Target: s.other(), Volumes: s.volumes()})
	if err != nil {
		return err
	}
	return failover(ctx, d, s, driverhost.FailoverRequest{Planned: true})
}

func forced(ctx context.Context, d *file.Driver, s state) error {
	return failover(ctx, d, s, driverhost.FailoverRequest{})
}

func failover(ctx context.Context, d *file.Driver, s state, req driverhost.FailoverRequest) error {
	req.Token, req.ID, req.From, req.Target, req.Volumes = s.token, "f", s.site, s.other(), s.volumes()
	res, err := d.Failover(ctx, req)
	for _, v := range res.Volumes {
		if v.Failed {
			err = errors.Join(err, fmt.Errorf("volume %s: %s", v.VolumeID, v.Error))
		}
	}
	if err != nil {
		return err
	}
	return d.FailoverCompleted(ctx, driverhost.FailoverCompletedRequest{Token: s.token, ActiveBackendID: s.other()})
}

// before returns what users were promised before a step, including their writes at that
// point.
func before(step int) state {
	s := state{site: siteA, token: driverhost.Token{Epoch: 1, Claim: 1}, files: files{}}
	for i, st := range story()[:step+1] {
		if maps.Copy(s.files, st.writes); i < step {
			s = st.promise(s, 1)
		}
	}
	return s
}

// promise returns the state after the n-th attempt at the step.
func (st step) promise(s state, attempt uint64) state {
	s.files = maps.Clone(s.files)
	maps.Copy(s.files, st.makes)
	if st.moves {
		s.site, s.token = s.other(), driverhost.Token{Epoch: s.token.Epoch + 1, Claim: attempt}
		for path, c := range maps.Clone(s.files) {
			if strings.HasPrefix(path, "import/") {
				delete(s.files, path)
				s.files[across(path)] = c
			}
		}
	}
	maps.DeleteFunc(s.files, func(_ string, c content) bool { return c == content{} })
	return s
}

// do opens a driver on the sites in dir, as a freshly started node does. It then makes
// the step's call for the n-th time, and returns what is promised afterwards.
func (st step) do(ctx context.Context, dir string, s state, attempt uint64) (after state, err error) {
	cfg := file.DefaultConfig()
	cfg.BlockSize = file.MinBlockSize
	cfg.Sites = map[string]string{siteA: filepath.Join(dir, siteA), siteB: filepath.Join(dir, siteB)}
	if cfg.ReplicationInterval = time.Hour; st.rounds {
		cfg.ReplicationInterval = 5 * time.Millisecond
	}
	d, err := file.Open(ctx, cfg, driverhost.OpenRequest{Node: "node1", Host: "node1@files", ActiveBackendID: s.site, Token: s.token})
	if err != nil {
		return s, err
	}
	defer func() { err = errors.Join(err, d.Close()) }()
	after = st.promise(s, attempt)
	if s.token = after.token; !st.moves {
		err = d.FailoverCompleted(ctx, driverhost.FailoverCompletedRequest{Token: s.token, ActiveBackendID: s.site})
	}
	if err == nil {
		err = st.call(ctx, d, s)
	}
	return after, err
}

// offset returns where the i-th block of a content begins. The last block ends at 1 GiB.
func offset(i int) int64 { return int64(i) * (1<<30 - file.MinBlockSize) / (blocks - 1) }

const blocks = 3

func (c content) block(i int) []byte {
	return bytes.Repeat([]byte{c.seed * byte(i+1)}, file.MinBlockSize)
}

func (c content) write(path string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	for i := range blocks {
		_, werr := f.WriteAt(c.block(i), offset(i))
		err = errors.Join(err, werr)
	}
	return errors.Join(err, f.Sync(), f.Close())
}
