package openstack_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/cmd/internal/openstack"
	"github.com/lockstep-storage/lockstep/fsm"
)

// storesCloud is a Glance with the stores a and b, which lists one image on each page, and a Nova whose
// servers are shelved unless their id is "running".
type storesCloud struct {
	images  []object
	refuses string   // the id of an image
	imports []string // the ids of the images, and the stores that were asked for
}

func (c *storesCloud) addShelved(ids ...string) {
	for _, id := range ids {
		c.images = append(c.images, object{
			"id": id, "name": id + "-shelved", "image_type": "snapshot", "instance_uuid": id, "size": 1, "stores": "a", "updated_at": time.Now(),
		})
	}
}

func (c *storesCloud) find(id string) int {
	return slices.IndexFunc(c.images, func(image object) bool { return image["id"] == id })
}

func (c *storesCloud) answer(r *http.Request, body string) (status int, answer any) {
	id := path.Base(strings.TrimSuffix(r.URL.Path, "/import"))
	switch {
	case strings.HasPrefix(r.URL.Path, "/v2.1/servers/") && id == "running":
		return http.StatusOK, object{"server": object{"id": id, "OS-EXT-STS:vm_state": "active"}}
	case strings.HasPrefix(r.URL.Path, "/v2.1/servers/"):
		return http.StatusOK, object{"server": object{"id": id, "OS-EXT-STS:vm_state": "shelved_offloaded"}}
	case id == "stores":
		return http.StatusOK, object{"stores": []object{{"id": "a"}, {"id": "b"}, {"id": "web", "read-only": "true"}}}
	case id == "images":
		from := c.find(r.URL.Query().Get("marker")) + 1
		return http.StatusOK, object{"images": c.images[from:min(from+1, len(c.images))], "next": "more"}
	case r.Method == http.MethodGet:
		return http.StatusOK, c.images[c.find(id)]
	}

	var asked struct {
		Method struct{ Name string }
		Stores []string
	}
	if json.Unmarshal([]byte(body), &asked) != nil || asked.Method.Name != "copy-image" {
		return http.StatusBadRequest, nil
	}
	c.imports = append(c.imports, fmt.Sprint(id, asked.Stores))
	if id == c.refuses {
		return http.StatusForbidden, nil
	}
	c.images[c.find(id)]["os_glance_importing_to_stores"] = "b"
	c.images[c.find(id)]["updated_at"] = time.Now()
	return http.StatusAccepted, nil
}

func (c *storesCloud) finishCopy(id string) {
	c.images[c.find(id)]["os_glance_importing_to_stores"] = ""
	c.images[c.find(id)]["stores"] = "a,b"
}

func (c *storesCloud) nova(stores ...string) *openstack.Nova {
	cloud := cloudOf(answers(func(r *http.Request, body string) (int, string) {
		status, answer := c.answer(r, body)
		text, err := json.Marshal(answer)
		if err != nil {
			return 0, ""
		}
		return status, string(text)
	}))
	cloud.Glance = somewhere
	cloud.ImageStores = stores
	return openstack.NewNova(cloud, somewhere)
}

func TestImagesOfShelvedInstancesAreCopiedAFewAtATime(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := &storesCloud{refuses: "refused"}
		c.addShelved("refused", "running", "backup", "1", "2", "3")
		c.images[c.find("backup")]["name"] = "nightly"
		copier := &openstack.ShelvedImageCopier{Nova: c.nova("a", "b"), Logger: hclog.NewNullLogger()}
		wantImports := func(when, want string) {
			t.Helper()
			c.imports = nil
			if err := copier.CopyImages(t.Context()); err != nil || fmt.Sprint(c.imports) != want {
				t.Errorf("%s: got %s, %v; want %s", when, c.imports, err, want)
			}
		}

		wantImports("at first", "[refused[b] 1[b] 2[b]]")
		wantImports("during two copies", "[]")
		c.finishCopy("1")
		wantImports("after a copy", "[3[b]]")
		c.finishCopy("3")
		wantImports("during the backoff", "[]")
		time.Sleep(2 * time.Hour)
		wantImports("after Glance has dropped a copy", "[refused[b] 2[b]]")
	})
}

// stateAfterFailover returns a cluster whose forced failover has left its primary site in some state.
func stateAfterFailover(t *testing.T, left fsm.OldSiteState) *fsm.State {
	t.Helper()
	const host = "n1@files"
	state := fsm.NewState()
	do := func(cmds ...fsm.Command) {
		for _, cmd := range cmds {
			if err := state.Apply(fsm.Meta{Index: state.Index() + 1, Term: 1}, cmd); err != nil {
				t.Fatalf("%T: %v", cmd, err)
			}
		}
	}
	do(fsm.FinalizeFormat{Format: fsm.Format},
		fsm.RegisterService{Host: host, Node: "n1", Cluster: "prod@files", Targets: []string{"site-b"}},
		fsm.MemberSwitched{Host: host, Epoch: 1, ActiveBackendID: "default"},
		fsm.RequestFailover{ID: "f", Cluster: "prod@files", Target: "site-b", Mode: fsm.Forced},
		fsm.MemberDrained{Failover: "f", Host: host},
		fsm.Assign{Failover: "f", Executor: host, Term: 1},
		fsm.Claim{Failover: "f", Attempt: 1, Host: host})
	do(fsm.FailoverCompleted{Failover: "f", Attempt: 1, ClaimIndex: state.Index(), OldSite: left})
	return state
}

func TestNoImageIsCopiedWhileASiteIsLost(t *testing.T) {
	t.Parallel()
	for left, want := range map[fsm.OldSiteState]string{fsm.OldSiteUnreachable: "[]", fsm.OldSiteClosed: "[1[b]]"} {
		synctest.Test(t, func(t *testing.T) {
			c := &storesCloud{}
			c.addShelved("1")
			state := stateAfterFailover(t, left)
			copier := &openstack.ShelvedImageCopier{
				Nova: c.nova("a", "b"), Leads: func() bool { return true }, State: func() *fsm.State { return state }, Logger: hclog.NewNullLogger(),
			}

			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
			defer cancel()
			if err := copier.Run(ctx); err != nil || fmt.Sprint(c.imports) != want {
				t.Errorf("the former primary is %s: got %s, %v; want %s", left, c.imports, err, want)
			}
		})
	}
}

func TestAStoreThatGlanceLacksIsNamed(t *testing.T) {
	t.Parallel()
	_, err := (&storesCloud{}).nova("a", "typo").ImageInventory(t.Context())
	if err == nil || !strings.Contains(err.Error(), `"typo", only a, b: check openstack.image_stores`) {
		t.Errorf("got %v", err)
	}
}

func TestNoImageIsCopiedIntoAStoreThatNobodyHasNamed(t *testing.T) {
	t.Parallel()
	c := &storesCloud{}
	c.addShelved("1")
	copier := &openstack.ShelvedImageCopier{Nova: c.nova(), Logger: hclog.NewNullLogger()}
	if err := copier.CopyImages(t.Context()); err != nil || len(c.imports) > 0 {
		t.Errorf("got %s, %v", c.imports, err)
	}
}
