package rbd

import (
	"testing"
)

func TestOnlyASwitchByHandMakesAStray(t *testing.T) {
	open, closed := imageState{listed: true, expected: true, primary: true}, imageState{listed: true, expected: true}
	for name, c := range map[string]struct {
		home, other imageState
		want        bool
	}{
		"sound":                  {open, imageState{}, false},
		"demoted":                {closed, imageState{}, true},
		"switched":               {closed, imageState{primary: true}, true},
		"open twice":             {open, imageState{primary: true}, true},
		"old site not closed":    {open, imageState{listed: true, primary: true}, false},
		"left behind":            {imageState{}, imageState{listed: true, primary: true}, false},
		"taken away by a group":  {closed, open, false},
		"closed by the failover": {imageState{listed: true}, imageState{}, false},
	} {
		if got := wasSwitchedByHand(c.home, c.other); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
