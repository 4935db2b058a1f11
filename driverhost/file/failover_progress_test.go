package file_test

import (
	"sync/atomic"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// One large volume may take longer than failover.promote, so progress per volume is not enough.
func TestPlannedFailoverReportsProgressForEachBlock(t *testing.T) {
	t.Parallel()
	const blocks = 20
	b := newBackend(t, secondary)
	d := b.open("node1", primary)
	v := replicated("v1")
	create(t, d, epoch(1), v)
	must(t, d.Close()) // stops replication, so that the failover copies all blocks
	for i := range int64(blocks) {
		write(t, b.volume(primary, "v1"), i*b.cfg.BlockSize, pattern(1))
	}
	var reports atomic.Int64
	ctx := driverhost.WithProgress(t.Context(), func() { reports.Add(1) })
	res, err := planned(ctx, d, epoch(2), primary, secondary, v)
	noneFailed(t, res, err)
	if reports.Load() < blocks {
		t.Errorf("%d progress reports for %d blocks", reports.Load(), blocks)
	}
}
