package cli_test

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// changingCluster is an API whose cluster fails over and back while the first question is open.
type changingCluster struct {
	mu       sync.Mutex
	out      bytes.Buffer
	accepted []string // the situations of the requests that were carried out
}

// Write implements [io.Writer] for the output of the command.
func (c *changingCluster) Write(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.out.Write(p)
}

func (c *changingCluster) questions() int { return strings.Count(c.out.String(), "to continue") }

func (c *changingCluster) cluster() client.Cluster {
	cl := client.Cluster{
		Name: "dev@files", Epoch: 2, ActiveBackendID: "site-b", Targets: []string{"site-b"},
		OldSites: []client.OldSite{{BackendID: "default", State: client.OldSiteClosed}},
	}
	if c.questions() > 0 {
		cl.Epoch = 4
	}
	cl.Situation = advice.Situation(cl)
	return cl
}

func (c *changingCluster) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	cl := c.cluster()
	shown := r.Header.Get(client.HeaderSituation)
	var answer any = cl
	switch {
	case r.URL.Path == "/v1/clusters":
		answer = jsonObject{"clusters": []client.Cluster{cl}}
	case r.URL.Query().Has("dry_run"):
		answer = client.Plan{Version: "1", Cluster: cl.Name, From: "site-b", Target: "default", Possible: true, Situation: cl.Situation}
	case r.Method == http.MethodGet:
	case shown != "" && shown != cl.Situation:
		w.WriteHeader(http.StatusConflict)
		answer = jsonObject{"code": client.CodeStale, "field": client.FieldSituation, "detail": advice.WhyOutdated(shown, cl.Situation, advice.Route{})}
	default:
		c.accepted = append(c.accepted, shown)
		answer = jsonObject{"id": "f1"}
	}
	_ = json.NewEncoder(w).Encode(answer)
}

func TestACommandAsksAgainIfTheSituationChangesDuringItsQuestion(t *testing.T) {
	t.Parallel()
	for line, name := range map[string]string{
		"failover dev@files default":  "dev@files",
		"failover --site site-b":      "site-b",
		"reprotect dev@files default": "dev@files",
		"instances recover dev@files": "dev@files",
	} {
		node := &changingCluster{}
		s := httptest.NewServer(node)
		args := append([]string{"--addr", s.URL}, strings.Fields(line)...)
		code := cli.Main(t.Context(), cli.Process{Args: args, In: terminalWith(t, name+"\n"+name), Out: node, Err: node})
		s.Close()

		isTold := strings.Contains(node.out.String(), "has failed over in the meantime")
		if code != term.ExitDone || node.questions() != 2 || !isTold || !slices.Equal(node.accepted, []string{node.cluster().Situation}) {
			t.Errorf("%s: got exit code %d and the requests %q:\n%s", line, code, node.accepted, &node.out)
		}
	}
}
