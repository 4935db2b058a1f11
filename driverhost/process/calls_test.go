package process_test

import (
	"slices"
	"sync"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process"
)

// Every single call is reported, also those that the driver wants to have again.
func TestCallsAreReported(t *testing.T) {
	t.Parallel()
	open, err := process.New(config(t.TempDir(), ""))
	if err != nil {
		t.Fatal(err)
	}
	var mu sync.Mutex
	var got []string
	req := request(leased(ample), nil, (&log{}).logger())
	req.OnCall = func(c driverhost.Call) {
		result := "ok"
		if _, again := driverhost.RetryDelay(c.Err); again {
			result = "again"
		} else if c.Err != nil {
			result = "error"
		}
		mu.Lock()
		defer mu.Unlock()
		if c.Method == "CreateVolume" {
			got = append(got, result)
		}
	}
	d, err := open(t.Context(), req)
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	if err := create(t.Context(), d, "again"); err != nil {
		t.Error(err)
	}
	if err := create(t.Context(), d, "failing"); err == nil {
		t.Error("a call that fails returned no error")
	}
	mu.Lock()
	defer mu.Unlock()
	if want := []string{"again", "again", "ok", "error"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
