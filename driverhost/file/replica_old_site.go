package file

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/lockstep-storage/lockstep/driverhost"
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
	examined

	mapped bool // the target has that map, from before the file was promoted
}

// displaceAll makes replicas of the files that the target has in place. Those with data of their own,
// or with a writer, stay there. It returns only errors that end the round.
func (p *pair) displaceAll(ctx context.Context, names []string) error {
	var batch []displaced
	blocks := 0
	for _, name := range names {
		if _, placed := p.placed[name]; !placed || p.torn[name] != nil || p.src.lacks(name) {
			continue
		}

		e, fit, err := p.fitsAsReplica(ctx, name)
		p.torn[name] = err
		if err == nil && fit {
			batch, blocks = append(batch, displaced{e, p.stillMapped(name, e.content)}), blocks+len(e.content.Sums)
		}

		if len(batch) == batchFiles || blocks >= batchBlocks {
			err, batch, blocks = p.displace(ctx, batch), nil, 0
		}
		if ends(ctx, err) {
			return errors.Join(err, ctx.Err())
		}
		driverhost.ReportProgress(ctx)
	}
	return p.displace(ctx, batch)
}

// fitsAsReplica reads a file that the target has in place, and reports whether it may become the
// replica, with the seal that it returns. The first change of that replica judges it again.
func (p *pair) fitsAsReplica(ctx context.Context, name string) (e examined, fit bool, err error) {
	path := p.dst.place(name)
	if p.dstSeen.tookOver(p.srcSeen, name) { //mutant:stray-replicated-over
		return e, false, fmt.Errorf("it was opened by hand at site %s, and must be settled", p.dst.id)
	}
	if _, both := p.present[name]; both {
		err = p.commit(ctx, func() error { return p.keepOwn(ctx, name, p.dst.replica(name)) })
	}
	if p.open[name] = hasWriter(path); err != nil || p.open[name] { //mutant:open-file-becomes-a-replica
		return e, false, err
	}

	e.name = name
	if err := e.examine(ctx, path, p.blockSize); err != nil || len(e.content.Sums) == 0 {
		return e, true, err
	}
	digest := e.content.digest()
	e.seal = p.dst.readSeal(name)

	// Try the seals first, which saves reading the source.
	if p.ancestor(e, p.originOf(name)) {
		if !e.seal.describes(digest) {
			e.seal = seal{History: []contentVersion{{Digest: digest}}}
		}
		return e, true, nil
	}

	o, err := p.readOrigin(ctx, name)
	fit = p.ancestor(e, o) //mutant:own-data-overwritten
	e.seal = seal{Line: o.line, History: []contentVersion{{Digest: digest}}}
	return e, fit, err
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

// replacePlaced copies the source anew, because the target's file in place cannot become the replica.
func (c *comparison) replacePlaced(ctx context.Context) error {
	path := c.dst.place(c.name)
	if !c.open[c.name] {
		return c.replace(ctx, path)
	}
	if err := c.old.examine(ctx, path, c.blockSize); err != nil {
		return err
	}
	return c.create(ctx, func() error {
		if c.ancestor(c.old, c.origin) {
			return c.dst.hold(c.old)
		}
		return c.dst.setAside(c.name)
	})
}

// replace copies the source anew, and sets the target's file aside when that is done. Until then,
// a forced failover finds the old file. On a full target it goes aside at once, because only
// there can an operator discard it.
func (c *comparison) replace(ctx context.Context, path string) error {
	c.log.Warn("setting aside data that only this site has", "site", c.dst.id, "name", c.name, "dir", c.dst.file(asideDir))
	moved := false // from then on, the path may lead to the new replica
	aside := func() error {
		err := c.dst.moveAside(c.name, path)
		moved = err == nil
		return err
	}
	err := c.create(ctx, aside)
	if full(err) && !moved {
		err = errors.Join(err, c.commit(ctx, aside))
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
		p.present[f.name] = struct{}{}
		if len(f.content.Sums) == 0 { // that is quicker to find out again
			return dirs.remove(p.dst.file(sealsDir, f.name))
		}
		return p.describeDisplaced(f)
	})
	return nil
}

// describeDisplaced gives a new replica its seal and its map.
func (p *pair) describeDisplaced(f displaced) error {
	now, _, err := look(p.dst.replica(f.name))
	if err != nil {
		return err
	}
	f.seal.Replica, f.seal.Source = f.state, fileState{}
	f.seal.Replica.Changed = now.Changed // by the rename; a write since the reading shows in the other time
	if err := p.dst.writeSeal(f.name, f.seal); err != nil || f.mapped {
		return err
	}
	return p.dst.writeMap(f.name, f.content)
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

// listPlaced returns the volumes and snapshots that a site has in place.
func (s *site) listPlaced() (map[string]struct{}, error) {
	return listSet(s.file("volumes"), s.file("snapshots"))
}
