package file

import (
	"context"
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
)

// HoldFile is the name of a file in a site's directory. While it exists, every promotion of
// that site waits after its first step, which the journal shows as [PhaseStart]. Tests and
// rehearsals create the file to break something in the middle of a failover. The driver
// neither creates nor removes it.
const HoldFile = "hold-promotions"

// pause waits for [Config.PromoteDelay], and then for as long as the target has a
// [HoldFile]. It returns an error if ctx ends first.
func (d *Driver) pause(ctx context.Context, target, failover string) error {
	if err := sleep.For(ctx, d.cfg.PromoteDelay); err != nil {
		return err
	}
	path := d.sites[target].file(HoldFile)
	held := func() bool {
		_, err := lstat(path)
		return err == nil // the next step handles a target that cannot be read
	}
	if held() {
		d.log.Warn("promotion waiting until a file is removed", "failover", failover, "file", path)
	}
	const lookEvery = 10 * time.Millisecond
	for held() {
		if err := sleep.For(ctx, lookEvery); err != nil {
			return fmt.Errorf("waiting for the removal of %s: %w", path, err)
		}
	}
	return nil
}
