package api_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Every ID of the other project begins with 5ec2e7, and every name has "secret".
const (
	secretProject = "5ec2e7bbccccddddeeeeffff00001111"
	secretVolume  = "5ec2e701-0000-4000-8000-000000000001"
	secretPlain   = "5ec2e702-0000-4000-8000-000000000002" // not replicated
	secretFailed  = "5ec2e703-0000-4000-8000-000000000003" // the failover loses it
	secretServer  = "5ec2e704-0000-4000-8000-000000000004"
	secretBlocked = "5ec2e705-0000-4000-8000-000000000005" // the instance of secretPlain
	secretOnDisks = "5ec2e706-0000-4000-8000-000000000006" // an instance with Nova's own disks
	secretIdle    = "5ec2e707-0000-4000-8000-000000000007" // an instance without volumes

	ourServer  = "00000000-0000-4000-8000-0000000000a1"
	drillID    = "00000000-0000-4000-8000-0000000000d1"
	failoverID = "00000000-0000-4000-8000-0000000000f1"
)

var secretText = regexp.MustCompile(`.{0,80}(5ec2e7|secret-).{0,40}`)

// twoProjects is a cloud with volumes and instances of the callers' project and of another.
type twoProjects struct {
	t       *testing.T
	node    *apitest.Node
	nova    *novatest.Nova
	server  *api.Server
	checked http.Handler
}

func newTwoProjects(t *testing.T) *twoProjects {
	t.Helper()
	n := apitest.NewNode(t)
	n.Offer(t)
	n.OfferDisks(t)
	nova := novatest.New(func(cmd fsm.Command) error { n.Do(t, cmd); return nil }, "c1", "c2")
	for _, v := range []fsm.Volume{
		{ID: ourVolume, Name: "our-data", ProjectID: apitest.Project, Replicated: true},
		{ID: secretVolume, Name: "secret-data", ProjectID: secretProject, Replicated: true},
		{ID: secretFailed, Name: "secret-logs", ProjectID: secretProject, Replicated: true},
		{ID: secretPlain, Name: "secret-cache", ProjectID: secretProject},
	} {
		v.Size = 1
		v.Cluster = apitest.ClusterAA
		v.Host = "vol1@aa"
		n.Do(t, fsm.CreateVolume{Volume: v})
		n.Locate(t)
	}
	for _, s := range []instances.Server{
		{ID: ourServer, Name: "our-web", Project: apitest.Project, Volumes: []string{ourVolume}},
		{ID: secretServer, Name: "secret-web", Project: secretProject, Volumes: []string{secretVolume}},
		{ID: secretBlocked, Name: "secret-proxy", Project: secretProject, Volumes: []string{secretPlain}},
		{ID: secretIdle, Name: "secret-idle", Project: secretProject},
	} {
		s.Host = "c1"
		s.State = instances.Active
		if err := nova.Add(s); err != nil {
			t.Fatal(err)
		}
	}
	n.Do(t, fsm.SelectDisks{Cluster: apitest.ClusterAA, Selection: fsm.DiskSelection{Projects: []string{secretProject}}})
	n.RecordDisks(t, fsm.DiskOwner{ID: secretOnDisks, Name: "secret-vm", Project: secretProject, Host: "c1", Stage: fsm.DisksFlattening}, "_disk")

	s := apitest.NewServer(t, n, func(c *api.Config) {
		c.Authenticator = apitest.EveryRole()
		c.Compute = nova
	})
	return &twoProjects{t: t, node: n, nova: nova, server: s, checked: apitest.Checked(t, s.Handler())}
}

func (c *twoProjects) failDrill() {
	c.node.Do(c.t, fsm.RequestDrill{ID: drillID, Cluster: apitest.ClusterAA, Target: "site-b"})
	c.node.TestDrill(c.t,
		fsm.DrilledVolume{ID: ourVolume, Name: "our-data", Copied: true, Writable: true, Equal: true},
		fsm.DrilledVolume{ID: secretVolume, Name: "secret-data", Copied: true, Location: "pool/" + secretVolume, Problem: "its copy differs"})
}

// failOver loses a volume, and leaves a run that cannot recover an instance.
func (c *twoProjects) failOver() {
	t := c.t
	n := c.node
	n.Do(t, fsm.RequestFailover{
		ID: failoverID, Cluster: apitest.ClusterAA, Target: "site-b", Mode: fsm.Forced,
		Run: &fsm.RunOptions{Servers: true, LostHosts: []string{"c1"}, Leave: []string{"secret-idle"}},
	})
	n.Claim(t)
	f, _ := n.Failover()
	lost := fsm.VolumeResult{VolumeID: secretFailed, Failed: true}
	n.Do(t,
		fsm.StageResults{Failover: f.ID, Attempt: f.Attempt, ClaimIndex: f.ClaimIndex, Results: []fsm.VolumeResult{lost}},
		fsm.FailoverCompleted{Failover: f.ID, Attempt: f.Attempt, ClaimIndex: f.ClaimIndex, OldSite: fsm.OldSiteClosed, Results: 1})
	for _, m := range f.Members {
		n.Switched(t, m.Host, "")
	}
	n.Do(t, fsm.FinishFailover{Failover: f.ID, Attempt: f.Attempt, Term: 1})

	list := n.ClaimStep(t)
	n.Do(t, fsm.ReportServers{Task: list, Servers: []fsm.RunServer{
		{ID: ourServer, Name: "our-web", Project: apitest.Project, Host: "c1", NewHost: "c2", Way: fsm.WayEvacuate, State: fsm.ServerFollowed},
		{ID: secretBlocked, Name: "secret-proxy", Project: secretProject, Host: "c1", State: fsm.ServerBlocked, Problem: "volume " + secretPlain + " has stayed"},
		{ID: secretIdle, Name: "secret-idle", Project: secretProject, Host: "c1", NewHost: "c2", Way: fsm.WayEvacuate, State: fsm.ServerFollowed},
	}}, fsm.EndStep{Task: list})
	move := n.ClaimStep(t)
	n.Do(t, fsm.ReportServers{Task: move, Fault: `instance "secret-web": Nova cannot move ` + secretServer}, fsm.EndStep{Task: move})
}

// get returns the answer to a role. Of a stream, it returns the first events.
func (c *twoProjects) get(role, path string) (status int, text string) {
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Second)
	defer cancel()
	r := httptest.NewRequestWithContext(ctx, http.MethodGet, path, nil)
	r.Header.Set("X-Auth-Token", role)
	w := httptest.NewRecorder()
	handler := c.server.Handler()
	if r.URL.RawQuery == "" { // the description lacks the parameters that a route ignores
		handler = c.checked
	}
	handler.ServeHTTP(w, r)
	return w.Code, strings.ReplaceAll(w.Body.String(), "\u2060", "")
}

// paths returns requests for every page and report, with each ID that its route may take.
func (c *twoProjects) paths() (all []string) {
	queries := []string{"", "?all=true&reports=true&index=0&cluster=" + apitest.ClusterAA + "&mode=forced&backend_id=site-c"}
	for _, u := range c.server.Uses() {
		isReport := strings.HasPrefix(u.Path, "/ui") || strings.HasPrefix(u.Path, "/v1/") || u.Path == "/metrics"
		if u.Method != http.MethodGet || !isReport || u.Public {
			continue
		}
		for _, id := range []string{failoverID, drillID, ourVolume, ourServer, secretVolume, secretServer, secretOnDisks} {
			path := strings.NewReplacer(":id", id, ":name", apitest.ClusterAA, ":site", "default").Replace(u.Path)
			for _, query := range queries {
				all = append(all, path+query)
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

var hiddenLink = regexp.MustCompile(`href="/ui/\w+/(%28|\()[^"]*`)

// wantNoSecret walks over all paths with the roles that see one project.
//
//race:slow It visits every route.
func (c *twoProjects) wantNoSecret() {
	for _, path := range c.paths() {
		for _, role := range []string{auth.RoleReader, auth.RoleViewer} {
			status, text := c.get(role, path)
			for _, asked := range []string{secretVolume, secretServer, secretOnDisks} {
				if strings.Contains(path, asked) { // an answer may repeat the question
					text = strings.ReplaceAll(text, asked, "")
				}
			}
			if found := secretText.FindString(text); found != "" || status == http.StatusInternalServerError {
				c.t.Errorf("%s shows a %s: %d %s", path, role, status, found)
			}
			if found := hiddenLink.FindString(text); found != "" {
				c.t.Errorf("%s leads a %s to a hidden record: %s", path, role, found)
			}
		}
	}
}

// wantShown proves that the walk has met the secrets, and that a reader keeps its own records and the verdicts.
func (c *twoProjects) wantShown(toReader map[string]string) {
	for path, want := range toReader {
		if _, text := c.get(auth.RoleReader, path); !strings.Contains(text, want) {
			c.t.Errorf("%s does not show a reader %q: %s", path, want, text)
		}
		if _, text := c.get(auth.RoleOperator, path); !secretText.MatchString(text) {
			c.t.Errorf("%s shows an operator nothing of the other project: %s", path, text)
		}
	}
}

func TestNoPageOrReportShowsAnotherProject(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTwoProjects(t)
		c.failDrill()
		c.wantNoSecret()
		c.wantShown(map[string]string{
			"/ui/volumes":                                  "our-data",
			"/ui/drills/" + drillID + "/report.md":         "our-data",
			"/v1/protection?all=true":                      "our-web",
			"/v1/attachments":                              ourVolume,
			"/v1/clusters/" + apitest.ClusterAA + "/disks": `"stage":"flattening"`,
			"/v1/servers/plan?mode=forced&backend_id=site-b&cluster=" + apitest.ClusterAA: `"outlook":"blocked"`,
		})

		c.failOver()
		c.wantNoSecret()
		c.wantShown(map[string]string{
			"/ui/runs/" + failoverID:                         "our-web",
			"/ui/failovers/" + failoverID + "/postmortem.md": "of another project",
			"/v1/runs/" + failoverID:                         `"state":"blocked"`,
			"/v1/events?index=0":                             "our-web",
		})
	})
}

func TestAReadersPostmortemCountsEachInstanceOfAnotherProject(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTwoProjects(t)
		c.failOver()
		counts := regexp.MustCompile(`\d+ (of \d+ )?instances?\b`)
		path := "/ui/failovers/" + failoverID + "/postmortem.md"
		_, ofReader := c.get(auth.RoleReader, path)
		_, ofOperator := c.get(auth.RoleOperator, path)
		ofOperator, _, _ = strings.Cut(ofOperator, "```json")
		got := counts.FindAllString(ofReader, -1)
		if want := counts.FindAllString(ofOperator, -1); len(want) == 0 || !slices.Equal(got, want) {
			t.Errorf("a reader's postmortem counts %q, and an operator's %q", got, want)
		}
	})
}
