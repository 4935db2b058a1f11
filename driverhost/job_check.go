package driverhost

import "context"

// CheckBackup restores a backup with its parents, so that its store checks every chunk. The bytes go
// nowhere, so it needs no room and passes no gate.
func (h *Host) CheckBackup(ctx context.Context, id string) error {
	store, b, err := h.backups.describe(h.state.Applied(), id)
	if err != nil {
		return err
	}
	return store.Restore(ctx, b, nowhere{}, Progress{Reached: func(int64, int64) {}})
}

// nowhere is a [Disk] of zeros that forgets what is written to it.
type nowhere struct{}

func (nowhere) Extents(context.Context, Extent) ([]Extent, error) { return nil, nil }
func (nowhere) Changed(context.Context, Extent) ([]Extent, error) { return nil, nil }
func (nowhere) Write(context.Context, []byte, int64) error        { return nil }
func (nowhere) Zero(context.Context, Extent) error                { return nil }

func (nowhere) Read(_ context.Context, into []byte, _ int64) error {
	clear(into)
	return nil
}
