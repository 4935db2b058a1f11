package rbd

import (
	"testing"
)

func TestOnlyASwitchByHandMakesAStray(t *testing.T) {
	open := imageState{listed: true, expected: true, primary: true}
	closed := imageState{listed: true, expected: true}
	for name, c := range map[string]struct {
		home, other imageState
		wantStray   bool
	}{
		"sound":                  {home: open},
		"demoted":                {home: closed, wantStray: true},
		"switched":               {home: closed, other: imageState{primary: true}, wantStray: true},
		"open twice":             {home: open, other: imageState{primary: true}, wantStray: true},
		"old site not closed":    {home: open, other: imageState{listed: true, primary: true}},
		"left behind":            {other: imageState{listed: true, primary: true}},
		"taken away by a group":  {home: closed, other: open},
		"closed by the failover": {home: imageState{listed: true}},
	} {
		if got := wasSwitchedByHand(c.home, c.other); got != c.wantStray {
			t.Errorf("%s: got %v, want %v", name, got, c.wantStray)
		}
	}
}
