package failover

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// outage is a node that has no leader until a time. The first request expires if that takes too long.
type outage struct {
	begin   time.Time
	lasts   time.Duration
	refuses bool
	says    string // of the expiry
	first   string // key
}

func (o *outage) RoundTrip(r *http.Request) (*http.Response, error) {
	key := r.Header.Get("Idempotency-Key")
	o.first = cmp.Or(o.first, key)
	status, body := http.StatusAccepted, `{"id":"second","phase":"draining"}`
	switch {
	case o.refuses:
		return nil, syscall.ECONNREFUSED
	case time.Since(o.begin) < o.lasts:
		status, body = http.StatusServiceUnavailable, `{"code":"no_leader","detail":"No leader. The failover or run may still begin `+cmp.Or(o.says, "until noon")+`."}`
	case key == o.first:
		body = `{"id":"first","phase":"draining"}`
	case r.Method == http.MethodGet:
		body = `{"id":"first","phase":"aborted","error":"` + explain.Refusal(&fsm.Refusal{Reason: fsm.RequestExpired, Args: []string{"90"}}) + `"}`
	}
	return &http.Response{StatusCode: status, Body: io.NopCloser(strings.NewReader(body))}, nil
}

func TestARequestOutlastsAnOutageOrSaysWhenItExpires(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		node   outage
		id     string
		caveat bool
	}{
		"a minute":        {node: outage{lasts: time.Minute}, id: "first"},
		"three minutes":   {node: outage{lasts: 3 * time.Minute}, id: "second"},
		"for ever":        {node: outage{lasts: time.Hour}, caveat: true},
		"before format 4": {node: outage{lasts: time.Hour, says: "whenever a majority returns"}},
		"a wrong address": {node: outage{refuses: true}},
	} {
		synctest.Test(t, func(t *testing.T) {
			tc.node.begin = time.Now()
			c, err := client.New(nil, client.Options{HTTP: &http.Client{Transport: &tc.node}, Patience: term.WaitTimeout})
			if err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), term.WaitTimeout)
			defer cancel()
			a := &term.App{Err: term.NewScreen(io.Discard)}
			got, err := new(failoverFlags).send(ctx, a, c, "c")
			if got.ID != tc.id || (a.Caveat != "") != tc.caveat || err != nil && strings.Contains(err.Error(), "until noon") {
				t.Errorf("%s: got %q, %v, %q", name, got.ID, err, a.Caveat)
			}
		})
	}
}
