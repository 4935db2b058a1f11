package apitest

import (
	"net/http"
	"testing"

	"github.com/lockstep-storage/lockstep/api"
)

// CreateVolume creates a volume and returns its id.
func CreateVolume(t *testing.T, c *Client, fields obj) string {
	t.Helper()
	got := c.Do(http.MethodPost, "/v3/volumes", obj{"volume": fields})
	WantStatus(t, got, http.StatusAccepted)
	id, _ := got.At(t, "volume", "id").(string)
	return id
}

// CreateReplicatedType creates the volume type "replicated".
func CreateReplicatedType(t *testing.T, c *Client) {
	t.Helper()
	WantStatus(t, c.Do(http.MethodPost, "/v3/types", obj{"volume_type": obj{
		"name": "replicated", "extra_specs": obj{"replication_enabled": "<is> True"},
	}}), http.StatusOK)
}

// GroupClient asks a node that has a group type of each kind and a volume type that is
// replicated, and knows their ids.
type GroupClient struct {
	*Client
	N                            *Node
	Plain, Replicating, Mirrored string
}

// NewGroupClient returns a client of a new node.
func NewGroupClient(t *testing.T) *GroupClient {
	t.Helper()
	n := NewNode(t)
	s := NewServer(t, n, func(cfg *api.Config) { cfg.Admin = func(user string) bool { return user == "admin" } })
	c := &GroupClient{Client: NewClient(t, s), N: n}
	c.Plain = c.Created("group_type", c.Do(http.MethodPost, "/v3/group_types", obj{"group_type": obj{"name": "plain"}}))
	c.Replicating = c.Created("group_type", c.Do(http.MethodPost, "/v3/group_types", obj{"group_type": obj{
		"name": "replicating", "group_specs": obj{"consistent_group_replication_enabled": "<is> True"},
	}}))
	c.Mirrored = c.Created("volume_type", c.Do(http.MethodPost, "/v3/types", obj{"volume_type": obj{
		"name": "mirrored", "extra_specs": obj{"replication_enabled": "<is> True"},
	}}))
	return c
}

// Created returns the id of the record in an answer, which must be a success.
func (c *GroupClient) Created(noun string, a Answer) string {
	c.T.Helper()
	id, ok := a.At(c.T, noun, "id").(string)
	if !ok || a.Status/100 != 2 {
		c.T.Fatalf("create %s: %d %s", noun, a.Status, a.Body)
	}
	return id
}

// Group creates a group of a group type and returns its id.
func (c *GroupClient) Group(kind string) string {
	c.T.Helper()
	return c.Created("group", c.Do(http.MethodPost, "/v3/groups", obj{"group": obj{"name": "g", "group_type": kind, "volume_types": []string{c.Mirrored}}}))
}

// Act sends an action to a group.
func (c *GroupClient) Act(id, action string, args obj) Answer {
	c.T.Helper()
	return c.Do(http.MethodPost, "/v3/groups/"+id+"/action", obj{action: args})
}
