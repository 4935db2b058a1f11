//go:build ceph

package rbd

import (
	"fmt"

	"github.com/ceph/go-ceph/rados"

	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
)

// journalTail is how many bytes at the end of a journal's object contain its last entry. By default, librbd splits
// writes into entries of 16 KiB, and an OSD pads an object by less than 64 KiB.
const journalTail = 96 << 10

// withJournalObjects calls do with the layout of an image's journal, and the pool that has its entries.
func (p *pool) withJournalObjects(imageID string, do func(*rados.IOContext, cls.JournalLayout) error) error {
	header, err := p.omapValues(cls.JournalHeader(imageID), cls.JournalLayoutKeys())
	if err != nil {
		return err
	}
	layout, err := cls.DecodeJournalLayout(header)
	if err != nil {
		return err
	}
	if layout.PoolID < 0 || layout.PoolID == p.io.GetPoolID() {
		return do(p.io, layout)
	}

	name, err := p.conn.GetPoolByID(layout.PoolID)
	if err != nil {
		return err
	}
	io, err := p.conn.OpenIOContext(name)
	if err != nil {
		return err
	}
	defer io.Destroy()
	return do(io, layout)
}

// readEnd returns up to limit bytes from the end of an object, or none if it does not exist.
func readEnd(io *rados.IOContext, object string, limit uint64) ([]byte, error) {
	var data []byte
	stat, err := io.Stat(object)
	if err == nil && stat.Size > 0 {
		data = make([]byte, min(stat.Size, limit))
		_, err = io.Read(object, data, stat.Size-uint64(len(data)))
	}
	if cephCode(err) == codeNotFound {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", object, err)
	}
	return data, nil
}

// journalEndsAt reports true only if an image's journal has no entry after a position.
func (p *pool) journalEndsAt(imageID string, position cls.Position) (ends bool, err error) {
	err = p.withJournalObjects(imageID, func(io *rados.IOContext, layout cls.JournalLayout) error {
		for _, object := range layout.NewestObjects(p.io.GetPoolID(), imageID) {
			tail, err := readEnd(io, object, journalTail)
			if err != nil {
				return err
			}
			if len(tail) == 0 {
				continue
			}
			entries, reachEnd := cls.JournalEntries(tail)
			if !reachEnd || position.Before(entries[len(entries)-1].Position) {
				return nil
			}
		}
		ends = true
		return nil
	})
	return ends, err
}
