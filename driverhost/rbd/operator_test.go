//go:build ceph

package rbd_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/ceph/go-ceph/rados"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// command runs lockstep as an operator does.
func (n *nodes) command(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(n.Context(), 5*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, n.path("lockstep"), args...)
	cmd.Env, cmd.Stderr = append(os.Environ(), "LOCKSTEP_ADDR="+n.api.Address()), n.Output()
	out, err := cmd.Output()
	return string(out), err
}

func (n *nodes) succeeds(args ...string) string {
	n.Helper()
	out, err := n.command(args...)
	if err != nil {
		n.Fatalf("lockstep %q: %v\n%s", args, err, out)
	}
	return out
}

// shows repeats a command until it prints a text.
func (n *nodes) shows(within time.Duration, text string, args ...string) {
	n.Helper()
	n.eventually(within, strings.Join(args, " "), func() error {
		out, err := n.command(args...)
		if !strings.Contains(strings.Join(strings.Fields(out), " "), text) {
			return fmt.Errorf("got %s, %w; want %q", out, err, text)
		}
		n.Log(out)
		return nil
	})
}

// settlesASwitch switches a volume by hand, and brings it back.
func (n *nodes) settlesASwitch(a, b *rados.IOContext, one []driverhost.Volume) {
	n.Helper()
	n.mayTurnRound(one)
	end := time.Now().Add(time.Minute)
	n.switchByHand(a, b, one)
	want := n.sums(b, one)
	n.shows(time.Until(end), "lockstep cluster settle "+clusterName, "status")
	n.shows(time.Until(end), "lockstep cluster settle", "failover", clusterName, target, "--dry-run")
	if status, answer := n.send(http.MethodPost, "attachments", attachmentOf(one[0])); status < http.StatusBadRequest {
		n.Errorf("attach a stray: got %d %s", status, answer)
	}
	n.succeeds("cluster", "settle", clusterName, "--yes", "--wait")
	n.has(a, one, want)
	n.closed("b", one)
	n.leadsTo("default", one[0])
	n.writeAll(a, one, "settled")
	n.replicated(b, one, n.sums(a, one))
}

// rescue returns a new volume with what a returned site has of another.
func (n *nodes) rescue(v driverhost.Volume) []driverhost.Volume {
	n.Helper()
	n.shows(2*time.Minute, v.ID[:8], "lost-writes", "list", clusterName)
	var made struct{ ID string }
	if err := json.Unmarshal([]byte(n.succeeds("lost-writes", "rescue", clusterName, v.ID, "--wait", "-o", "json")), &made); err != nil {
		n.Fatal(err)
	}
	return []driverhost.Volume{{ID: made.ID}}
}
