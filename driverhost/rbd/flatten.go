//go:build ceph

package rbd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
)

// A client that has opened a snapshot of a clone does not notice when the clone is flattened. It
// keeps reading from the former parent, and gets zeros once that is deleted. A server on a clone of
// the clone is such a client. So descendants are flattened first, and the driver's own readers of
// snapshots check their [parentLink].

// flatten copies the data that an image shares with its parent, if it has one. It refuses an image
// that has clones.
func flatten(ctx context.Context, image *rbd.Image) error {
	_, err := image.GetParent()
	if cephCode(err) == codeNotFound {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read the parent of %s: %w", image.GetName(), err)
	}

	pools, clones, err := image.ListChildren()
	if err != nil {
		return fmt.Errorf("list the clones of %s: %w", image.GetName(), err)
	}
	if len(clones) > 0 {
		return fmt.Errorf("%w: %s has the clone %s/%s: flatten or delete that clone first",
			driverhost.ErrBusy, image.GetName(), pools[0], clones[0])
	}

	if err := driverhost.Allowed(ctx); err != nil {
		return err
	}
	if err := inBulk(ctx, image.Flatten); err != nil {
		return fmt.Errorf("copy the data of the parent of %s: %w", image.GetName(), err)
	}
	return nil
}

// flattenClones flattens the volumes that descend from a snapshot, or from any snapshot of the image
// if none is named. Clones that are not volumes stay as they are.
func (p *pool) flattenClones(ctx context.Context, name, snapshot string) error {
	image, err := rbd.OpenImageReadOnly(p.io, name, snapshot)
	if cephCode(err) == codeNotFound {
		return nil
	}
	if err != nil {
		return fmt.Errorf("open %s: %w", name, err)
	}
	defer func() { _ = image.Close() }()
	if err := p.flattenDescendants(ctx, image); err != nil {
		return fmt.Errorf("flatten the clones of %s: %w", name, err)
	}
	return nil
}

func (p *pool) flattenDescendants(ctx context.Context, image *rbd.Image) error {
	own, err := p.io.GetPoolName()
	if err != nil {
		return err
	}
	pools, clones, err := image.ListChildren()
	if err != nil {
		return err
	}

	for i, clone := range clones {
		if pools[i] != own || !p.isVolume(strings.TrimSuffix(clone, deletedSuffix)) {
			continue
		}

		// A deleted clone vanishes from the trash as soon as its descendants are flattened.
		err := p.flattenTree(ctx, clone)
		if err != nil && cephCode(err) != codeNotFound {
			return fmt.Errorf("%s: %w: %w", clone, driverhost.ErrBusy, err)
		}
		driverhost.ReportProgress(ctx)
	}
	return nil
}

// flattenTree flattens the descendants of an image, and then the image, even in Ceph's trash.
func (p *pool) flattenTree(ctx context.Context, name string) error {
	p = cmp.Or(p.ordinary, p) // it writes data, even for a deletion
	if err := p.refuseIfFull(siteSpace.blocksData); err != nil {
		return err
	}
	id, err := p.idInPoolOrTrash(name)
	if err != nil {
		return err
	}

	// A writable handle would keep Ceph from removing a deleted image with its last clone.
	image, err := rbd.OpenImageByIdReadOnly(p.io, id, rbd.NoSnapshot)
	if err != nil {
		return err
	}
	err = p.flattenDescendants(ctx, image)
	_ = image.Close()
	if err != nil {
		return err
	}

	image, closeImage, err := p.openImageByID(id)
	if err != nil {
		return err
	}
	defer closeImage()
	return flatten(ctx, image)
}

func (p *pool) idInPoolOrTrash(name string) (string, error) {
	var id string
	err := p.viewImage(name, func(i *rbd.Image) (err error) {
		id, err = i.GetId()
		return err
	})
	if cephCode(err) != codeNotFound {
		return id, err
	}
	trash, listErr := rbd.GetTrashList(p.io)
	if listErr != nil {
		return "", fmt.Errorf("list the trash: %w", listErr)
	}
	for _, entry := range trash {
		if entry.Name == name {
			return entry.Id, nil
		}
	}
	return "", err
}

// errFlattened means that the data read from a snapshot of a clone may be wrong.
var errFlattened = errors.New("the volume was flattened while its snapshot was being read: start the operation again")

// parentLink is the dependency of an image on its parent, from before a reader opened the image.
type parentLink struct {
	imageID string
	parent  *rbd.ParentInfo // nil unless the image is a clone
}

func (p *pool) parentLinkOf(name string) (parentLink, error) {
	var link parentLink
	err := p.viewImage(name, func(i *rbd.Image) error {
		parent, err := i.GetParent()
		if cephCode(err) == codeNotFound {
			return nil
		}
		if err != nil {
			return err
		}
		link.parent = parent
		link.imageID, err = i.GetId()
		return err
	})
	return link, err
}

// confirmParent returns [errFlattened] if a link no longer exists.
func (p *pool) confirmParent(link parentLink) error {
	if link.parent == nil {
		return nil
	}
	linked, err := p.headerHas(link.imageID, "parent")

	// A flatten removes a deleted parent before it updates the header of the clone.
	if linked && int64(link.parent.Image.PoolID) == p.io.GetPoolID() {
		linked, err = p.headerHas(link.parent.Image.ImageID, cls.SnapshotKey(link.parent.Snap.ID))
	}
	if err != nil && cephCode(err) != codeNotFound {
		return err
	}
	if !linked {
		return errFlattened
	}
	return nil
}
