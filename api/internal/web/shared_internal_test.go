package web

import (
	"slices"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

func TestOneRequestRenewsASharedAnswerWhileOthersReuseIt(t *testing.T) {
	t.Parallel()
	x, a := &Exchange{State: fsm.NewState()}, &encodedAnswer{}
	var reused []bool
	for _, age := range []time.Duration{0, sharedFor / 2, sharedFor / 2, sharedFor - 1, sharedFor} {
		reused = append(reused, a.serves(x, a.made.Add(age)))
	}
	if want := []bool{true, false, true, true, false}; !slices.Equal(reused, want) {
		t.Errorf("reused: %v, want %v", reused, want)
	}
}
