package rbd

import (
	"testing"
)

func TestOnlyASwitchByHandMakesAStray(t *testing.T) {
	open, closed := standing{listed: true, due: true, primary: true}, standing{listed: true, due: true}
	for name, c := range map[string]struct {
		home, other standing
		want        bool
	}{
		"sound":                  {open, standing{}, false},
		"demoted":                {closed, standing{}, true},
		"switched":               {closed, standing{primary: true}, true},
		"open twice":             {open, standing{primary: true}, true},
		"old site not closed":    {open, standing{listed: true, primary: true}, false},
		"left behind":            {standing{}, standing{listed: true, primary: true}, false},
		"taken away by a group":  {closed, open, false},
		"closed by the failover": {standing{listed: true}, standing{}, false},
	} {
		if got := strayed(c.home, c.other); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
