package devcluster

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/lockstep-storage/lockstep/driverhost/file"
)

// Hold keeps the promotions of one site of the file driver from ending. Its owner can act in
// the middle of a failover, however slow the machine is.
type Hold struct {
	site   string // directory
	before int    // number of journal lines that may belong to promotions that are not held
}

// HoldPromotions holds every promotion of the site in a directory that begins from now on,
// until [Hold.Release].
func HoldPromotions(site string) (*Hold, error) {
	h := &Hold{site: site}
	if err := os.WriteFile(h.File(), nil, 0o600); err != nil {
		return nil, fmt.Errorf("hold promotions: %w", err)
	}
	entries, err := h.journal()
	if err != nil {
		return nil, errors.Join(err, h.Release())
	}
	h.before = len(entries)
	return h, nil
}

// File returns the path of the file that holds the promotions. A program in another language
// releases them by removing it.
func (h *Hold) File() string { return filepath.Join(h.site, file.HoldFile) }

// Reached waits until a promotion is held, and returns the journal line of the newest one.
func (h *Hold) Reached(ctx context.Context) (start file.JournalEntry, err error) {
	err = Await(ctx, "a promotion is held at "+h.site, func() error {
		entries, err := h.journal()
		if err != nil {
			return err
		}
		for i := len(entries) - 1; i >= h.before; i-- {
			if e := entries[i]; e.Call == file.CallPromote && e.Phase == file.PhaseStart && e.Outcome == file.OutcomeOK {
				start = e
				return nil
			}
		}
		return fmt.Errorf("no promotion has begun in the last %d lines of the journal", len(entries)-h.before)
	})
	return start, err
}

// Release lets the promotions continue. A second call has no effect.
func (h *Hold) Release() error {
	if err := os.Remove(h.File()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("release promotions: %w", err)
	}
	return nil
}

func (h *Hold) journal() ([]file.JournalEntry, error) {
	entries, err := file.ReadJournal(filepath.Join(h.site, "journal"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return entries, err
}
