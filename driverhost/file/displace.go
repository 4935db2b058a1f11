package file

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"
)

// A site that was in use has its volumes in place. Each stays there until the source has that
// volume too, so a volume that a failover has left behind is never touched.

// displace makes the replica of a file that the target has in place. The file itself becomes the
// replica, unless it has data of its own. Now is the source's current stamp.
func (c *comparison) displace(ctx context.Context, now stamp) error {
	content, own, err := c.ownData(ctx, c.name)
	if err != nil {
		return err
	}
	if own {
		return c.replace(ctx)
	}
	if err := c.commit(ctx, func() error { return c.toReplica(content) }); err != nil {
		return err
	}
	c.present[c.name] = struct{}{}
	return c.update(ctx, now)
}

// replace copies the source anew, and sets the target's file aside when that is done. Until then,
// a forced failover finds the old file. On a full target it goes aside at once, because only
// there can an operator discard it.
func (c *comparison) replace(ctx context.Context) error {
	c.log.Warn("setting aside data that only the old site has", "site", c.dst.id, "name", c.name, "dir", c.dst.file(asideDir))
	err := c.create(ctx)
	if full(err) {
		err = errors.Join(err, c.commit(ctx, func() error { return c.dst.setAside(c.name) }))
	}
	return err
}

// toReplica moves a file from its place to the replicas. Its map and its delta are outdated, and
// must be gone first, also after a power loss. The target's sidecar may be missing or say that
// the file is not replicated. The caller holds the target's lock.
func (c *comparison) toReplica(content blockMap) error {
	m, err := c.src.readSidecar(c.name)
	if err == nil {
		err = c.dst.writeSidecar(m)
	}
	if err == nil {
		err = remove(c.dst.blockMap(c.name), c.dst.delta(c.name))
	}
	if err == nil {
		err = c.dst.syncDir(c.dst.file("maps"), c.dst.file("staging"))
	}
	if err == nil {
		err = rename(c.dst.place(c.name), c.dst.replica(c.name))
	}
	if err == nil {
		err = c.dst.syncDir(filepath.Dir(c.dst.place(c.name)), c.dst.file("replicas"))
	}
	if err != nil {
		return err
	}
	return c.dst.writeMap(c.name, content)
}

// replaceNoted deletes the replicas of files that live on at the source without them. A file that
// the target has in place may have data of its own, which no user has deleted.
func (p *pair) replaceNoted(ctx context.Context) error {
	return p.repeatNoted(ctx, replacedDir, "delete the replica of", func(name string) error {
		_, own, err := p.ownData(ctx, name)
		if own && err == nil {
			err = p.dst.setAside(name)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return p.dst.drop(name)
	})
}

// listPlaced returns the volumes and snapshots that a site has in place.
func (s *site) listPlaced() (map[string]struct{}, error) {
	placed := map[string]struct{}{}
	for _, dir := range []string{"volumes", "snapshots"} {
		names, err := listNames(s.file(dir), isName)
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			placed[name] = struct{}{}
		}
	}
	return placed, nil
}
