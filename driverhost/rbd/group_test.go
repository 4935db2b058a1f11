//go:build ceph

package rbd_test

import (
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ceph/go-ceph/rados"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/driverhost"
)

// TestGroupFailsOverAlone forces a group away from a site that works, and brings it back. A server
// of another volume must write there all the time.
func TestGroupFailsOverAlone(t *testing.T) {
	l := newLab(t)
	a, b := l.client("a"), l.client("b")
	n := l.startNodes(ours)
	others := n.create(2)
	group := n.group()
	members := n.createIn(group, 2)
	l.writeAll(a, members, "before the failover")
	want := l.sums(a, members)
	l.replicated(b, members, want)
	l.mayTurnRound(members)
	stays, leaves := l.server("a", others[0]), l.server("a", members[0])

	n.moveGroup(group, target, client.Forced)
	l.has(b, members, want)
	l.eventually(time.Minute, "the group's server is cut off", leaves.cutOff)
	l.closed("a", members)
	l.closed("b", others[1:])
	n.leadsTo(target, members[0])
	n.leadsTo("default", others[1])
	members = append(members, n.createIn(group, 1)...)
	l.writeAll(b, members, "after the failover")
	l.writeAll(a, others[1:], "while the group is away")
	want = l.sums(b, members)

	n.moveGroup(group, "default", client.Planned)
	l.has(a, members, want)
	l.closed("b", members)
	l.writeAll(a, members, "after the failback")
	l.replicated(b, others[1:], l.sums(a, others[1:]))
	l.writes(stays)
}

// TestG17_GroupLeavesALostSite loses the site of a group. When it returns, the members must close
// it by themselves, and keep what only it has until an operator gives that up.
func TestG17_GroupLeavesALostSite(t *testing.T) {
	l := newLab(t)
	a, b := l.client("a"), l.client("b")
	n := l.startNodes(ours)
	others := n.create(1)
	group := n.group()
	members := n.createIn(group, 1)
	l.writeAll(a, members, "first")
	want := l.sums(a, members)
	l.mayTurnRound(members)
	n.moveGroup(group, target, client.Planned)
	l.has(b, members, want)
	l.writeAll(b, members, "at both sites")
	want = l.sums(b, members)
	l.replicated(a, members, want)
	l.server("b", members[0]) // what it writes last, only its site has

	l.control("kill b")
	n.moveGroup(group, "default", client.Forced)
	l.has(a, members, want)
	l.writeAll(a, members, "after the disaster")
	newest := l.sums(a, members)

	l.control("start b")
	aside := n.asideAt(target, 1)
	b = l.client("b")
	l.closed("b", members)
	l.has(b, members, want)
	if f := n.requestGroup(group, target, client.Forced); f.Phase != client.PhaseFailed {
		t.Fatalf("a failover to older data: got %+v, want that it fails", f)
	}
	n.create(1) // the refusal has fenced no member
	if err := n.api.DiscardAside(t.Context(), clusterName, target, aside.Mark); err != nil {
		t.Fatal(err)
	}
	n.asideAt(target, 0)
	l.replicated(b, members, newest)
	l.has(a, members, newest)
	l.writeAll(a, others, "it has never moved")
}

// TestGroupMovesWithItsBackend fails over the backend to the site where a group works already.
func TestGroupMovesWithItsBackend(t *testing.T) {
	l := newLab(t)
	a, b := l.client("a"), l.client("b")
	n := l.startNodes(ours)
	others := n.create(1)
	group := n.group()
	members := n.createIn(group, 1)
	l.mayTurnRound(members)
	n.moveGroup(group, target, client.Planned)
	l.writeAll(b, members, "at its own site")
	l.writeAll(a, others, "at the backend's site")
	all, want := []driverhost.Volume{members[0], others[0]}, l.sums(b, members)+"\n"+l.sums(a, others)
	user := l.server("b", members[0])

	n.switchOver(target)
	l.has(b, all, want)
	l.writes(user)
	_ = user.cmd.Process.Kill()
	n.switchOver("default")
	l.has(a, all, want)
	n.leadsTo("default", members[0])
	l.writeAll(a, all, "together again")
}

// has checks the data of volumes at a site.
func (l *lab) has(pool *rados.IOContext, all []driverhost.Volume, want string) {
	l.Helper()
	if got := l.sums(pool, all); got != want {
		l.Errorf("the site has\n%s\nwant\n%s", got, want)
	}
}

// writes checks that a server still writes. It ends with its first error.
func (l *lab) writes(s *server) {
	l.Helper()
	now := time.Now()
	l.eventually(30*time.Second, "the server still writes", func() error {
		if s.since(now) == 0 {
			return errors.New("no write was acknowledged")
		}
		return nil
	})
}

type object = map[string]any

// group creates a replication group, and returns its id.
func (n *nodes) group() string {
	n.Helper()
	var made map[string]struct{ ID string }
	n.ask(http.MethodPost, "group_types", object{"group_type": object{"name": "g", "group_specs": object{"group_replication_enabled": "<is> True"}}}, &made)
	n.ask(http.MethodPost, "groups", object{"group": object{"name": "g", "group_type": made["group_type"].ID, "volume_types": []string{"replicated"}}}, &made)
	id := made["group"].ID
	n.ask(http.MethodPost, "groups/"+id+"/action", object{"enable_replication": object{}}, nil)
	return id
}

// createIn is create for a group.
func (n *nodes) createIn(group string, count int) (all []driverhost.Volume) {
	n.Helper()
	for range count {
		var made map[string]struct{ ID string }
		n.ask(http.MethodPost, "volumes", object{"volume": object{"size": 1, "volume_type": "replicated", "group_id": group}}, &made)
		all = append(all, driverhost.Volume{ID: made["volume"].ID})
	}
	n.available(all)
	return all
}

func (n *nodes) requestGroup(group, site, mode string) client.Failover {
	n.Helper()
	return n.follow(client.FailoverRequest{Cluster: clusterName, Group: group, BackendID: site, Mode: mode, AllowWorkingSite: true, Reason: "test"})
}

// moveGroup fails over a group, and checks that its backend stays at the primary.
func (n *nodes) moveGroup(group, site, mode string) {
	n.Helper()
	if f := n.requestGroup(group, site, mode); f.Phase != client.PhaseDone || f.Partial() {
		n.Fatalf("got %+v, want a complete failover", f)
	}
	n.settled("default")
}

// asideAt waits until a site has set so many images aside.
func (n *nodes) asideAt(site string, copies uint64) (aside client.Aside) {
	n.Helper()
	n.eventually(2*time.Minute, fmt.Sprintf("%d images set aside", copies), func() error {
		cl, err := n.api.Cluster(n.Context(), clusterName)
		for _, s := range cl.Sites {
			if aside = s.Aside; s.BackendID == site && aside.Copies == copies {
				return nil
			}
		}
		return fmt.Errorf("got %+v, %w", cl.Sites, err)
	})
	return aside
}

// mayTurnRound waits until the mirror daemon of site a has registered with the journals of the
// copies at site b. Without that, Ceph takes a planned failover to b for a split brain.
func (l *lab) mayTurnRound(all []driverhost.Volume) {
	l.Helper()
	for _, v := range all {
		l.eventually(2*time.Minute, "known to both daemons", func() error {
			conf := filepath.Join(l.dir, "b", "ceph.conf")
			out, err := exec.CommandContext(l.Context(), "rbd", "--conf", conf, "journal", "status", "--pool=volumes", "--image=volume-"+v.ID, "--format=json").CombinedOutput()
			if err != nil || strings.Count(string(out), `"state":"connected"`) < 2 { // the first client is the image itself
				return errors.Join(err, fmt.Errorf("the journal has %s", out))
			}
			return nil
		})
	}
}
