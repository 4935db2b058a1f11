package file

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestAReadThatEndsAtItsTimeoutDoesNotCountAsHanging(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newStorage()
		slowRead := func() (siteState, error) {
			time.Sleep(answerWithin)
			return siteState{}, nil
		}

		// The two timers fire in either order, so the read may succeed or time out.
		for round := range 200 {
			_, err := s.ask(slowRead)
			synctest.Wait()
			if s.isHanging() {
				t.Fatalf("round %d: the read has ended with %v, but still hangs", round, err)
			}
		}
	})
}
