package storage

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// inError reports whether a status of a volume or snapshot says that something went wrong.
func inError(status string) bool { return strings.HasPrefix(status, "error") }

// problemOf returns why a volume is in error. It is zero for a volume that has just been deleted.
func problemOf(ctx context.Context, c *client.Client, id string) (client.VolumeProblem, error) {
	p, err := c.VolumeProblem(ctx, id)
	if refused, ok := errors.AsType[*client.Error](err); ok && refused.Code == client.CodeNotFound {
		return client.VolumeProblem{}, nil
	}
	return p, err
}

// checkEnd returns an error with the reason if status is an error status. The status is that of the snapshot, or of
// the volume if snapshot is empty.
func checkEnd(ctx context.Context, c *client.Client, volume, snapshot, status string) error {
	if !inError(status) {
		return nil
	}

	subject := "volume " + volume
	reason := ""
	p, err := problemOf(ctx, c, volume)
	if snapshot != "" {
		subject = "snapshot " + snapshot
		if i := slices.IndexFunc(p.Snapshots, func(s client.SnapshotProblem) bool { return s.ID == snapshot }); i >= 0 {
			reason = p.Snapshots[i].Reason
		}
	} else if err == nil {
		reason = p.Reason
	}

	if reason == "" {
		reason = fmt.Sprintf("'lockstep volume show %s' says why", volume)
	}
	return fmt.Errorf("%s ended in status %s: %s", subject, status, reason)
}

// warnUnreplicated tells the user that a new volume will not fail over, and how to create one that does. Otherwise
// the user would learn that only when the site is lost. It says nothing if the cluster has no other site, or if the
// user may not see the cluster.
func warnUnreplicated(ctx context.Context, a *term.App, c *client.Client, v client.Volume) {
	var replicated []string // types whose volumes are replicated
	for t, err := range c.VolumeTypes(ctx) {
		if err != nil {
			return
		}
		if t.ExtraSpecs[client.SpecReplicated] != client.SpecYes {
			continue
		}
		if t.Name == v.VolumeType {
			return
		}
		replicated = append(replicated, t.Name)
	}

	clusters, err := c.AllClusters(ctx, client.Stale)
	if err != nil {
		return
	}
	i := slices.IndexFunc(clusters, func(cl client.Cluster) bool { return len(cl.Targets) > 0 && mayHold(cl, v) })
	if i < 0 {
		return
	}

	a.Err.Say(fmt.Sprintf("warning: the type %s does not replicate its volumes, so this one cannot be used after a failover of %s", v.VolumeType, clusters[i].Name))
	if len(replicated) == 0 {
		a.Err.Say("hint: an admin can have new volumes replicated: lockstep volume type default --replicated")
		return
	}
	a.Err.Say("hint: for a volume that fails over, pass --type " + replicated[0])
}

// mayHold reports whether a volume may be in a cluster. The API shows a volume's host only to some users, and
// without the host any cluster is possible.
func mayHold(cl client.Cluster, v client.Volume) bool {
	host, _, _ := strings.Cut(v.Host, "#") // without the pool
	return host == "" || slices.ContainsFunc(cl.Members, func(m client.ClusterMember) bool { return m.Host == host })
}
