package ui

import (
	"fmt"
	"net/http"
	"time"

	"github.com/lockstep-storage/lockstep/api/internal/web"
)

const (
	// lifetime bounds one stream. The browser then opens another one, and so finds the
	// pages of a newer release.
	lifetime = 10 * time.Minute

	// pause is the least time between two looks at the state for one stream.
	pause = 200 * time.Millisecond

	// A page shows times that grow. While a failover runs or a policy counts down, each second counts.
	// The style sheet turns a page grey after three times tickCalm without a message.
	tickRunning = time.Second
	tickCalm    = 5 * time.Second
)

// follow answers with a stream of a page's content: at once, at each change, and at
// intervals. It ends with the server, and when the caller loses access.
func (h *Handlers) follow(x *web.Exchange, v view) error {
	if err := x.Hold(h.live); err != nil { //mutant:live-pages-without-bound
		return err
	}

	end := time.NewTimer(lifetime)
	defer end.Stop()
	for begun := false; ; begun = true {
		// Take the channel before reading the state, so that no change is missed.
		changed := h.Changed()
		if v.costly {
			changed = nil
		}

		text, tick, err := h.fragment(x, v)
		if err != nil && !begun {
			return err
		}
		if err != nil || send(x, text) != nil {
			return nil // the browser asks again, and gets the refusal
		}
		if x.Request.Method == http.MethodHead || !await(x, changed, tick, end.C) {
			return nil
		}
	}
}

// fragment returns the content of a page, and how long it may stay as it is.
func (h *Handlers) fragment(x *web.Exchange, v view) (text string, tick time.Duration, err error) {
	s, l, err := h.sheetOf(x, v)
	if err != nil {
		return "", 0, err
	}
	tick = tickCalm
	if len(l.running) > 0 || !l.led || l.slow || len(l.countdowns()) > 0 {
		tick = tickRunning
	}
	text, err = h.fill(x, v.name, "content", s)
	return text, tick, err
}

// await waits for a reason to look again. It returns false if the stream has to end.
func await(x *web.Exchange, changed <-chan struct{}, tick time.Duration, end <-chan time.Time) bool {
	ctx := x.Context()
	rest, next := time.NewTimer(pause), time.NewTimer(tick)
	defer rest.Stop()
	defer next.Stop()

	// Changes count only after the pause, which limits how often a stream reads the state.
	for ready := (<-chan struct{})(nil); ; {
		select {
		case <-rest.C:
			ready = changed
		case <-ready:
			return true
		case <-next.C:
			return true
		case <-end:
			return false
		case <-ctx.Done():
			return false
		case <-web.Draining(ctx):
			return false
		}
	}
}

// send writes one server-sent event. It fails if the browser has gone or reads too slowly.
func send(x *web.Exchange, line string) error {
	if x.Status == 0 {
		protect(x)
		x.BeginEvents()
		x.WriteHeader(http.StatusOK)
	}
	x.LimitWrite()
	if _, err := fmt.Fprintf(x, "data: %s\n\n", line); err != nil {
		return err
	}
	return http.NewResponseController(x.ResponseWriter).Flush()
}
