package process_test

import (
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/driverhost/process"
)

// A change of the log level reaches a running driver with the next renewal.
func TestDriverFollowsTheLogLevel(t *testing.T) {
	t.Parallel()
	open, err := process.New(config(t.TempDir(), ""))
	if err != nil {
		t.Fatal(err)
	}
	l, lines := leased(ample), &log{}
	logger := hclog.New(&hclog.LoggerOptions{Name: "agent", Level: hclog.Info, Output: lines})
	d, err := open(t.Context(), request(l, nil, logger))
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	says := func(id string) bool { return strings.Contains(lines.String(), "creating volume: id="+id) }
	if err := create(t.Context(), d, "quiet"); err != nil {
		t.Error(err)
	}
	logger.SetLevel(hclog.Debug)
	l.renew(ample)
	eventually(t, "the driver's log at level debug", func() bool {
		return create(t.Context(), d, "loud") == nil && says("loud")
	})
	if says("quiet") {
		t.Error("the driver logged at level debug before the change")
	}
	logger.SetLevel(hclog.Warn)
	l.renew(ample)
	before := 0
	eventually(t, "silence", func() bool {
		was := before
		before = strings.Count(lines.String(), "creating volume")
		return create(t.Context(), d, "silent") == nil && was == before
	})
}
