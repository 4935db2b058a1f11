package cli_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// answerTwice runs a command against a node that checks nothing. State returns its cluster, which is zero
// if the node cannot read it, given how many questions the command has asked.
func answerTwice(t *testing.T, line string, state func(questions int) client.Cluster) (code int, node *changingCluster) {
	t.Helper()
	node = &changingCluster{}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		node.mu.Lock()
		defer node.mu.Unlock()
		cl := state(node.questions())
		var answer any = cl
		switch {
		case cl.Name == "" || r.URL.Query().Has("dry_run"):
			w.WriteHeader(http.StatusInternalServerError)
			answer = jsonObject{"code": "internal", "detail": "out of order"}
		case r.Method != http.MethodGet:
			node.accepted = append(node.accepted, r.URL.Path)
			answer = jsonObject{"id": "f1"}
		}
		_ = json.NewEncoder(w).Encode(answer)
	}))
	defer s.Close()
	args := append([]string{"--addr", s.URL}, strings.Fields(line)...)
	code = cli.Main(t.Context(), cli.Process{Args: args, In: terminalWith(t, "dev@files\ndev@files"), Out: node, Err: node})
	return code, node
}

func clusterAtSiteB(state string) client.Cluster {
	return client.Cluster{
		Name: "dev@files", Epoch: 2, ActiveBackendID: "site-b", Targets: []string{"site-b"},
		Members:  []client.ClusterMember{{State: client.StateCurrent}},
		Outlook:  []client.Outlook{{BackendID: "site-b", State: state}},
		OldSites: []client.OldSite{{BackendID: "default", State: client.OldSiteClosed}},
	}
}

func TestAFailoverWithoutAPlanAsksAgainIfTheSiteWorks(t *testing.T) {
	t.Parallel()
	for state, want := range map[string]int{client.SiteWorking: 2, client.SiteLost: 1} {
		code, node := answerTwice(t, "failover dev@files default", func(questions int) client.Cluster {
			if questions == 0 {
				return client.Cluster{}
			}
			return clusterAtSiteB(state)
		})
		if code != term.ExitDone || node.questions() != want || len(node.accepted) != 1 {
			t.Errorf("%s: got exit code %d and the requests %q:\n%s", state, code, node.accepted, &node.out)
		}
	}
}

func TestReprotectKeepsTheLastCopyEvenIfTheNodeWouldNot(t *testing.T) {
	t.Parallel()
	for flags, want := range map[string]int{"": term.ExitRefused, " --force": term.ExitDone} {
		code, node := answerTwice(t, "reprotect dev@files default"+flags, func(questions int) client.Cluster {
			cl := clusterAtSiteB(client.SiteWorking)
			if questions > 0 {
				cl.Outlook[0].SilentFor = "20s"
			}
			return cl
		})
		if isDiscarded := len(node.accepted) > 0; code != want || node.questions() != 1 || isDiscarded != (want == term.ExitDone) {
			t.Errorf("%q: got exit code %d and the requests %q:\n%s", flags, code, node.accepted, &node.out)
		}
	}
}
