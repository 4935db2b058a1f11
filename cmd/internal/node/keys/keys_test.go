package keys_test

import (
	"context"
	"io"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/keys"
	"github.com/lockstep-storage/lockstep/fsm"
)

// cloud is a state and a Barbican. Each key is named after the answer to it.
type cloud struct {
	keys.Barbican

	state   atomic.Pointer[fsm.State]
	silent  atomic.Bool
	deleted chan string
}

func (*cloud) User(context.Context) (string, error) { return "nodes", nil }

func (c *cloud) Secret(ctx context.Context, _, id string) ([]byte, error) {
	if c.silent.Load() {
		<-ctx.Done()
	}
	if status, err := strconv.Atoi(id); err == nil {
		return nil, &api.BarbicanRefusal{Status: status}
	}
	return []byte(id), ctx.Err()
}

func (c *cloud) Delete(_ context.Context, token, id string) error {
	if c.silent.Load() {
		return io.EOF
	}
	c.deleted <- token + " deletes " + id
	return nil
}

// after applies some commands, and returns what is deleted within a minute.
func (c *cloud) after(t *testing.T, cmds ...fsm.Command) string {
	t.Helper()
	s := c.state.Load().Clone()
	for _, cmd := range cmds {
		if err := s.Apply(fsm.Meta{Index: s.Index() + 1}, cmd); err != nil {
			t.Fatal(err)
		}
	}
	c.state.Store(s)
	select {
	case said := <-c.deleted:
		return said
	case <-time.After(time.Minute):
		return ""
	}
}

func (c *cloud) end(problem string) fsm.Command {
	return fsm.EndOperation{Operation: c.state.Load().Index(), Host: "n@b", Epoch: 1, Error: problem}
}

func TestAKeyIsDeletedOnlyAfterItsVolume(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := &cloud{deleted: make(chan string, 9)}
		c.state.Store(fsm.NewState())
		k := keys.New(c, c.state.Load, hclog.NewNullLogger())
		go func() { _ = k.Run(t.Context()) }()
		c.after(t, fsm.FinalizeFormat{Format: fsm.Format}, fsm.RegisterService{Host: "n@b", Node: "n"},
			fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "t", Name: "t", Encryption: fsm.Encryption{ID: "e"}}},
			fsm.CreateVolume{Volume: fsm.Volume{ID: "v", Size: 1, Host: "n@b", VolumeType: "t", KeyID: "key"}})
		c.after(t, c.end(""), fsm.DeleteVolume{ID: "v"})
		k.Release("alice", "v", "key")
		early := c.after(t) + c.after(t, c.end("busy")) + c.after(t, fsm.DeleteVolume{ID: "v"})
		k.Release("bob", "v", "key")
		c.silent.Store(true)
		c.after(t, c.end(""))
		c.silent.Store(false)
		late := c.after(t)

		k.Release("carol", "forgotten", "other")
		restored, _ := fsm.Recover(c.state.Load().Clone(), fsm.Recovery{Node: "n", Index: 99, At: fsm.TimeOf(time.Now())}, fsm.Directory{})
		c.state.Store(restored)
		if wrong := early + c.after(t); wrong != "" || late != "bob deletes key" {
			t.Errorf("at a wrong time %q, and at the right one %q", wrong, late)
		}
	})
}

func TestACheckCountsOnlyKeysThatBarbicanGives(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, volumes := &cloud{}, []fsm.Volume{{ID: "a", KeyID: "good"}, {ID: "b", KeyID: "403"}, {ID: "c", KeyID: "404"}}
		k := keys.New(c, nil, hclog.NewNullLogger())
		if r := k.Check(t.Context(), volumes); len(r.Lacking) != 2 || !strings.Contains(r.Lacking[0].Why, "--user nodes") || r.Unchecked != nil {
			t.Errorf("got %+v", r)
		}
		c.silent.Store(true)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if r := k.Check(ctx, volumes); len(r.Unchecked) != len(volumes) {
			t.Errorf("without Barbican, got %+v", r)
		}
	})
}
