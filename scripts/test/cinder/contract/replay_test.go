//go:build contract

package contract_test

import (
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

const (
	project    = "5f1e0c0d3a4b4c6d8e9fa0b1c2d3e4f5"
	adminToken = "admin:" + project
)

// replayer replays one sequence.
type replayer struct {
	*testing.T

	dir    string
	seq    sequence
	listed deviations

	d     *deployment
	fresh bool // the deployment has received no request yet
	parts int  // number of deployments so far
	ids   *pairs
	unmet string // why the state that a step needs cannot be reached
}

// TestContract replays all sequences. Each exchange is a test of its own. -run selects the
// exchanges to compare, but all are sent, because they depend on each other.
func TestContract(t *testing.T) {
	listed, err := loadDeviations()
	if err != nil {
		t.Fatal(err)
	}
	for _, seq := range sequences(t) {
		t.Run(seq.name, func(t *testing.T) {
			r := &replayer{T: t, dir: devcluster.TestDir(t), seq: seq, listed: listed, ids: newPairs()}
			defer func() {
				if err := r.d.end(); err != nil {
					t.Error(err)
				}
			}()
			for i, st := range seq.steps {
				if err := r.step(t.Context(), st); err != nil {
					t.Fatalf("step %d: %v", i+1, err)
				}
			}
		})
	}
}

func (r *replayer) step(ctx context.Context, st step) error {
	switch {
	case st.Reset:
		return r.reset(ctx)
	case st.Settle:
		return devcluster.Await(ctx, "no cluster is failing over", func() error { return r.settled(ctx) })
	case st.SettleVolumes:
		return devcluster.Await(ctx, "no volume changes", func() error { return r.volumesSettled(ctx) })
	case st.WaitSeconds > 0:
		return nil // Cinder answers before it acts, and Lockstep after it has committed
	case st.ForceState != nil:
		return r.reach(ctx, st.ForceState)
	case st.Call != nil:
		return r.call(ctx, st.Call)
	case st.Case != "":
		return r.compare(ctx, st)
	}
	return nil // a note
}

// reset creates a pristine state by starting a new deployment.
func (r *replayer) reset(ctx context.Context) error {
	r.unmet = ""
	if r.d != nil && r.fresh {
		return nil
	}
	if err := r.start(ctx); err != nil {
		return err
	}

	// A new deployment has replicated types, one of them as its default, and Cinder does not.
	headers := [][2]string{{"X-Auth-Token", adminToken}, {"Content-Type", "application/json"}}
	chosen, err := r.d.send(ctx, http.MethodPut, "/v1/default-type", headers, new(`{"volume_type": "__DEFAULT__"}`))
	if err != nil || chosen.Status/100 != 2 {
		return fmt.Errorf("choose the default type: %d %s: %w", chosen.Status, chosen.Body, err)
	}
	var types struct {
		All []struct {
			ID, Name string
		} `json:"volume_types"`
	}
	if err := r.d.look(ctx, "/v3/"+project+"/types?is_public=None", &types); err != nil {
		return err
	}
	for _, t := range types.All {
		if t.Name == "__DEFAULT__" {
			continue
		}
		a, err := r.d.send(ctx, http.MethodDelete, "/v3/"+project+"/types/"+t.ID, [][2]string{{"X-Auth-Token", adminToken}}, nil)
		if err != nil || a.Status/100 != 2 {
			return fmt.Errorf("delete type %s: %d %s: %w", t.Name, a.Status, a.Body, err)
		}
	}
	return nil
}

func (r *replayer) start(ctx context.Context) error {
	if err := r.d.end(); err != nil {
		return err
	}
	r.parts++
	r.fresh = true
	dir := filepath.Join(r.dir, fmt.Sprintf("%02d", r.parts))
	var err error
	r.d, err = startDeployment(ctx, dir)
	return err
}

// reach brings the clusters into a state that the recording created by editing Cinder's
// database.
func (r *replayer) reach(ctx context.Context, state map[string]string) error {
	r.unmet = ""
	if state["clusters"] == "failing-over" && state["services"] == "failing-over" {
		return r.beginFailover(ctx)
	}
	r.unmet = fmt.Sprintf("no request leads to clusters %q and services %q", state["clusters"], state["services"])
	return nil
}

// beginFailover gives a pristine deployment a failover that never ends.
func (r *replayer) beginFailover(ctx context.Context) error {
	if err := r.reset(ctx); err != nil {
		return err
	}
	hold, err := devcluster.HoldPromotions(r.d.Sites["site-c"])
	if err != nil {
		return err
	}
	err = r.call(ctx, &call{
		Method: "PUT", Path: "/v3/{project}/os-services/failover", Microversion: "3.26",
		Body: []byte(`{"cluster": "mycluster@aa", "backend_id": "site-c"}`),
	})
	if err == nil {
		_, err = hold.Reached(ctx)
	}
	return err
}

func (r *replayer) call(ctx context.Context, c *call) error {
	r.fresh = false
	body := string(c.Body)
	headers := [][2]string{{"X-Auth-Token", adminToken}, {"Content-Type", "application/json"}, {"OpenStack-API-Version", "volume " + c.Microversion}}
	a, err := r.d.send(ctx, c.Method, strings.ReplaceAll(c.Path, "{project}", project), headers, &body)
	if err == nil && a.Status/100 != 2 {
		err = fmt.Errorf("%s %s: %d %s", c.Method, c.Path, a.Status, a.Body)
	}
	return err
}

// settled returns an error while a failover is running, or while members have not followed
// it.
func (r *replayer) settled(ctx context.Context) error {
	var clusters struct {
		All []struct {
			Name    string
			Members []struct{ Host, State string }
		} `json:"clusters"`
	}
	if err := r.d.look(ctx, "/v1/clusters", &clusters); err != nil {
		return err
	}
	var failovers struct {
		All []struct{ ID, Phase string } `json:"failovers"`
	}
	if err := r.d.look(ctx, "/v1/failovers", &failovers); err != nil {
		return err
	}
	for _, f := range failovers.All {
		if f.Phase != "done" && f.Phase != "failed" && f.Phase != "aborted" {
			return fmt.Errorf("failover %s is %s", f.ID, f.Phase)
		}
	}
	return nil
}

// volumesSettled returns an error while a volume, snapshot or group is changing.
func (r *replayer) volumesSettled(ctx context.Context) error {
	if err := r.settled(ctx); err != nil { // failover of a group
		return err
	}
	for _, noun := range []string{"volumes", "snapshots", "groups"} {
		var list map[string][]struct{ ID, Status string }
		a, err := r.d.send(ctx, http.MethodGet, "/v3/"+project+"/"+noun+"/detail?all_tenants=1",
			[][2]string{{"X-Auth-Token", adminToken}, {"OpenStack-API-Version", "volume 3.70"}}, nil)
		if err != nil {
			return err
		}
		if a.Status != 200 || decode(a.Body, &list) != nil {
			continue // the sequence reports this where it lists the same resource
		}
		for _, row := range list[noun] {
			switch row.Status {
			case "creating", "deleting", "extending", "detaching", "managing", "unmanaging", "updating", "retyping":
				return fmt.Errorf("%s %s is %s", noun, row.ID, row.Status)
			}
		}
	}
	return nil
}

// compare sends a recorded request and compares the answers.
func (r *replayer) compare(ctx context.Context, st step) error {
	title := r.seq.title(st.Case)
	var x exchange
	load(r.T, title+".json", &x)
	var differences []string
	if r.unmet == "" {
		var err error
		if differences, err = r.differences(ctx, title, x, st.Binds); err != nil {
			return fmt.Errorf("%s: %w", title, err)
		}
	}
	r.Run(strings.TrimPrefix(title, r.seq.name+"/"), func(t *testing.T) {
		if problems := r.listed.problems(title, differences, r.unmet); len(problems) > 0 {
			t.Errorf("%s %s\n%s", x.Request.Method, x.Request.Path, strings.Join(problems, "\n"))
		}
	})
	return nil
}

// differences sends a recorded request and returns how the answer differs. It binds the
// recorded ids of new records to ours.
func (r *replayer) differences(ctx context.Context, title string, x exchange, binds map[string]string) ([]string, error) {
	if x.Request.Method != http.MethodGet {
		r.fresh = false
	}
	body := x.Request.Body
	if body != nil {
		body = new(r.ids.ours(*body))
	}
	got, err := r.d.send(ctx, x.Request.Method, r.ids.ours(x.Request.Path), x.Request.Headers, body)
	if err != nil {
		return nil, err
	}
	want := x.answer()
	if want.Body, err = r.listed.without(title, want.Body); err != nil {
		return nil, err
	}
	for _, id := range binds {
		r.ids.bind(created(got.Body), id)
	}
	if isPlaced(x) {
		return r.placed(ctx, x, got, want)
	}
	return compareAnswers(r.ids, got, want), nil
}

// created returns the id of the record in an answer.
func created(body string) string {
	var m map[string]struct {
		ID string `json:"id"`
	}
	_ = decode(body, &m) // an answer without a record has no id
	for _, record := range m {
		return record.ID
	}
	return ""
}
