package driverhost_test

import (
	"errors"
	"syscall"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost"
)

func TestAReturnLeavesCapacityForRunningServers(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		needed, free uint64
		fits         bool
	}{
		"leaves 5%":                   {needed: 5000, free: 10_000, fits: true},
		"leaves less":                 {needed: 5001, free: 10_000},
		"small, in a fuller pool":     {needed: 10, free: 1010, fits: true},
		"not small, in a fuller pool": {needed: 11, free: 1010},
		"nothing, in a full pool":     {fits: true},
	} {
		err := driverhost.ReturnDemand{Needed: tc.needed, Free: tc.free, Total: 100_000}.Check()
		if (err == nil) != tc.fits || (err != nil && !errors.Is(err, syscall.ENOSPC)) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
