package openstack_test

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/cmd/internal/openstack"
	"github.com/lockstep-storage/lockstep/fsm"
)

const accepted = `{"events": [{"code": 200}]}`

// log owes events.
type log struct {
	owed    []fsm.ServerEvent
	follows bool
}

func owing(servers ...string) *log {
	l := &log{}
	for i, server := range servers {
		l.owed = append(l.owed, fsm.ServerEvent{Number: uint64(i), Name: "volume-extended", Server: server, VolumeID: "v", At: fsm.TimeOf(time.Now())})
	}
	return l
}

func (l *log) Leads() bool { return !l.follows }

func (l *log) ServerEvents(limit int) []fsm.ServerEvent { return l.owed[:min(limit, len(l.owed))] }

func (l *log) Propose(_ context.Context, _ string, cmd fsm.Command) (uint64, error) {
	strike, _ := cmd.(fsm.StrikeServerEvents)
	l.owed = slices.DeleteFunc(l.owed, func(e fsm.ServerEvent) bool { return slices.Contains(strike.Numbers, e.Number) })
	return 1, nil
}

// send runs a new sender for a minute, and returns how many events are still owed.
func (l *log) send(t *testing.T, nova *openstack.Nova) int {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := openstack.NewSender(nova, l, hclog.NewNullLogger()).Run(ctx); err != nil {
		t.Fatal(err)
	}
	return len(l.owed)
}

func TestAnEventIsOwedUntilNovaTakesOrRejectsIt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for _, tc := range []struct {
			status int
			answer string
			owed   int
		}{
			{200, accepted, 0},
			{207, `{"events": [{"code": 404}]}`, 0},
			{400, `{"badRequest": {}}`, 0},
			{200, "{}", 1},
			{403, `{"forbidden": {}}`, 1},
			{404, "a proxy", 1},
			{503, "", 1},
			{0, "", 1},
		} {
			if got := owing("s").send(t, openstack.NewNova(always(tc.status, tc.answer), somewhere)); got != tc.owed {
				t.Errorf("%d %s: %d are owed, want %d", tc.status, tc.answer, got, tc.owed)
			}
		}
	})
}

func TestAFailingEventHoldsUpNoOtherAndExpires(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var got []string
		nova := openstack.NewNova(cloudOf(answers(func(r *http.Request, body string) (int, string) {
			if strings.Contains(body, "broken") {
				return http.StatusInternalServerError, ""
			}
			got = append(got, r.Header.Get("OpenStack-API-Version"), body)
			return http.StatusOK, accepted
		})), somewhere)
		l := owing("broken", "s")
		l.owed[1].Name, l.owed[1].Failed = "volume-reimaged", true
		want := []string{"compute 2.93", `{"events":[{"name":"volume-reimaged","server_uuid":"s","status":"failed","tag":"v"}]}`}
		if owed := l.send(t, nova); owed != 1 || !slices.Equal(got, want) {
			t.Errorf("%d are owed; got %q, want %q", owed, got, want)
		}
		time.Sleep(24 * time.Hour)
		if l.send(t, nova) != 0 {
			t.Error("the event is still owed after a day")
		}
	})
}

func TestWithoutNovaTheLeaderStrikesEventsOff(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := owing("s")
		if l.follows = true; l.send(t, nil) != 1 {
			t.Error("a follower has struck the event off")
		}
		if l.follows = false; l.send(t, nil) != 0 {
			t.Error("the leader has kept the event")
		}
	})
}
