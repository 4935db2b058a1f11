package process_test

import (
	"errors"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process"
)

// stall is the Stall of the driver in the role "watched".
const stall = time.Second

func TestOnlyACallThatStandsStillEndsItsProcess(t *testing.T) {
	t.Parallel()
	cfg := config(t.TempDir(), "")
	cfg.Command = []string{cfg.Command[0], "watched"}
	open, err := process.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	d, err := open(t.Context(), request(leased(ample), nil, (&log{}).logger()))
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()

	for _, volume := range []string{"short", "bulk", "checking", "progressing"} {
		if err := create(t.Context(), d, volume); err != nil {
			t.Fatalf("%s: %v", volume, err)
		}
	}
	if err := create(t.Context(), d, "hang"); !errors.Is(err, driverhost.ErrDriverLost) {
		t.Errorf("got %v, want a lost driver", err)
	}
}
