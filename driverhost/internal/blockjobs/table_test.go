package blockjobs_test

import (
	"errors"
	"io/fs"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/blockjobs"
)

func TestRequestsOutsideAJobAreRefused(t *testing.T) {
	t.Parallel()
	var table blockjobs.Table[string]
	table.Open(driverhost.BlocksJob{Job: "w", Token: driverhost.Token{Epoch: 2}, Write: true}, 10, "")
	table.Open(driverhost.BlocksJob{Job: "r", Token: driverhost.Token{Epoch: 2}}, 10, "")
	for _, c := range []struct {
		job            string
		epoch          uint64
		offset, length int64
		want           error
	}{
		{"w", 2, 1, 9, nil},
		{"w", 2, 1, 10, fs.ErrInvalid},
		{"w", 2, -1, 1, fs.ErrInvalid},
		{"w", 2, 1, -1, fs.ErrInvalid},
		{"w", 2, 1, math.MaxInt64, fs.ErrInvalid},
		{"w", 1, 0, 1, driverhost.ErrFenced},
		{"w", 3, 0, 1, fs.ErrInvalid},
		{"r", 2, 0, 1, fs.ErrInvalid},
		{"other", 2, 0, 1, fs.ErrInvalid},
	} {
		req := driverhost.BlocksRequest{Job: c.job, Token: driverhost.Token{Epoch: c.epoch}, Offset: c.offset, Length: c.length}
		if _, err := table.Writable(req); !errors.Is(err, c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestOnlyAbandonedAndOutdatedJobsAreForgotten(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var table blockjobs.Table[string]
		use := func(job string, want error) {
			t.Helper()
			if _, err := table.Readable(driverhost.BlocksRequest{Job: job}); !errors.Is(err, want) {
				t.Errorf("job %s: got %v, want %v", job, err, want)
			}
		}
		table.Open(driverhost.BlocksJob{Job: "slow"}, 1, "")
		table.Open(driverhost.BlocksJob{Job: "moved"}, 1, "")
		for range 2 {
			time.Sleep(13 * time.Hour)
			table.Open(driverhost.BlocksJob{Job: "new"}, 1, "")
			table.ForgetBefore(driverhost.Token{})
			use("slow", nil)
		}
		use("moved", fs.ErrInvalid)
		table.ForgetBefore(driverhost.Token{Epoch: 1})
		use("slow", fs.ErrInvalid)
	})
}
