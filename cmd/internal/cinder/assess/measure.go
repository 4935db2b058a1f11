package assess

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/cinderconf"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// measure finds out what it can about the storage of a backend. It never opens a Cinder driver,
// because a driver may write to its storage when it starts.
//
// All measurements are dated to the start, so that no recovery point is newer than the true one.
func (a *assessment) measure(ctx context.Context, b *backend) {
	b.evidence = preflight.Evidence{Now: time.Now(), Live: map[string]bool{b.member: true}}
	b.unchecked = "only the cutover can check the storage of this driver"

	var err error
	switch {
	case !b.configured:
		err = fmt.Errorf("the configuration does not enable the backend [%s]: "+
			"pass cinder.conf too, or run the assessment on a host that serves it", b.section)
		b.unchecked = err.Error()
	case a.Probes[b.section] != nil:
		a.Progress("Probing " + b.Cinder)
		err = a.runProbe(ctx, b)
	case cinderconf.IsCeph(b.driver):
		err = a.readCeph(ctx, b)
		if err != nil {
			b.unchecked = err.Error()
		}
	default:
		err = errors.New("the driver reports no lag: pass a replication probe with --probe " + b.section + "=PROGRAM")
	}
	if err != nil {
		for _, target := range b.targets() {
			b.unmeasured[target] = err.Error()
		}
	}
}

func (a *assessment) runProbe(ctx context.Context, b *backend) error {
	sites, err := a.Probes[b.section](ctx, b.Site, b.targets())
	if err != nil {
		return fmt.Errorf("the replication probe failed: %w", err)
	}
	for _, target := range b.targets() {
		site := sites[target]
		if !site.Reachable { // perhaps only from this machine
			b.unmeasured[target] = "the replication probe cannot reach the site"
			continue
		}
		b.evidence.Measured = append(b.evidence.Measured, preflight.Measurement{
			BackendID: target, At: b.evidence.Now, Reachable: true, Healthy: site.Replicating,
			Lag: roundLag(site.Lag.Seconds()), Error: site.Message,
		})
	}
	return nil
}

// roundLag rounds a measurement up to whole seconds, so that all parts of a report show the same number.
// A negative lag is unknown, and stays so.
func roundLag(seconds float64) time.Duration {
	if seconds < 0 {
		return -1
	}
	return time.Duration(math.Ceil(seconds)) * time.Second
}
