//go:build ceph

package rbd

import (
	"errors"
	"fmt"
	"hash/crc32"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
)

// ownBackup matches the snapshots that this driver takes for jobs. They are named like those of
// cinder-backup, so Cinder deletes them with their volume. The fraction of their time is a [snapshotStamp].
var ownBackup = regexp.MustCompile(`^backup\.[^.]+\.snap\.\d+\.(\d{10})(\d{10})$`)

func isOwnBackup(s rbd.SnapInfo) bool { return ownBackup.MatchString(s.Name) }

func backupPrefix(job string) string { return "backup." + job + ".snap." }

// snapshotStamp has two checksums of the circumstances in which a snapshot was taken. They are a part of
// its name, so they are created and removed with it in one step.
type snapshotStamp struct {
	image string // of the pool and the image: a replica's snapshot may be incomplete, or differ
	state string // of the token, the size, and whether the image had a parent
}

func stampOf(s rbd.SnapInfo) snapshotStamp {
	if parts := ownBackup.FindStringSubmatch(s.Name); parts != nil {
		return snapshotStamp{parts[1], parts[2]}
	}
	return snapshotStamp{}
}

// snapshotHistory is an image with its snapshots.
type snapshotHistory struct {
	id        string
	size      uint64
	clone     bool
	stamp     snapshotStamp  // of a snapshot that is taken now
	snapshots []rbd.SnapInfo // the oldest first
}

func (p *pool) historyOf(name string, token driverhost.Token) (h snapshotHistory, err error) {
	err = p.viewImage(name, func(i *rbd.Image) error {
		var idErr, sizeErr, snapshotsErr error
		h.id, idErr = i.GetId()
		h.size, sizeErr = i.GetSize()
		h.snapshots, snapshotsErr = i.GetSnapshotNames()
		_, parentErr := i.GetParent()
		h.clone = cephCode(parentErr) != codeNotFound
		return errors.Join(idErr, sizeErr, snapshotsErr)
	})
	checksum := func(format string, values ...any) string {
		return fmt.Sprintf("%010d", crc32.ChecksumIEEE(fmt.Appendf(nil, format, values...)))
	}
	h.stamp = snapshotStamp{
		image: checksum("%s %s", p.identity, h.id),
		state: checksum("%d %d %d %t", token.Epoch, token.Claim, h.size, h.clone),
	}
	return h, err
}

func (h snapshotHistory) newName(job string) string {
	return fmt.Sprintf("%s%d.%s%s", backupPrefix(job), time.Now().Unix(), h.stamp.image, h.stamp.state)
}

// oldest returns the oldest chosen snapshot, or the zero value.
func (h snapshotHistory) oldest(chosen func(rbd.SnapInfo) bool) rbd.SnapInfo {
	if i := slices.IndexFunc(h.snapshots, chosen); i >= 0 {
		return h.snapshots[i]
	}
	return rbd.SnapInfo{}
}

// takenFor returns the snapshot that a job has taken of this very image, or the zero value.
func (h snapshotHistory) takenFor(job string) rbd.SnapInfo {
	return h.oldest(func(s rbd.SnapInfo) bool {
		return strings.HasPrefix(s.Name, backupPrefix(job)) && stampOf(s).image == h.stamp.image
	})
}

// incrementalBase returns the snapshot of the earlier job since. It returns the zero value if Ceph's diff
// between that snapshot and the source is in any doubt.
func (h snapshotHistory) incrementalBase(since string, source rbd.SnapInfo) rbd.SnapInfo {
	base := h.takenFor(since)
	if h.clone || stampOf(base) != h.stamp {
		return rbd.SnapInfo{}
	}
	readsSnapshot := source.Name != ""
	if readsSnapshot && (source.Id <= base.Id || source.Size != base.Size) {
		return rbd.SnapInfo{}
	}
	return base
}

// obsoleteAfter returns the test for the snapshots that the end of a job removes. Those that cinder-backup
// has taken for other backups stay, because its incremental backups need them after a rollback to Cinder.
func (h snapshotHistory) obsoleteAfter(req driverhost.BlocksJob) func(rbd.SnapInfo) bool {
	var nextBase rbd.SnapInfo
	if req.Track {
		nextBase = h.takenFor(req.Job)
	}
	return func(s rbd.SnapInfo) bool {
		ofThisJob := strings.HasPrefix(s.Name, backupPrefix(req.Job)) && s.Name != nextBase.Name
		isOlderBase := isOwnBackup(s) && s.Id < nextBase.Id
		return ofThisJob || isOlderBase
	}
}

// confirmSnapshot returns an error if a snapshot of the image with this id is gone. A read-only handle does
// not hear of that, and would read zeros. So it looks into the image's header.
func (p *pool) confirmSnapshot(id string, s rbd.SnapInfo) error {
	if s.Name == "" {
		return nil
	}
	found, err := p.headerHas(id, cls.SnapshotKey(s.Id))
	if err == nil && !found {
		return fmt.Errorf("snapshot %s was removed during the job", s.Name)
	}
	return err
}

// headerHas reports whether the header of the image with this id has a key.
func (p *pool) headerHas(id, key string) (bool, error) {
	found, err := p.io.GetOmapValues("rbd_header."+id, "", key, 1)
	return len(found) > 0, err
}
