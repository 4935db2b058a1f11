package webhook_test

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/webhook"
	"github.com/lockstep-storage/lockstep/fsm"
)

// deployment is a replicated state that outlives its leaders.
type deployment struct {
	*testing.T
	cfg config.Config

	mu      sync.Mutex
	state   *fsm.State
	index   uint64
	term    int // of the latest leader
	entries int // number of positions in the log
}

func newDeployment(t *testing.T, hooks map[string]config.Webhook) *deployment {
	t.Helper()
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte(key+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, hook := range hooks {
		if hook.Exec == "" {
			hook.SecretFile, hook.URL = secret, cmp.Or(hook.URL, "https://"+name+"/token")
		}
		hooks[name] = hook
	}
	d := &deployment{T: t, state: fsm.NewState(), cfg: config.Config{Deployment: "east", Webhooks: hooks}}
	d.do(fsm.FinalizeFormat{Format: fsm.Format}, fsm.RegisterService{Host: "n1@aa", Node: "n1", Cluster: "c@aa", Targets: []string{"b"}})
	return d
}

const key = "correct horse battery staple"

func (d *deployment) do(cmds ...fsm.Command) {
	d.Helper()
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, cmd := range cmds {
		d.index++
		if err := d.state.Apply(fsm.Meta{Index: d.index, Term: 1, At: fsm.TimeOf(time.Now())}, cmd); err != nil {
			d.Error(err)
		}
	}
}

// happens adds a number of events.
func (d *deployment) happens(n int) {
	for range n {
		cl, _ := d.state.Cluster("c@aa")
		d.do(fsm.ReportTarget{Host: "n1@aa", BackendID: "b", Ready: !cl.Ready("b")})
	}
}

// leader is a node that leads until the next one does.
type leader struct {
	*deployment

	term  int
	logs  bytes.Buffer
	hooks *webhook.Webhooks
	end   func()
}

// elect starts another leader, whose webhooks send through a transport, or with nil through
// the network. The one before stops leading, but need not have ended.
func (d *deployment) elect(through transport) *leader {
	d.Helper()
	d.mu.Lock()
	d.term++
	l := &leader{deployment: d, term: d.term}
	d.mu.Unlock()
	hooks := webhook.New(d.cfg, l, hclog.New(&hclog.LoggerOptions{Output: &l.logs}))
	if through != nil {
		hooks.Through(through)
	}
	l.hooks = hooks
	ctx, cancel := context.WithCancel(d.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		hooks.Run(ctx)
	}()
	l.end = func() { cancel(); <-ended }
	return l
}

// resign ends the term of the leader.
func (d *deployment) resign() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.term++
}

func (l *leader) View(fn func(*fsm.State)) <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	fn(l.state)
	return nil
}

func (l *leader) Leads() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.term == l.deployment.term
}

func (l *leader) Propose(_ context.Context, _ string, cmd fsm.Command) (uint64, error) {
	leads := l.Leads()
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.state.MayPropose(fsm.Proposer{Node: "n", Leads: leads}, cmd); err != nil {
		return 0, err
	}
	l.entries++
	l.index++
	return l.index, l.state.Apply(fsm.Meta{Index: l.index, Term: 1, At: fsm.TimeOf(time.Now())}, cmd)
}

// value returns a metric of a webhook.
func (l *leader) value(metric, hook string) float64 {
	l.Helper()
	registry := prometheus.NewRegistry()
	registry.MustRegister(l.hooks.Metrics()...)
	families, err := registry.Gather()
	if err != nil {
		l.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if f.GetName() == "lockstep_webhook_"+metric && m.GetLabel()[0].GetValue() == hook {
				return m.GetCounter().GetValue() + m.GetGauge().GetValue()
			}
		}
	}
	l.Fatalf("no metric %s of %s", metric, hook)
	return 0
}

// transport answers requests in place of a network.
type transport func(*http.Request) (*http.Response, error)

func (t transport) RoundTrip(r *http.Request) (*http.Response, error) { return t(r) }

// inbox is a receiver that keeps the numbers of the events that it accepts.
type inbox struct {
	mu     sync.Mutex
	got    []uint64
	tries  []time.Duration                                     // since the first one
	answer func(try int, event uint64) (*http.Response, error) // nil: accept
	first  time.Time
}

func (i *inbox) RoundTrip(r *http.Request) (*http.Response, error) {
	var message struct {
		Payload struct{ Number uint64 }
	}
	if err := json.NewDecoder(r.Body).Decode(&message); err != nil {
		return nil, err
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.first.IsZero() {
		i.first = time.Now()
	}
	i.tries = append(i.tries, time.Since(i.first))
	if i.answer != nil {
		if resp, err := i.answer(len(i.tries), message.Payload.Number); resp != nil || err != nil {
			return resp, err
		}
	}
	i.got = append(i.got, message.Payload.Number)
	return answer(http.StatusNoContent, ""), nil
}

func answer(status int, after string) *http.Response {
	return &http.Response{StatusCode: status, Status: http.StatusText(status), Header: http.Header{"Retry-After": {after}}, Body: io.NopCloser(strings.NewReader(""))}
}

func (i *inbox) has() []uint64 {
	i.mu.Lock()
	defer i.mu.Unlock()
	return append([]uint64{}, i.got...)
}
