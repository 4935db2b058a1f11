//go:build ceph

package rbd

import (
	"context"
	"slices"
	"time"

	"github.com/ceph/go-ceph/rados"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
)

// Sizing one journal takes two requests. The interval grows with the pool, so that any pool gets
// at most 40 such requests a second after the first round.
const (
	sizeEvery        = 10 * time.Second
	sizeTimePerImage = 50 * time.Millisecond
	sizesWithin      = time.Second // for one update
)

// journalSizes keeps track of the journals of a site's primary images. The zero value has read none.
type journalSizes struct {
	byImage  map[string]*journalSize // by image id
	complete bool                    // each journal has been read; until then, the sum would seem to grow
}

type journalSize struct {
	bytes uint64
	read  time.Time
}

// update reads the sizes that have waited longest, until the time is up.
func (j *journalSizes) update(ctx context.Context, p *pool, images map[string]mirroredImage) {
	sizes := map[string]*journalSize{}
	names := map[string]string{} // by image id
	for _, image := range images {
		if !image.primary || !image.Journal {
			continue
		}
		names[image.ID] = image.name
		sizes[image.ID] = j.byImage[image.ID]
		if sizes[image.ID] == nil {
			sizes[image.ID] = &journalSize{}
		}
	}
	j.byImage = sizes

	every := max(sizeEvery, time.Duration(len(sizes))*sizeTimePerImage)
	var due []string
	for id, size := range sizes {
		if time.Since(size.read) >= every {
			due = append(due, id)
		}
	}
	slices.SortFunc(due, func(a, b string) int { return sizes[a].read.Compare(sizes[b].read) })

	ctx, cancel := context.WithTimeout(ctx, sizesWithin)
	defer cancel()
	wasRead := inParallel(due, func(id string) bool {
		if ctx.Err() != nil {
			return false
		}
		sizes[id].read = time.Now()
		bytes, err := unlessUnreadable(ctx, p, names[id], func(context.Context) (uint64, error) { return p.journalBytes(id) })
		if err == nil { // otherwise the last size holds
			sizes[id].bytes = bytes
		}
		return true
	})
	j.complete = len(sizes) > 0 && (j.complete || !slices.Contains(wasRead, false))
}

// total returns the size of all journals, or nil without journals or before the first round has ended.
func (j *journalSizes) total() *uint64 {
	if !j.complete {
		return nil
	}
	var bytes uint64
	for _, size := range j.byImage {
		bytes += size.bytes
	}
	return &bytes
}

// journalBytes estimates the size of an image's journal.
func (p *pool) journalBytes(imageID string) (bytes uint64, err error) {
	err = p.withJournalObjects(imageID, func(io *rados.IOContext, layout cls.JournalLayout) error {
		newest, err := io.Stat(layout.NewestObject(p.io.GetPoolID(), imageID))
		if err != nil && cephCode(err) != codeNotFound {
			return err
		}
		bytes = layout.Bytes(newest.Size)
		return nil
	})
	return bytes, err
}

// journalStats returns one entry for the journals of a site. It returns none if the site has no
// journals, or a figure is not known.
func (s *site) journalStats(p *pool, space siteSpace) []driverhost.JournalStats {
	bytes := s.monitor.journalBytes.Load()
	if bytes == nil {
		return nil
	}
	free, err := p.freeBytes(space.journals)
	if err != nil {
		return nil
	}
	return []driverhost.JournalStats{{BackendID: s.id, Bytes: *bytes, FreeBytes: free}}
}
