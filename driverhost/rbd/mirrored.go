//go:build ceph

package rbd

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/native"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/replica"
)

// directoryObject maps the names of a pool's images to their ids, and back.
const directoryObject = "rbd_directory"

// listPage is how many images one request lists.
const listPage = 512

// mirroredImage is the mirrored image of a volume, with the status that the mirror daemons report.
type mirroredImage struct {
	cls.MirroredImage

	name       string
	primary    bool
	unreadable error // why its role is unknown

	// Only a [monitor] sets the following fields.

	recoveryPoint time.Time            // of the other site's replica; zero if unknown
	firstSeen     time.Time            // in its present role
	statesAtRole  replica.DaemonStates // when its role was last read
	backlog       backlog              // of the other site's replica
}

// classes returns a reader for the methods of Ceph's object classes.
func (p *pool) classes() cls.Reader { return native.Reader(p.io) }

// listMirrored returns the mirrored images of all volumes by name, without saying which are
// primary. That takes a few requests in all, where librbd's lists take three for each image.
// In Nova's pool, it omits the disks of other backends.
func (p *pool) listMirrored() (map[string]mirroredImage, error) {
	const idPrefix = "id_"
	directory, err := p.io.GetAllOmapValues(directoryObject, "", idPrefix, listPage)
	if err != nil && cephCode(err) != codeNotFound {
		return nil, fmt.Errorf("list the images: %w", err)
	}

	all := map[string]mirroredImage{}
	after := ""
	for {
		page, err := p.classes().MirroredImages(after, listPage)
		if err != nil && cephCode(err) != codeNotFound {
			return nil, fmt.Errorf("list the mirrored images: %w", err)
		}
		for _, image := range page {
			after = image.ID
			name := cls.String(directory[idPrefix+image.ID])
			if p.isVolume(name) {
				all[name] = mirroredImage{MirroredImage: image, name: name}
			}
		}
		if len(page) < listPage {
			return all, omitForeign(p, all)
		}
	}
}

// readRoles finds out which of the named images are primary. It drops an image that is gone or
// damaged, and marks one that does not answer, so that neither hides the others.
func (p *pool) readRoles(ctx context.Context, images map[string]mirroredImage, names []string) error {
	type role struct {
		primary bool
		err     error
	}
	roles := inParallel(names, func(name string) (r role) {
		readRole := withProgress(ctx, func(name string) (err error) {
			image := images[name]
			r.primary, err = unlessUnreadable(ctx, p, name, func(context.Context) (bool, error) { return p.isPrimary(image) })
			return err
		})
		r.err = readRole(name)
		return r
	})

	for i, name := range names {
		err := roles[i].err
		switch {
		case err == nil, isUnreadable(err):
			image := images[name]
			image.primary = roles[i].primary
			image.unreadable = err
			images[name] = image
		case cephCode(err) == 0, isUnanswered(err), isBlocklisted(err): // the call or the connection has failed
			return fmt.Errorf("read the mirroring of %s: %w", name, err)
		default:
			delete(images, name)
		}
	}
	return nil
}

// isPrimary returns [rbd.ErrNotFound] for an image that is leaving the mirror. When rbd-mirror removes
// a replica for a resync, it resets the journal first, and Ceph calls the replica primary meanwhile.
func (p *pool) isPrimary(image mirroredImage) (bool, error) {
	// librbd would open and watch the journal, so it decides only about an image whose mirroring is changing.
	if image.Journal {
		primary, isSettled, err := p.roleInJournal(image.ID)
		if isSettled || isUnanswered(err) {
			return primary, err
		}
	}

	info, err := p.listedMirrorInfo(image)
	if err == nil && info.State == rbd.MirrorImageDisabling {
		return false, rbd.ErrNotFound
	}
	return info.Primary, err
}

// roleInJournal reads an image's role from its journal. That counts only if the image still has journal mirroring afterwards.
func (p *pool) roleInJournal(imageID string) (primary, isSettled bool, err error) {
	tag, err := p.classes().NewestTag(imageID)
	if err != nil {
		return false, false, err
	}
	mirroring, err := p.classes().Mirroring(imageID)
	return tag.Local, err == nil && mirroring.Enabled && mirroring.Journal, err
}

// listedMirrorInfo asks librbd for a list of one image, which is cheaper than opening the image.
func (p *pool) listedMirrorInfo(image mirroredImage) (rbd.MirrorImageInfo, error) {
	// The list begins after a given id. Ids are hexadecimal, so "ab3~" sorts just before "ab4".
	justBefore := []byte(image.ID + "~")
	justBefore[len(image.ID)-1]--
	listed, err := rbd.MirrorImageInfoList(p.io, nil, string(justBefore), 1)
	if err == nil && len(listed) == 1 && listed[0].ID == image.ID {
		return listed[0].Info, nil
	}

	// The list skips an image without saying why.
	return p.readMirrorInfo(image.name)
}

// readMirrored returns the mirrored images of all volumes by name, with their present roles. It fails if
// one is unreadable.
func (p *pool) readMirrored(ctx context.Context) (map[string]mirroredImage, error) {
	return p.readMirroredIn(ctx, allBut(nil))
}

// readMirroredIn is [pool.readMirrored] for some images.
func (p *pool) readMirroredIn(ctx context.Context, chosen imageSet) (map[string]mirroredImage, error) {
	images, err := p.readMirroredOrUnreadable(ctx, chosen)
	if err != nil {
		return nil, err
	}
	return images, firstUnreadable(images)
}

// readMirroredOrUnreadable is [pool.readMirroredIn], but only sets the field unreadable of an image that
// does not answer.
func (p *pool) readMirroredOrUnreadable(ctx context.Context, chosen imageSet) (map[string]mirroredImage, error) {
	images, err := p.listMirrored()
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(images, func(name string, _ mirroredImage) bool { return !chosen(name) })
	if err := p.readRoles(ctx, images, slices.Collect(maps.Keys(images))); err != nil {
		return nil, err
	}
	return images, nil
}

// markUnreadable probes the named images, and replaces the role of each unreadable one by its error. The
// role of an image can be read while its other objects cannot.
func (p *pool) markUnreadable(ctx context.Context, images map[string]mirroredImage, names []string) {
	for i, err := range p.unreadable.probeAll(ctx, names) {
		if image := images[names[i]]; isUnreadable(err) {
			images[names[i]] = mirroredImage{MirroredImage: image.MirroredImage, name: image.name, unreadable: err}
		}
	}
}

func firstUnreadable(images map[string]mirroredImage) error {
	for _, name := range slices.Sorted(maps.Keys(images)) {
		if err := images[name].unreadable; err != nil {
			return fmt.Errorf("read the mirroring of %s: %w", name, err)
		}
	}
	return nil
}

// primaryNames returns the names of the primary images.
func primaryNames(images map[string]mirroredImage) (names []string) {
	for _, one := range images {
		if one.primary {
			names = append(names, one.name)
		}
	}
	return names
}

// localStatus returns what the mirror daemon of an open image's site reports about it, if anything.
func localStatus(image *rbd.Image) cls.Status {
	global, _ := image.GetGlobalMirrorStatus()
	local, _ := global.LocalStatus()
	if local.LastUpdate == 0 {
		return cls.Status{}
	}
	return cls.Status{State: cls.State(local.State), Description: local.Description, Updated: time.Unix(local.LastUpdate, 0), Up: local.Up}
}

// isReplaying reports whether this site's mirror daemon replicates the image from the other site.
func (m mirroredImage) isReplaying() bool { return m.Local.Up && m.Local.State == cls.StateReplaying }

// hasFirstCopy reports whether the image is replaying, and its first copy has ended. With snapshot
// mirroring, the daemon reports "replaying" from the start.
func (m mirroredImage) hasFirstCopy() bool {
	return m.isReplaying() && (m.Journal || !m.Local.LastSnapshot().IsZero())
}

// isSplitBrain reports whether the image at this site has writes that the other site lacks.
func (m mirroredImage) isSplitBrain() bool { return m.Local.SplitBrain() }
