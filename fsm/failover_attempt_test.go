package fsm_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// atItsEnd returns the part of an ended failover that nothing may change, in the form whose
// hash the audit files hold.
func atItsEnd(tb testing.TB, f fsm.Failover) string {
	tb.Helper()
	frozen, _ := f.Frozen()
	text, err := json.Marshal(frozen)
	if err != nil {
		tb.Fatal(err)
	}
	return string(text)
}

// attempts returns the attempts of a failover as number, executor, end and reason.
func attempts(f fsm.Failover) (all []string) {
	for _, a := range f.Attempts {
		all = append(all, strings.TrimSpace(fmt.Sprint(a.Number, " ", a.Executor, " ", a.End, " ", explain.Refusal(a.Error))))
	}
	return all
}

func TestAFailoverRecordsWhyEachExecutorWasReplaced(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.ask("f1", "site-b")
	l.drain("f1")
	l.assign("f1", n1) // does not claim
	begun := l.now
	l.assign("f1", n2)
	l.claim("f1") // is lost
	l.assign("f1", n3)
	l.do(fsm.ReportServiceError{Host: n3, Error: "no such pool"})
	l.assign("f1", n1)
	l.claim("f1")
	claimed := l.now
	l.claim("f1") // with another lease
	l.do(l.ended("f1"))
	l.assign("f1", n2)
	l.claim("f1")
	l.do(l.notBegun("f1"))
	l.assign("f1", n1)
	l.claim("f1")
	l.do(l.completed("f1", 0))

	f := l.failover("f1")
	want := []string{
		"1 " + n1 + " unclaimed", "2 " + n2 + " lost", "3 " + n3 + " unclaimed no such pool", "4 " + n1 + " unknown connection lost",
		"5 " + n2 + " not-begun no route to site-b", "6 " + n1 + " switched",
	}
	if got := attempts(f); !slices.Equal(got, want) {
		t.Errorf("got %q\nwant %q", got, want)
	}
	equal(t, "start of the promotion", f.PromotingAt, begun)
	fourth := f.Attempts[3]
	equal(t, "time of the first claim", fourth.ClaimedAt, claimed)
	equal(t, "time between the claims and the end", fourth.EndedAt-fourth.ClaimedAt, 2*second/1000)
	equal(t, "end of the last attempt", f.Attempts[5].EndedAt, f.SwitchedAt)
}

func TestAttemptsThatDoNotSwitchHaveAnEnd(t *testing.T) {
	t.Parallel()
	for want, ends := range map[string]func(l *log) fsm.Command{
		"refused array says no": func(l *log) fsm.Command { l.claim("f1"); return l.driverRefuses("f1", fsm.UnableToFailOver) },
		"lost":                  func(l *log) fsm.Command { l.claim("f1"); return l.giveUp("f1") },
		"unclaimed":             func(*log) fsm.Command { return fsm.AbortFailover{ID: "f1"} },
	} {
		l := newDeployment(t)
		l.ask("f1", "site-b")
		l.drain("f1")
		l.assign("f1", n1)
		l.do(ends(l))
		equal(t, "the only attempt", strings.Join(attempts(l.failover("f1")), ", "), "1 "+n1+" "+want)
	}
}

// A member that follows after the end changes its state and not the history.
func TestTheRecordOfAFailoverIsFrozenAtItsEnd(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.committed("f1", "site-b", fsm.VolumeResult{VolumeID: "v", Failed: true})
	for range 20 {
		l.do(l.switched(n1, "no route"))
	}
	l.do(l.switched(n1, ""), l.switched(n2, ""), fsm.FinishFailover{Failover: "f1", Attempt: 1, Term: l.term, Silent: []string{n3}})
	before := atItsEnd(t, l.failover("f1"))
	for host, want := range map[string]string{n1: "drained error switched", n2: "drained switched", n3: "drained error"} {
		var states []string
		for _, r := range l.member(host).Reports {
			states = append(states, string(r.State))
		}
		equal(t, "reports of "+host, strings.Join(states, " "), want)
	}
	l.s = restored(t, l.s)
	equal(t, "the record in a snapshot", atItsEnd(t, l.failover("f1")), before)
	l.do(l.switched(n3, ""), l.switched(n2, "no route"))
	equal(t, "state of a late member", l.member(n3).State, fsm.MemberStateSwitched)
	equal(t, "the record", atItsEnd(t, l.failover("f1")), before)
}

// The hash of this text is in the audit files of nodes, so every later release must write
// the same one.
func TestTheRecordKeepsItsForm(t *testing.T) {
	t.Parallel()
	const want = `{"id":"f1","cluster":"prod@files","from":"default","target":"site-b","mode":"forced","phase":"failed","attempt":1,"executor":"node1@files",` +
		`"error":{"code":"","reason":"driver_error","args":["no route"]},"members":[{"host":"node1@files","reports":[{"state":"drained","at":"2026-11-22T03:00:00.000001Z"}]}],` +
		`"finished_at":"2026-11-22T03:00:00Z","attempts":[{"number":1,"executor":"node1@files","end":"lost"}]}`
	var f fsm.Failover
	if err := json.Unmarshal([]byte(want), &f); err != nil {
		t.Fatal(err)
	}
	equal(t, "the record", atItsEnd(t, f), want)
	equal(t, "its end", f.FinishedAt.Time().Format(time.RFC3339), "2026-11-22T03:00:00Z")
	f.Phase = fsm.Switching
	_, ended := f.Frozen()
	equal(t, "whether a failover has ended that is under way", ended, false)
}

func TestTheRecordOfAFailoverIsBounded(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.ask("f1", "site-b")
	l.drain("f1")
	for range 50 {
		l.assign("f1", n1)
		l.claim("f1")
		end := l.ended("f1")
		end.Error = strings.Repeat("é", 2000)
		l.do(end)
	}
	f := l.failover("f1")
	equal(t, "attempts", len(f.Attempts), 32)
	equal(t, "number of the last attempt", f.Attempts[31].Number, 50)
	equal(t, "bytes of a reason", len(f.Attempts[0].Error.Args[0]), 200)
	l.do(l.giveUp("f1"))
}
