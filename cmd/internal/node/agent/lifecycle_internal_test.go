package agent

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
)

// The log says why a node stops.
func TestStopSaysWhy(t *testing.T) {
	t.Parallel()
	for want, fails := range map[string]error{"reason=terminated": nil, `part=api error="port is gone"`: errors.New("port is gone")} {
		var lines bytes.Buffer
		l := &lifecycle{logger: hclog.New(&hclog.LoggerOptions{Output: &lines}), abandon: make(chan struct{})}
		ctx, cancel := context.WithCancelCause(t.Context())
		if fails == nil {
			cancel(errors.New("terminated"))
		}
		l.add("api", func(ctx context.Context) error {
			if fails == nil {
				<-ctx.Done()
			}
			return fails
		})
		if err := l.run(ctx); !errors.Is(err, fails) || !strings.Contains(lines.String(), want) {
			t.Errorf("ended with %v, and logged %q; want %s", err, lines.String(), want)
		}
		cancel(nil)
	}
}
