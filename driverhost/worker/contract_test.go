package worker_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// The SDK imports no fsm, so both packages define these texts.
func TestTheSDKAndTheStateMachineAgreeOnTheirConstants(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ sdk, state string }{
		{driverhost.KeptPrefix, fsm.KeptPrefix},
		{driverhost.OfferConsistentReplication, fsm.ConsistentReplication},
	} {
		if c.sdk != c.state {
			t.Errorf("the SDK has %q, and the state machine %q", c.sdk, c.state)
		}
	}
}
