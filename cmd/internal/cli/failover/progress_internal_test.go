package failover

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// On a terminal, each redraw covers the last one, and no line wraps.
func TestPicture(t *testing.T) {
	t.Parallel()
	begun := time.Date(2026, 11, 22, 3, 12, 0, 0, time.UTC)
	member := func(host, state string, up bool) client.FailoverMember {
		return client.FailoverMember{Host: host, State: state, Up: &up, At: begun.Add(2190 * time.Millisecond)}
	}
	promoting := client.Failover{
		ID: "f", Cluster: "dev@files", From: "default", Target: "site-b", Mode: client.Forced, Phase: client.PhasePromoting, Executor: "n1@files", Attempt: 1,
		RequestedAt: begun, PromotingAt: begun.Add(20 * time.Millisecond),
		Members: []client.FailoverMember{member("n1@files", client.MemberDrained, true), member("node3@files", client.MemberWaiting, false)},
		Now:     client.Moment{At: begun.Add(time.Second), WaitsFor: []client.Awaited{{Host: "node3@files", GivenUpIn: "4s"}}},
	}
	switching := promoting
	switching.Phase, switching.SwitchedAt, switching.Now = client.PhaseSwitching, begun.Add(2*time.Second), client.Moment{At: begun.Add(3 * time.Second)}
	switching.Members = []client.FailoverMember{member("n1@files", client.MemberSwitched, true), member("n2@files", client.MemberSwitched, false), member("n3@files", client.MemberError, true)}
	switching.Members[2].Error = "the array is on fire, and this text is too long for the terminal"

	var out bytes.Buffer
	p := &picture{canvas: term.Canvas{Screen: term.NewScreen(&out), Width: func() int { return 76 }}}
	looks := func() (screen string) { // the last redraw
		t.Helper()
		for line := range strings.Lines(out.String()) {
			_, text, _ := strings.Cut(strings.TrimRight(line, "\n"), "\x1b[K")
			if n := len([]rune(text)); n > 75 {
				t.Errorf("%d columns: %q", n, text)
			}
			screen += strings.TrimRight(text, " ") + "\n"
		}
		out.Reset()
		return strings.TrimSuffix(screen, "\n") // the last line only clears the rest of the screen
	}
	for _, tc := range []struct {
		name    string
		f       client.Failover
		at      time.Duration
		stopped []string
		want    string
	}{
		{"an answer", promoting, time.Second, nil, `dev@files  default -> site-b  forced  1.0s

  draining     20ms  ended
  promoting   980ms  n1@files makes site-b writable, attempt 1

  n1@files     waiting  makes site-b writable
  node3@files  down     given up in 4.0s
`},
		{"the same answer later", promoting, 2500 * time.Millisecond, nil, `dev@files  default -> site-b  forced  2.5s

  draining     20ms  ended
  promoting    2.5s  n1@files makes site-b writable, attempt 1

  n1@files     waiting  makes site-b writable
  node3@files  down     given up in 2.5s
`},
		{"no leader", promoting, 3 * time.Second, []string{"There is no leader."}, `dev@files  default -> site-b  forced  3.0s

  draining     20ms  ended
  promoting    3.0s  last seen: n1@files makes site-b writable, attempt 1

  n1@files     unknown  last seen: waiting
  node3@files  unknown  last seen: down
There is no leader.
`},
		{"switching", switching, 3 * time.Second, nil, `dev@files  default -> site-b  forced  3.0s

  draining     20ms  ended
  promoting    2.0s  ended
  switching    1.0s  site-b is committed; members tell their drivers

  n1@files  told     active at site-b after 2.2s
  n2@files  down     it was told of site-b before
  n3@files  error    the array is on fire, and this text is too long for t…
`},
	} {
		p.warn(tc.stopped, 0)
		p.show(tc.f, tc.at)
		if got := looks(); got != tc.want {
			t.Errorf("%s:\n%s\nwant\n%s", tc.name, got, tc.want)
		}
	}
	p.canvas.Coloured = true
	p.show(switching, 3*time.Second)
	if got := out.String(); !strings.HasPrefix(got, "\x1b[9A") || !strings.Contains(got, "\x1b[31merror  \x1b[0m  the array") {
		t.Errorf("the second picture does not replace the first, or has no colours: %q", got)
	}
}

func TestLinesShowOnlyChanges(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	l := &lines{w: term.NewScreen(&out), states: map[string]string{}}
	f := client.Failover{
		ID: "f", Cluster: "dev@files", From: "default", Target: "site-b", Phase: client.PhaseDraining,
		Members: []client.FailoverMember{{Host: "a@b", State: client.MemberWaiting, Up: new(true)}},
	}
	l.show(f, 0)
	l.show(f, time.Second)
	f.Phase, f.Members = client.PhaseDone, []client.FailoverMember{{Host: "a@b", State: client.MemberSwitched, Up: new(true)}}
	l.show(f, 1500*time.Millisecond)
	want := "  0.000s  dev@files  draining: members end their running calls at the primary site\n" +
		"  0.000s  a@b  waiting\n" +
		"  1.500s  dev@files  done\n" +
		"  1.500s  a@b  switched\n"
	if got := out.String(); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestLinesExplainTheWaitForALostMemberOnce(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	l := &lines{w: term.NewScreen(&out), states: map[string]string{}}
	f := client.Failover{Phase: client.PhaseDraining, Members: []client.FailoverMember{{Host: "a@b", State: client.MemberWaiting, Up: new(false)}}}
	l.show(f, 0)
	l.show(f, time.Second)
	if got := out.String(); strings.Count(got, "a@b  waiting (down): the failover continues when its lease") != 1 {
		t.Errorf("got\n%s", got)
	}
}

// A failover of the whole cluster would also move the groups that are at other sites.
func TestAFailedGroupIsToldToMoveAlone(t *testing.T) {
	t.Parallel()
	f := client.Failover{Cluster: "c", Group: "g", From: "site-b", Target: "site-c"}
	for want, cl := range map[string]client.Cluster{
		"lockstep failover c site-b --group g\n":           {Held: true, HeldGroup: client.GroupSite{ID: "g"}},
		"lockstep failover c default\n":                    {Held: true},
		"lockstep failover c site-c --group g --dry-run\n": {},
	} {
		cl.Name, cl.ActiveBackendID = "c", "default"
		var out bytes.Buffer
		if printWhereLeft(term.NewScreen(&out), cl, f); !bytes.HasSuffix(out.Bytes(), []byte(want)) {
			t.Errorf("got %q, want the end %q", out.String(), want)
		}
	}
}

func TestTheEndOfAForcedFailoverNamesTheLoss(t *testing.T) {
	t.Parallel()
	for mode, want := range map[string]bool{client.Forced: true, client.Planned: false} {
		var out bytes.Buffer
		printEnd(term.NewScreen(&out), client.Failover{
			From: "default", Target: "site-b", Mode: mode, Phase: client.PhaseDone, Attempt: 1, Epoch: 2, Contact: client.Contact{Lag: "4.2s"},
		})
		if strings.Contains(out.String(), "lost: up to 4.2s") != want {
			t.Errorf("%s: %s", mode, &out)
		}
	}
}

func TestALossThatWasRoundedToNothingIsShownAsInTheStatus(t *testing.T) {
	t.Parallel()
	f := client.Failover{
		From: "default", Target: "site-b", Mode: client.Forced, Phase: client.PhaseDone, Attempt: 1, Epoch: 2, Contact: client.Contact{Lag: "0s"},
	}
	var out bytes.Buffer
	printEnd(term.NewScreen(&out), f)
	for _, got := range []string{out.String(), failoverEntry(f).Result} {
		if !strings.Contains(got, "up to 100ms") {
			t.Errorf("got %q, want a loss of up to 100ms", got)
		}
	}
}

func TestProgressTellsInstancesOfOneNameApart(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	newJournal(term.NewScreen(&out), time.Now()).note(client.Run{Servers: []client.RunServer{
		{ID: "11111111-1", Name: "web", State: client.ServerMoving},
		{ID: "22222222-2", Name: "web", State: client.ServerMoving},
		{ID: "33333333-3", Name: "db", State: client.ServerMoving},
	}})
	for _, want := range []string{"instance web (11111111):", "instance web (22222222):", "instance db:"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("got %q, want %q", out.String(), want)
		}
	}
}
