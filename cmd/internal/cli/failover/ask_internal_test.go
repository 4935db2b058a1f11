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
)

// outage is a node that has no leader until a time. The first request expires if that takes too long.
type outage struct {
	begin   time.Time
	lasts   time.Duration
	refuses bool
	holds   bool   // it answers only for its status
	old     bool   // its log format lets no request expire
	first   string // key
}

func (o *outage) RoundTrip(r *http.Request) (*http.Response, error) {
	key := r.Header.Get("Idempotency-Key")
	o.first = cmp.Or(o.first, key)
	status, body := http.StatusAccepted, `{"id":"second","phase":"draining"}`
	switch {
	case o.refuses:
		return nil, syscall.ECONNREFUSED
	case r.URL.Path == "/v1/status":
		if o.holds && !o.old {
			body = `{"requests_expire_in":"91s"}`
		}
	case o.holds:
		<-r.Context().Done()
		return nil, context.Cause(r.Context())
	case o.old:
		status, body = http.StatusServiceUnavailable, `{"code":"no_leader"}`
	case time.Since(o.begin) < o.lasts:
		status, body = http.StatusServiceUnavailable, `{"code":"no_leader","detail":"It may begin until noon.","expires_in":"91s"}`
	case key == o.first:
		body = `{"id":"first","phase":"draining"}`
	case r.Method == http.MethodGet:
		body = `{"id":"first","phase":"aborted","expired":true}`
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
		"a minute":                  {node: outage{lasts: time.Minute}, id: "first"},
		"three minutes":             {node: outage{lasts: 3 * time.Minute}, id: "second"},
		"for ever":                  {node: outage{lasts: time.Hour}, caveat: true},
		"before format 4":           {node: outage{old: true}},
		"a timeout":                 {node: outage{holds: true}, caveat: true},
		"a timeout before format 4": {node: outage{holds: true, old: true}},
		"a wrong address":           {node: outage{refuses: true}},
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
			if got.ID != tc.id || strings.Contains(a.Caveat, "until") != tc.caveat || err != nil && strings.Contains(err.Error(), "until noon") {
				t.Errorf("%s: got %q, %v, %q", name, got.ID, err, a.Caveat)
			}
		})
	}
}

func TestARetryNamesAnExpiryIfItCanBeginTheFailover(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, err := client.New(nil, client.Options{HTTP: &http.Client{Transport: &outage{holds: true}}})
		if err != nil {
			t.Fatal(err)
		}
		for begun, want := range map[string]bool{"": true, "r": false} {
			a, retry := &term.App{}, steering{call: (*client.Client).RetryRun, resumes: true}
			_, err := retry.send(t.Context(), a, c, client.Run{ID: "r", Kind: client.KindFailover, Failover: begun})
			if err == nil || strings.Contains(a.Caveat, "until") != want {
				t.Errorf("with the failover %q: got %v, %q", begun, err, a.Caveat)
			}
		}
	})
}
