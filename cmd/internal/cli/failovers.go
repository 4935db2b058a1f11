package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/client/postmortem"
)

func (a *app) failovers() *cobra.Command {
	var cluster string
	var limit int
	list := &cobra.Command{
		Use: "list", Short: "List failovers, newest first", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return a.failoverList(cmd, cluster, limit) },
	}
	list.Flags().StringVar(&cluster, "cluster", "", "list only the failovers of this cluster")
	list.Flags().IntVar(&limit, "limit", 50, "maximum number of failovers to list")
	all := parent("failovers", "List, show, export, abort and watch failovers", a.mayBeStale(list),
		a.mayBeStale(&cobra.Command{
			Use: "show ID", Short: "Show a failover and the state of each member", Args: arguments("ID"),
			RunE: func(cmd *cobra.Command, args []string) error { return a.failoverShow(cmd, args[0]) },
		}),
		a.failoverExport(),
		a.takesReason(&cobra.Command{
			Use: "abort ID", Short: "Abort a failover that has not promoted anything yet", Args: arguments("ID"),
			RunE: func(cmd *cobra.Command, args []string) error { return a.failoverAbort(cmd, args[0]) },
		}),
		&cobra.Command{
			Use: "watch ID", Short: "Wait for the end of a failover and show its progress", Args: arguments("ID"),
			RunE: func(cmd *cobra.Command, args []string) error {
				c, ctx, cancel, err := a.clientFor(cmd, waitTimeout)
				if err != nil {
					return err
				}
				defer cancel()
				id, err := idOf(ctx, c, args[0])
				if err != nil {
					return err
				}
				return a.watch(ctx, c, client.Failover{ID: id})
			},
		},
	)
	all.Long = all.Short + ". ID may be \"" + latest + "\", except for abort."
	return all
}

// latest stands for the ID of the failover that was requested last.
const latest = "latest"

func idOf(ctx context.Context, c *client.Client, id string) (string, error) {
	if id != latest {
		return id, nil
	}
	for f, err := range c.Failovers(ctx, "") {
		return f.ID, err
	}
	return "", errors.New("there has been no failover yet")
}

func named(ctx context.Context, c *client.Client, id string) (client.Failover, error) {
	id, err := idOf(ctx, c, id)
	if err != nil {
		return client.Failover{}, err
	}
	return c.Failover(ctx, id)
}

func (a *app) failoverList(cmd *cobra.Command, cluster string, limit int) error {
	if limit < 1 {
		return usage("--limit %d: must be at least 1", limit)
	}
	c, ctx, cancel, err := a.reader(cmd)
	if err != nil {
		return err
	}
	defer cancel()
	list := []client.Failover{}
	for f, err := range c.Failovers(ctx, cluster) {
		if err != nil {
			return err
		}
		if len(list) >= limit {
			break
		}
		list = append(list, f)
	}
	if cluster != "" && len(list) == 0 { // the name may be misspelled
		if _, err := c.Cluster(ctx, cluster); err != nil {
			return err
		}
	}
	return a.show(list, func(w io.Writer) error {
		t := table{header: []string{"ID", "CLUSTER", "FROM", "TO", "MODE", "PHASE", "REQUESTED", "TOOK"}}
		for _, f := range list {
			t.add(f.ID, f.Subject(), f.From, f.Target, f.Mode, f.Phase, clock(f.RequestedAt), duration(f))
		}
		return printWithErrors(w, t, list, func(f client.Failover) (string, string) { return f.ID, f.Error })
	})
}

func (a *app) failoverShow(cmd *cobra.Command, id string) error {
	c, ctx, cancel, err := a.reader(cmd)
	if err != nil {
		return err
	}
	defer cancel()
	f, err := named(ctx, c, id)
	if err != nil {
		return err
	}
	c.NameVolumes(ctx, f.Results.Volumes)
	return a.show(f, func(w io.Writer) error { return printFailover(w, f) })
}

func printFailover(w io.Writer, f client.Failover) error {
	var t table
	t.add("failover", f.ID)
	t.add("cluster", f.Subject())
	t.add("sites", f.From+" -> "+f.Target)
	t.add("mode", f.Mode)
	t.add("phase", f.Phase)
	t.add("attempt", fmt.Sprint(f.Attempt))
	t.add("executor", f.Executor)
	t.add("epoch", fmt.Sprint(f.Epoch))
	stayed := count(f.Results.NotFollowed(), "volume")
	if n := f.Results.Unreplicated; n > 0 {
		stayed += fmt.Sprintf(", %d of them without replication", n)
	}
	t.add("not followed", stayed)
	t.add("reason", f.Reason)
	t.add("requested", strings.TrimSpace(clock(f.RequestedAt)+" "+f.RequestedBy))
	t.add("finished", clock(f.FinishedAt))
	t.add("error", f.Error)
	if err := t.print(w); err != nil {
		return err
	}
	if err := printFailed(w, f.Results); err != nil || len(f.Members) == 0 {
		return err
	}
	fmt.Fprintln(w)
	members := table{header: []string{"MEMBER", "UP", "STATE", "REPORTED", "AT"}}
	for _, m := range f.Members {
		members.add(m.Host, known(m.Up), m.State, site(m.Epoch, m.ActiveBackendID), clock(m.At))
	}
	return printWithErrors(w, members, f.Members, func(m client.FailoverMember) (string, string) { return m.Host, m.Error })
}

// printFailed lists the volumes that did not follow the failover.
func printFailed(w io.Writer, r client.FailoverResults) error {
	if len(r.Volumes) == 0 {
		return nil
	}
	fmt.Fprintln(w)
	volumes := table{header: []string{"VOLUME THAT DID NOT FOLLOW", "REASON"}}
	for _, v := range r.Volumes {
		volumes.add(withReason(v.ID, v.Name), v.Reason)
	}
	if more := r.NotFollowed() - min(r.NotFollowed(), uint64(len(r.Volumes))); more > 0 {
		volumes.add(fmt.Sprintf("and %d more", more), "")
	}
	return volumes.print(w)
}

func (a *app) failoverAbort(cmd *cobra.Command, id string) error {
	c, ctx, cancel, err := a.client(cmd)
	if err != nil {
		return err
	}
	defer cancel()
	f, err := c.AbortFailover(ctx, id)
	if err != nil {
		return err
	}
	return a.show(f, func(w io.Writer) error {
		_, err := fmt.Fprintf(w, "aborted %s of %s: it stays on %s\n", f.ID, f.Subject(), f.From)
		return err
	})
}

// watch shows a failover until it ends, and returns the outcome as an error with an exit
// code.
func (a *app) watch(ctx context.Context, c *client.Client, f client.Failover) error {
	p, begin, stopped := a.progress(), time.Now(), false
	var last client.Failover
	var err error
	watchingLeader(ctx, c, func(reason []string) {
		stopped = len(reason) > 0
		p.warn(reason, time.Since(begin))
	}, func() { last, err = follow(ctx, c, f, p) })
	if last.Phase == "" { // the first request failed, and no record of the failover is known
		return err
	}
	if showErr := a.show(last, func(w io.Writer) error { return printEnd(w, last) }); showErr != nil {
		return showErr
	}
	if err != nil {
		known := "is still " + last.Phase + "; it continues"
		switch {
		case stopped:
			known = "was " + last.Phase + " when it was last seen; it continues once there is a leader"
		case !errors.Is(err, errDeadline) && !errors.Is(err, context.Canceled):
			known = fmt.Sprintf("was %s when it was last seen (%s); it continues", last.Phase, err)
		}
		return &exitError{code: ExitRunning, err: fmt.Errorf("failover %s %s: watch it with lockstep failovers watch %s", last.ID, known, last.ID)}
	}
	a.showSites(ctx, c, last)
	return verdict(last)
}

// printEnd prints the outcome of a failover with its time. It does not say where the
// cluster is now, because a later failover may have moved it.
func printEnd(w io.Writer, f client.Failover) error {
	if f.Phase != client.PhaseDone {
		return nil
	}
	if unneeded(f) {
		_, err := fmt.Fprintf(w, "%s already worked at %s: nothing has changed\n", f.Subject(), f.Target)
		return err
	}
	when := ""
	if took := duration(f); took != "" {
		when = fmt.Sprintf(", at %s, after %s", clock(f.FinishedAt), took)
	}
	_, err := fmt.Fprintf(w, "%s switched to %s, epoch %d%s\n", f.Subject(), f.Target, f.Epoch, when)
	for _, m := range f.Members {
		if !m.Stayed() && m.State != client.MemberSwitched {
			fmt.Fprintf(w, "%s is down; it follows before it serves again\n", m.Host)
		}
	}
	return err
}

// duration returns how long a failover took, or "" if it has not ended.
func duration(f client.Failover) string {
	if f.FinishedAt.IsZero() {
		return ""
	}
	return precise(f.FinishedAt.Sub(f.RequestedAt))
}

// unneeded reports whether a failover ended at once because its target was in use. With
// closed gates such a failover has an attempt, and opens them.
func unneeded(f client.Failover) bool {
	return f.Phase == client.PhaseDone && f.From == f.Target && f.Attempt == 0
}

func (a *app) failoverExport() *cobra.Command {
	var snapshot string
	cmd := &cobra.Command{
		Use: "export ID", Short: "Print what happened in a failover as Markdown", Args: arguments("ID"),
		Long: `Print what happened in a failover as a Markdown page: a summary, the timeline, the members,
the volumes that did not follow, and what was lost. It also works while the failover is
under way.`,
		Example: `  lockstep failovers export latest > postmortem.md
  lockstep failovers export 5b242380-486e-4e0e-b874-00d5e23f561e --snapshot east.snapshot`,
		RunE: func(cmd *cobra.Command, args []string) error {
			f, err := a.recorded(cmd, args[0], snapshot)
			if err != nil {
				return err
			}
			report := postmortem.New(f)
			return a.show(report, report.WriteMarkdown)
		},
	}
	cmd.Flags().StringVar(&snapshot, "snapshot", "", "read the failover from this file of 'lockstep snapshot save', without a node")
	return cmd
}

// recorded returns a failover from a snapshot, or from a node if none is given.
func (a *app) recorded(cmd *cobra.Command, id, snapshot string) (f client.Failover, err error) {
	if snapshot == "" {
		c, ctx, cancel, err := a.reader(cmd)
		if err != nil {
			return f, err
		}
		defer cancel()
		return named(ctx, c, id)
	}
	_, state, err := a.readSnapshot(snapshot)
	if err != nil {
		return f, err
	}
	text, err := api.Failover(state, id)
	if err != nil {
		return f, fmt.Errorf("%s: %w", snapshot, err)
	}
	return f, json.Unmarshal(text, &f)
}
