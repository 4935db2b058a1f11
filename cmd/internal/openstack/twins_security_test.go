package openstack_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gophercloud/gophercloud/v2/openstack/identity/v3/tokens"

	"github.com/lockstep-storage/lockstep/cmd/internal/node/drills"
	"github.com/lockstep-storage/lockstep/cmd/internal/openstack"
)

// securityGroups is a Neutron that allows duplicate names, and a Nova 31.0.0 that builds nothing while there are any.
type securityGroups struct {
	mu      sync.Mutex
	groups  []object
	created int
	inUse   string // id
}

func (s *securityGroups) answer(r *http.Request, body string) (int, string) {
	last := path.Base(r.URL.Path)
	if last == "security-groups" && r.Method == http.MethodPost {
		time.Sleep(700 * time.Millisecond)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	var sent struct {
		Group object `json:"security_group"`
	}
	_ = json.Unmarshal([]byte(body), &sent) // most requests lack a body
	at := slices.IndexFunc(s.groups, func(g object) bool { return g["id"] == last })

	switch {
	case last == "servers":
		return s.boot(body), "{}"
	case last == "security-groups" && r.Method == http.MethodPost:
		s.created++
		s.groups = append(s.groups, object{"id": fmt.Sprint("new", 9-s.created), "name": sent.Group["name"], "created_at": time.Now().Format(time.RFC3339)})
	case r.Method == http.MethodDelete && at < 0:
		return http.StatusNotFound, "{}"
	case r.Method == http.MethodDelete && last == s.inUse:
		return http.StatusConflict, "{}"
	case r.Method == http.MethodDelete:
		s.groups = slices.Delete(s.groups, at, at+1)
	case r.Method == http.MethodPut:
		s.groups[at]["name"] = sent.Group["name"]
	}
	listed, _ := json.Marshal(object{"security_groups": s.groups})
	return http.StatusOK, string(listed)
}

func (s *securityGroups) boot(body string) int {
	names := map[any]bool{}
	exists := false
	for _, g := range s.groups {
		names[g["name"]] = true
		exists = exists || strings.Contains(body, fmt.Sprintf(`{"name":%q}`, g["id"]))
	}
	if !exists || len(names) < len(s.groups) {
		return http.StatusBadRequest
	}
	return http.StatusAccepted
}

// bootAtOnce has each of some nodes boot three test instances.
func (s *securityGroups) bootAtOnce(t *testing.T, nodes int) {
	t.Helper()
	var boots sync.WaitGroup
	for range nodes {
		cloud := cloudOf(answers(s.answer))
		cloud.Neutron = somewhere
		session, _ := cloud.Session(t.Context())
		var login tokens.CreateResult
		login.Header = http.Header{"X-Subject-Token": {"own"}}
		login.Body = object{"token": object{"project": object{"id": "service"}}}
		if err := session.SetTokenAndAuthResult(login); err != nil {
			t.Fatal(err)
		}
		nova := openstack.NewNova(cloud, somewhere)
		for range 3 {
			boots.Go(func() {
				if err := nova.Boot(t.Context(), drills.Order{Network: "n"}); err != nil {
					t.Error(err)
				}
			})
		}
	}
	boots.Wait()
}

func TestTestInstancesThatBootAtOnceShareOneSecurityGroup(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for nodes := 1; nodes <= 2; nodes++ {
			s := &securityGroups{}
			s.bootAtOnce(t, nodes)
			s.bootAtOnce(t, 1) // after a restart
			if len(s.groups) != 1 || s.created != nodes {
				t.Errorf("%d nodes have created %d groups, and left %v", nodes, s.created, s.groups)
			}
		}
	})
}

func TestDuplicatesOfEarlierDrillsAreRemoved(t *testing.T) {
	t.Parallel()
	s := &securityGroups{inUse: "kept", groups: []object{
		{"id": "b", "name": "lockstep-drill-n"},
		{"id": "a", "name": "lockstep-drill-n"},
		{"id": "kept", "name": "lockstep-drill-n"},
		{"id": "c", "name": "lockstep-drill-m"},
		{"id": "d", "name": "lockstep-drill-m"},
		{"id": "e", "name": "default"},
	}}
	s.bootAtOnce(t, 1)
	const want = "[map[id:a name:lockstep-drill-n] map[id:kept name:lockstep-drill-n-kept] map[id:c name:lockstep-drill-m] map[id:e name:default]]"
	if got := fmt.Sprint(s.groups); got != want {
		t.Errorf("got %s", got)
	}
}
