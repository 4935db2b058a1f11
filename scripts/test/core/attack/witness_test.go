//go:build attack

package attack_test

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

// attack is one way to harm a deployment.
type attack struct {
	name, attacker string
	long           bool // not in the short run
	// do runs the attack, and returns what the attacker tried and achieved. It returns an
	// error if the attack could not be made.
	do func(ctx context.Context, d *deployment) (outcome, error)
}

// outcome is the result from the attacker's point of view.
type outcome struct {
	tries    int
	accepted int    // number of accepted attempts, if the attack counts them
	refused  string // one of the error messages
	fault    string // what the attacker achieved; empty if nothing
}

// truth is the state that no attack may change.
type truth struct {
	term   uint64
	voters []string // id and address of each
}

// suffer runs one attack while an administrator commits writes. Afterwards it checks the
// state that no attack may change.
func (d *deployment) suffer(t *testing.T, a attack) {
	ctx := t.Context()
	before, err := d.look(ctx)
	if err != nil {
		t.Fatal("before the attack:", err)
	}
	watching, stop := context.WithCancel(ctx)
	w := &witness{d: d}
	var watch sync.WaitGroup
	watch.Go(func() { w.run(watching) })
	out, err := a.do(ctx, d)
	stop()
	watch.Wait()
	t.Logf("attacker with access as %s: %d tries, refused with %.110q", a.attacker, out.tries, out.refused)
	t.Logf("administrator: %d commits, the longest in %v", w.commits, w.longest)
	if err != nil {
		t.Fatal(err)
	}
	if out.fault == "" {
		out.fault = d.judge(ctx, before, w)
	}
	if out.fault != "" {
		t.Error("the attack succeeded:", out.fault)
	}
}

// judge returns what an attack has changed, or "".
func (d *deployment) judge(ctx context.Context, before truth, w *witness) string {
	if w.commits <= unanswered*w.failed {
		return fmt.Sprintf("of the administrator's writes %d were committed and %d failed: %v", w.commits, w.failed, w.err)
	}
	for _, n := range d.cluster.Nodes {
		if err := d.alive(ctx, n); err != nil {
			return fmt.Sprintf("%s has died: %v", n.Name, err)
		}
		if took, err := peakMemory(n.PID); err != nil || took > maxMemory {
			return fmt.Sprintf("%s took %d MiB of memory, more than %d (%v)", n.Name, took, maxMemory, err)
		}
	}
	after, err := d.look(ctx)
	switch {
	case err != nil:
		return err.Error()
	case !slices.Equal(after.voters, before.voters):
		return fmt.Sprintf("voters: %v before, %v after", before.voters, after.voters)
	case after.term > before.term+termsOfNoise:
		return fmt.Sprintf("term: %d before, %d after", before.term, after.term)
	}
	if _, err := d.api.Volume(ctx, d.canary); err != nil {
		return fmt.Sprintf("the canary volume: %v", err)
	}
	types, err := d.forged(ctx)
	if err != nil || types {
		return fmt.Sprintf("a forged volume type is committed: %v (%v)", types, err)
	}
	return ""
}

// maxMemory is what a node may take, in MiB. Without an attack, it takes about 60.
const maxMemory = 384

// peakMemory is the most that a process has had resident so far, in MiB.
func peakMemory(pid int) (mib int, err error) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	var kib int
	_, err = fmt.Sscan(rest, &kib)
	return kib >> 10, err
}

// termsOfNoise is how far the term may rise during an attack on a busy machine, which may
// replace a leader that stalls.
const termsOfNoise = 3

// look waits until all nodes vote and one leads, then reads the state that no attack may
// change.
func (d *deployment) look(ctx context.Context) (now truth, err error) {
	err = devcluster.Await(ctx, "all nodes vote and one leads", func() error {
		status, err := d.api.Status(ctx)
		if err != nil {
			return err
		}
		peers, err := d.api.Peers(ctx)
		if err != nil {
			return err
		}
		now = truth{term: status.Term}
		for _, p := range peers {
			if p.Suffrage == "voter" {
				now.voters = append(now.voters, p.ID+" "+p.Raft)
			}
		}
		slices.Sort(now.voters)
		if len(now.voters) != len(d.cluster.Nodes) || len(peers) != len(now.voters) || status.Leader == "" {
			return fmt.Errorf("leader %q, voters %v, %d peers", status.Leader, now.voters, len(peers))
		}
		return nil
	})
	return now, err
}

// alive checks that a node is alive, with enough time for a busy machine.
func (d *deployment) alive(ctx context.Context, n devcluster.Node) error {
	return devcluster.Await(ctx, n.Name+" lives", func() error {
		code, body, err := d.ask(ctx, n, root, http.MethodGet, "/livez", nil)
		if err == nil && code != http.StatusOK {
			err = fmt.Errorf("livez: %d %s", code, body)
		}
		return err
	})
}

// forgedName is the name of the record that attackers try to get into the log.
const forgedName = "forged-by-an-attacker"

func (d *deployment) forged(ctx context.Context) (bool, error) {
	leader, _, err := d.leader(ctx)
	if err != nil {
		return false, err
	}
	code, body, err := d.ask(ctx, leader, root, http.MethodGet, "/v3/types", nil)
	if err == nil && code != http.StatusOK {
		err = fmt.Errorf("types: %d %s", code, body)
	}
	return strings.Contains(string(body), forgedName), err
}

// unanswered is how many writes must commit for each write that fails. A busy machine may
// cause an election.
const unanswered = 4

// patience is how long a write may remain unanswered at the end of an attack. It covers an
// election.
const patience = 3 * time.Second

// witness commits writes as an administrator, at each node in turn, and measures the time
// for each.
type witness struct {
	d       *deployment
	commits int
	failed  int
	longest time.Duration
	err     error // error of the last write that failed
}

// pace is the interval between two writes.
const pace = 100 * time.Millisecond

func (w *witness) run(ctx context.Context) {
	ticker := time.NewTicker(pace)
	defer ticker.Stop()
	for i := 1; ; i++ {
		begin := time.Now()
		err := w.write(ctx, i)
		switch {
		case err == nil:
			w.commits++
		case ctx.Err() != nil:
			if waited := time.Since(begin); waited > patience {
				w.failed++
				w.err = fmt.Errorf("not answered in %v", waited)
			}
			return
		default:
			w.failed++
			w.err = err
		}
		w.longest = max(w.longest, time.Since(begin))
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}

// write commits one write.
func (w *witness) write(ctx context.Context, i int) error {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	at := w.d.cluster.Nodes[i%len(w.d.cluster.Nodes)]
	body := map[string]any{"quota_class_set": map[string]int{"volumes": 1000 + i%2}}
	code, answer, err := w.d.ask(ctx, at, root, http.MethodPut, "/v3/os-quota-class-sets/default", body)
	if err == nil && code != http.StatusOK {
		err = fmt.Errorf("%s: %d %s", at.Name, code, answer)
	}
	return err
}
