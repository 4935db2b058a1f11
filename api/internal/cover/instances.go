package cover

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// Instances returns the page that follows a number of rows, in the query's order. Nova has until ctx ends to answer.
func (c *Census) Instances(ctx context.Context, cloud Cloud, offset uint64) client.InstanceList {
	f := c.quickForecast(ctx, cloud, "")
	list := client.InstanceList{Instances: []client.InstanceSummary{}, OwnOnly: !c.Sees(""), Unread: f.unread(), CheckAge: explain.Span(f.age)}

	type row struct {
		sortKey

		server client.ServerProtection
	}
	var rows []*row
	disks := c.disks(&f)
	for id := range disks {
		s := c.judgeServer(&f, id, disks[id])
		if !c.counts(s.Project) || !c.Sees(s.Project) {
			continue
		}
		count(&list.Counts, s.Verdict)
		if c.selectsServer(&f, s, disks[id]) {
			rows = append(rows, &row{id: id, name: strings.ToLower(s.Name), rank: rank(s.Verdict), server: s})
		}
	}

	sortBy(rows, cmp.Or(c.Query.Sort, client.SortByRisk), func(r *row) *sortKey { return &r.sortKey })
	list.Total = len(rows)
	for _, r := range pageOf(rows, offset, c.pageSize()) {
		list.Instances = append(list.Instances, c.summary(&f, r.server, disks[r.id]))
	}
	return list
}

// Instance judges one instance, and returns the IDs of its volumes and disks. It reads only the records of that
// instance. If neither Nova nor the state has it, only the report's unread parts are set.
func (c *Census) Instance(ctx context.Context, cloud Cloud, id string) (report client.InstanceReport, volumes []string) {
	var disks []disk
	optOuts := preflight.OptOutsOf(c.State)
	for _, v := range c.State.DisksOf(id) {
		if d, counts := c.novaDisk(&v); counts {
			disks = append(disks, d)
		}
	}
	for _, a := range slices.Backward(slices.Collect(c.State.InstanceAttachments(id, 0))) {
		if d, counts := c.attachedDisk(&a, optOuts); counts {
			disks = append(disks, d)
		}
	}

	f := c.quickForecast(ctx, cloud, id)
	report.Unread = f.unread()
	if len(disks) == 0 && f.servers[id] == nil {
		return report, nil
	}
	volumes = volumesOf(disks)
	c.around = volumes
	report.InstanceSummary = c.summary(&f, c.judgeServer(&f, id, disks), disks)
	report.CheckAge = explain.Span(f.age)
	return report, volumes
}

// volumesOf has each volume once. During a move, an instance has two attachments of it.
func volumesOf(disks []disk) (ids []string) {
	for _, d := range disks {
		if !slices.Contains(ids, d.volume) {
			ids = append(ids, d.volume)
		}
	}
	return ids
}

func (c *Census) summary(f *forecast, s client.ServerProtection, disks []disk) client.InstanceSummary {
	summary := client.InstanceSummary{ServerProtection: s, DiskCount: len(volumesOf(disks))}
	known := f.servers[s.ID]
	if known != nil && f.missing.Code == "" {
		summary.Host = known.Host
		summary.Status = known.Status
		return summary
	}

	// The state has the host of the last connection.
	for a := range c.State.InstanceAttachments(s.ID, 0) {
		summary.Host = cmp.Or(summary.Host, a.HostName)
	}
	for _, v := range c.State.DisksOf(s.ID) {
		summary.Host = cmp.Or(summary.Host, v.Disk.Owner.Host)
	}
	if known != nil {
		summary.Host = cmp.Or(summary.Host, known.Host)
	}
	return summary
}
