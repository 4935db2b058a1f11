package sim

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"
)

func TestDrainOutlastsTheSecondCopyOfALateMessage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		n := newNetwork(1, nil, func() time.Duration { return time.Since(began) })
		n.setWeather(func(*rand.Rand) (time.Duration, bool, bool) { return time.Minute, false, true })
		handled := n.fate("a", "b").again + answerTimeout
		n.drain()
		if got := n.now(); got < handled {
			t.Errorf("drained after %v, and the message may have an effect until %v", got, handled)
		}
	})
}
