package fsm_test

import (
	"cmp"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// Each script in testdata/plan.txt says what is in the log, then what the leader sees, and
// after "=>" what it decides. With -update, the diff shows how the decisions have changed.
func TestPlan(t *testing.T) {
	t.Parallel()
	const path = "testdata/plan.txt"
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	scripts := strings.Split(strings.TrimSpace(string(text)), "\n\n")
	for i, script := range scripts {
		given, want, _ := strings.Cut(script, "\n=> ")
		lines := strings.Split(given, "\n")
		t.Run(strings.Trim(lines[0], "# ."), func(t *testing.T) {
			got := newDeployment(t).decides(t, lines[1:])
			if scripts[i] = given + "\n=> " + got; !*update {
				equal(t, "decision", got, want)
			}
		})
	}
	if *update {
		if err := os.WriteFile(path, []byte(strings.Join(scripts, "\n\n")+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// decides plays a script and returns the leader's decision. Each line is a verb, which is
// repeated for each of its arguments.
func (l *log) decides(t *testing.T, script []string) string {
	t.Helper()
	o, hosts := l.sees(), strings.NewReplacer("n1", n1, "n2", n2, "n3", n3, "lone", lone)
	for _, line := range script {
		verb, args, _ := strings.Cut(line, " ")
		for arg := range strings.SplitSeq(hosts.Replace(args), " ") {
			if commit, ok := l.entries(arg)[verb]; ok {
				commit()
				o = l.sees()
			} else if err := observe(&o, verb, arg); err != nil {
				t.Fatal(err)
			}
		}
	}
	before := digest(t, l.s)
	cmds := l.s.Plan(o)
	equal(t, "digest after Plan", digest(t, l.s), before)
	l.do(cmds...) // the state accepts them only with the right failover, claim and term
	var decisions []string
	for _, cmd := range cmds {
		decisions = append(decisions, decision(cmd))
	}
	return cmp.Or(strings.Join(decisions, "; "), "wait")
}

// entries returns the verbs of a script that add to the log.
func (l *log) entries(arg string) map[string]func() {
	return map[string]func(){
		"requested":      func() { l.ask("f1", arg) },
		"drained":        func() { f, _ := l.s.Unfinished(dev); l.drain(f.ID) },
		"drained-only":   func() { l.do(fsm.MemberDrained{Failover: "f1", Host: arg}) },
		"assigned":       func() { l.assign("f1", arg) },
		"claimed":        func() { l.claim("f1") },
		"promoting":      l.promotes,
		"attempt-ended":  func() { l.do(l.ended("f1")) },
		"lease-lost":     func() { l.do(l.lapsed("f1")) },
		"attempts-ended": func() { n, _ := strconv.Atoi(arg); l.attempts(n) },
		"nothing-begun":  func() { l.nothingBegun(arg) },
		"switched":       func() { l.committed("f1", "site-b") },
		"told":           func() { l.do(l.switched(arg, "")) },
		"refuses-site":   func() { l.do(l.switched(arg, "no route")) },
		"failed-over":    func() { l.failsOver(arg, "site-b") },
		"held":           l.held,

		"switched-with-results":                func() { l.committed("f1", "site-b", fsm.VolumeResult{VolumeID: "v"}) },
		"requested-before-results-are-settled": l.unsettledBefore,

		"has-site-d":    func() { l.onlyHasTarget(arg) },
		"driver-broken": func() { l.broken(arg) },
		"driver-works":  func() { l.heals(arg) },
		"stuck":         func() { l.do(fsm.ReportStuck{Host: arg, Stuck: true}) },
		"unstuck":       func() { l.do(fsm.ReportStuck{Host: arg}) },

		"n1-owes-an-operation": l.owes,
		"owes-freeze":          func() { l.do(fsm.SetFrozen{Cluster: dev, Frozen: true, Owner: arg}) },
		"owes-volume":          func() { l.do(fsm.CreateVolume{Volume: fsm.Volume{ID: "x", Size: 1, Host: arg}}) },
	}
}

// observe applies a verb of a script that changes what the leader sees.
func observe(o *fsm.Observation, verb, arg string) error {
	switch verb {
	case "after":
		d, err := time.ParseDuration(arg)
		*o = after(*o, d)
		return err
	case "lease-expired":
		*o = gone(*o, arg)
	case "unreachable":
		o.Live[arg] = false
	case "leader":
		o.Node = arg
	default:
		return fmt.Errorf("unknown verb %q", verb)
	}
	return nil
}

func decision(cmd fsm.Command) string {
	switch c := cmd.(type) {
	case fsm.Assign:
		return fmt.Sprintf("assign attempt %d to %s", c.Attempt+1, c.Executor)
	case fsm.GiveUp:
		return fmt.Sprintf("give up at attempt %d: %s", c.Attempt, explain.Refusal(c.Error))
	case fsm.SettleResults:
		return fmt.Sprintf("settle the results of epoch %d", c.Epoch)
	case fsm.FinishFailover:
		return fmt.Sprintf("finish, silent: %v", c.Silent)
	case fsm.MoveOperations:
		return fmt.Sprintf("move operations from %s to %s", c.From, c.To)
	}
	return fmt.Sprintf("%T%+v", cmd, cmd)
}
