package v1_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

const ownInstance = "/v1/own/instances/" + apitest.PointInstance

// newOwnersCloud has the default policies, and a stopped instance with the point p1.
func newOwnersCloud(t *testing.T) *openCloud {
	t.Helper()
	n := apitest.NewNode(t)
	n.AddTwoDisks(t)
	n.TakePoint(t, "p1", time.Now().Add(-time.Hour))
	nova := novatest.New(nil, "c1")
	if err := nova.Add(instances.Server{ID: apitest.PointInstance, Name: "db", Project: apitest.Project, Host: "c1", State: instances.Stopped}); err != nil {
		t.Fatal(err)
	}
	server := apitest.NewServer(t, n, func(c *api.Config) {
		c.Compute = nova
		c.Authenticator = apitest.People{
			"owner":    {User: "owner", Project: apitest.Project, Roles: []string{auth.RoleMember}},
			"reader":   {User: "reader", Project: apitest.Project, Roles: []string{auth.RoleReader}},
			"stranger": {User: "stranger", Project: "another", Roles: []string{auth.RoleMember}},
		}
	})
	return &openCloud{T: t, node: n, nova: nova, handler: server.Handler()}
}

// answerTo requires a status, and that the answer tells an owner nothing about the deployment.
func answerTo[T any](c *openCloud, want int, request, body string) (answer T) {
	c.Helper()
	status, text := c.ask("owner", request, body)
	if status != want {
		c.Fatalf("%s: %d %s, want %d", request, status, text, want)
	}
	for _, private := range []string{apitest.ClusterAA, "lockstep ", "vol1", "the driver's words"} {
		if strings.Contains(text, private) {
			c.Errorf("%s shows %q: %s", request, private, text)
		}
	}
	if text != "" {
		if err := json.Unmarshal([]byte(text), &answer); err != nil {
			c.Fatal(err)
		}
	}
	return answer
}

func (c *openCloud) begin(route, body string) client.OwnTask {
	c.Helper()
	return answerTo[client.OwnTasks](c, http.StatusAccepted, "POST "+ownInstance+route, body).Tasks[0]
}

func (c *openCloud) wantTask(task client.OwnTask, want client.TaskState) {
	c.Helper()
	if now := answerTo[client.OwnTask](c, http.StatusOK, "GET "+ownInstance+"/tasks/"+task.ID, ""); now.State != want {
		c.Errorf("the task is %+v, want %s", now, want)
	}
}

func (c *openCloud) wantRefusal(status int, route, body, field string) {
	c.Helper()
	before := c.node.Known().PointHistory(apitest.ClusterAA, apitest.PointInstance)
	refusal := answerTo[client.Error](c, status, "POST "+ownInstance+route, body)
	after := c.node.Known().PointHistory(apitest.ClusterAA, apitest.PointInstance)
	if refusal.Field != field || len(after.Points) != len(before.Points) || len(after.Saves) != len(before.Saves) {
		c.Errorf("%s %s: %+v, want no change and the field %q", route, body, refusal, field)
	}
}

func (c *openCloud) ownCopies() (rows []string) {
	c.Helper()
	for _, row := range answerTo[client.OwnCopies](c, http.StatusOK, "GET "+ownInstance+"/copies", "").Copies {
		rows = append(rows, strings.Join([]string{string(row.Kind), row.Name, string(row.State)}, ":"))
	}
	return rows
}

func (c *openCloud) wantCopies(want string) {
	c.Helper()
	if got := strings.Join(c.ownCopies(), " "); got != want {
		c.Errorf("the copies are %q, want %q", got, want)
	}
}

func TestAnOwnerSavesRestoresAndDiscardsByDefault(t *testing.T) {
	t.Parallel()
	c := newOwnersCloud(t)
	if own := answerTo[client.OwnInstance](c, http.StatusOK, "GET "+ownInstance, ""); len(own.Disks) != 2 || own.Name != "db" {
		t.Errorf("the instance is %+v", own)
	}

	if own := answerTo[client.OwnInstance](c, http.StatusOK, "GET /v1/own/instances/data", ""); len(own.Disks) != 1 || own.Name != "db-data" {
		t.Errorf("the volume is %+v", own)
	}

	save := c.begin("/points", `{"name": "before upgrade"}`)
	c.wantTask(save, client.TaskRunning)
	c.wantCopies("saved_point:before upgrade:busy point::usable")
	c.node.TrySave(t, "")
	c.wantTask(save, client.TaskDone)

	// The listed time selects the point too. The restore ends for her only when she can start the instance.
	saved := answerTo[client.OwnCopies](c, http.StatusOK, "GET "+ownInstance+"/copies", "").Copies[0]
	restore := c.begin("/restore", `{"point": "`+saved.At.UTC().Format(time.DateTime)+`"}`)
	c.node.TryRollback(t, "the driver's words")
	c.wantTask(restore, client.TaskRunning)
	c.node.TryRollback(t, "")
	c.wantTask(restore, client.TaskRunning)
	if err := c.nova.Unlock(t.Context(), apitest.PointInstance); err != nil {
		t.Fatal(err)
	}
	c.wantTask(restore, client.TaskDone)

	answerTo[obj](c, http.StatusNoContent, "POST "+ownInstance+"/discard", `{"point": "`+restore.ID+`"}`)
	c.wantCopies("saved_point:before upgrade:usable point::usable")
	answerTo[obj](c, http.StatusNoContent, "POST "+ownInstance+"/discard", `{"point": "before upgrade"}`)
	c.wantRefusal(http.StatusConflict, "/discard", `{"point": "p1"}`, "")
	c.wantCopies("point::usable")
}

func TestAFailedSaveStaysListedWithoutTheDriversWords(t *testing.T) {
	t.Parallel()
	c := newOwnersCloud(t)
	for _, name := range []string{"0ed222ea", "kept-0ed222ea-1", "2h", "2027-01-10 12:00", " "} {
		c.wantRefusal(http.StatusBadRequest, "/points", `{"name": "`+name+`"}`, "name")
	}
	save := c.begin("/points", `{"name": "a"}`)
	c.wantRefusal(http.StatusConflict, "/points", `{"name": "b"}`, "")
	c.node.TrySave(t, "the driver's words")
	c.wantTask(save, client.TaskFailed)
	c.wantCopies("saved_point:a:unusable point::usable")

	c.wantRefusal(http.StatusNotFound, "/restore", `{"point": "a"}`, "point")
	answerTo[obj](c, http.StatusNoContent, "POST "+ownInstance+"/discard", `{"point": "a"}`)
	c.wantCopies("point::usable")
}

func TestAnOwnerMustConsentToAGapAndToALeftOutDisk(t *testing.T) {
	t.Parallel()
	c := newOwnersCloud(t)
	c.wantRefusal(http.StatusConflict, "/restore", `{"point": "1m"}`, "allow_gap")

	c.nova.Edit(apitest.PointInstance, func(g *novatest.Guest) { g.LocalDisk = true })
	c.wantRefusal(http.StatusConflict, "/points", `{"name": "a"}`, "allow_partial")
	c.wantRefusal(http.StatusConflict, "/restore", `{"point": "1m", "allow_gap": true}`, "allow_partial")
	c.begin("/points", `{"name": "a", "allow_partial": true}`)
	c.begin("/restore", `{"point": "1m", "allow_gap": true, "allow_partial": true}`)
}

func TestAnOwnersCopiesAreAdmittedTogether(t *testing.T) {
	t.Parallel()
	c := newOwnersCloud(t)
	allow := func(more int64) {
		limit := fsm.Limit{Resource: fsm.ResourceVolumes, Max: c.node.Known().Usage(apitest.Project).Volumes + more}
		c.node.Do(t, fsm.SetQuota{ProjectID: apitest.Project, Limits: []fsm.Limit{limit}})
	}
	allow(1)
	before := c.node.Count()
	c.wantRefusal(http.StatusRequestEntityTooLarge, "/copies", `{"point": "p1"}`, "")
	if c.node.Count() != before {
		t.Error("a part of the copies has begun")
	}

	allow(2)
	copied := c.begin("/copies", `{"point": "p1"}`)
	c.wantTask(copied, client.TaskRunning)
	c.node.Locate(t)
	c.wantTask(copied, client.TaskDone)
}

func TestG29_OnlyItsMembersChangeTheCopiesOfAnInstance(t *testing.T) {
	t.Parallel()
	c := newOwnersCloud(t)
	before := c.node.Count()
	for route, body := range map[string]string{"/points": `{"name": "a"}`, "/restore": `{"point": "p1"}`, "/copies": `{"point": "p1"}`, "/discard": `{"point": "p1"}`} {
		for user, want := range map[string]int{"stranger": http.StatusNotFound, "reader": http.StatusForbidden} {
			if status, answer := c.ask(user, "POST "+ownInstance+route, body); status != want || c.node.Count() != before {
				t.Errorf("%s by a %s: %d %s", route, user, status, answer)
			}
		}
	}

	// A point with a disk that another project has now is for operators.
	c.node.Do(t, fsm.DeleteAttachments{VolumeID: "data", ID: "of-data"})
	c.node.Locate(t)
	c.node.Do(t, fsm.CreateTransfer{Transfer: fsm.Transfer{ID: "t", VolumeID: "data", ProjectID: apitest.Project}},
		fsm.AcceptTransfer{ID: "t", ProjectID: "another"})
	c.wantCopies("")
	c.wantRefusal(http.StatusNotFound, "/copies", `{"point": "p1"}`, "point")
}
