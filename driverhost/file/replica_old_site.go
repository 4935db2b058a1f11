package file

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
)

// A site that was in use has its volumes in place. Each stays there until the source has that
// volume too, so a volume that a failover has left behind is never touched.

// Files become replicas in batches, which share their syncs. A batch is full with so many files, or
// with the sums of so many blocks.
const (
	batchFiles  = 512
	batchBlocks = 1 << 14
)

// displaced is a file in place at the target, which has no data of its own.
type displaced struct {
	name    string
	content blockMap
	mapped  bool // the target has that map, from before the file was promoted
}

// displaceAll makes replicas of the files that the target has in place. Those with data of their own
// stay there. It returns only errors that end the round.
func (p *pair) displaceAll(ctx context.Context, names []string) error {
	var batch []displaced
	blocks := 0
	for _, name := range names {
		if _, placed := p.placed[name]; !placed || p.torn[name] != nil || p.src.lacks(name) {
			continue
		}
		content, own, err := p.ownData(ctx, name)
		if p.torn[name] = err; err == nil && !own {
			batch, blocks = append(batch, displaced{name, content, p.stillMapped(name, content)}), blocks+len(content.Sums)
		}
		if len(batch) == batchFiles || blocks >= batchBlocks {
			err, batch, blocks = p.displace(ctx, batch), nil, 0
		}
		if ends(ctx, err) {
			return errors.Join(err, ctx.Err())
		}
	}
	return p.displace(ctx, batch)
}

// stillMapped reports whether the map of a file in place describes its content, as a replica of this
// source. To replace that map would take longer than all other work on a small file.
func (p *pair) stillMapped(name string, content blockMap) bool {
	m, err := p.dst.readMap(name)
	return err == nil && m.Size == content.Size && m.sameData(content) && p.ofSource(m.Source) //mutant:outdated-map-kept
}

// displace commits one batch. It returns only errors that end the round.
func (p *pair) displace(ctx context.Context, batch []displaced) error {
	if len(batch) == 0 {
		return nil
	}
	err := p.commit(ctx, func() error {
		return withOpenDirs(func(dirs openDirs) error { return p.toReplicas(dirs, batch) })
	})
	for _, f := range batch {
		p.torn[f.name] = cmp.Or(p.torn[f.name], err)
	}
	if ends(ctx, err) {
		return errors.Join(err, ctx.Err())
	}
	return nil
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

// toReplicas moves files from their places to the replicas. Their deltas and outdated maps
// must be gone first, also after a power loss. The caller holds the target's lock.
func (p *pair) toReplicas(dirs openDirs, batch []displaced) error {
	each := func(step func(displaced) error) {
		for _, f := range batch {
			if p.torn[f.name] == nil {
				p.torn[f.name] = step(f)
			}
		}
	}
	each(func(f displaced) error { return p.forgetReplica(dirs, f) })
	if err := p.dst.syncDir(p.dst.file("maps"), p.dst.file("staging")); err != nil {
		return err
	}
	each(func(f displaced) error { return dirs.rename(p.dst.place(f.name), p.dst.replica(f.name)) })
	if err := p.dst.syncDir(p.dst.file("volumes"), p.dst.file("snapshots"), p.dst.file("replicas")); err != nil {
		return err
	}
	each(func(f displaced) error {
		delete(p.placed, f.name)
		if p.present[f.name] = struct{}{}; f.mapped || len(f.content.Sums) == 0 { // see base
			return nil
		}
		return p.dst.writeMap(f.name, f.content)
	})
	return nil
}

// forgetReplica removes what the target knows of an earlier replica of a file. The target's sidecar
// may be missing, or say that the file is not replicated.
func (p *pair) forgetReplica(dirs openDirs, f displaced) error {
	m, err := p.src.readSidecar(f.name)
	if err == nil {
		err = p.dst.writeSidecar(m)
	}
	if err != nil {
		return err
	}
	delete(p.seen, f.name)
	if f.mapped {
		return dirs.remove(p.dst.delta(f.name))
	}
	return dirs.remove(p.dst.blockMap(f.name), p.dst.delta(f.name))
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
	return listSet(s.file("volumes"), s.file("snapshots"))
}
