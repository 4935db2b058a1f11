package ui

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strconv"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

func isStandalone(cl client.Cluster) bool {
	return len(cl.Members) == 1 && cl.Members[0].Host == cl.Name
}

func proposeThaw(ctx context.Context, c *client.Client, t advice.Task) (proposal, error) {
	cl, err := c.Cluster(ctx, t.Cluster)
	if err != nil {
		return proposal{}, err
	}
	if !cl.Frozen {
		return nothingToDo(clusterPath(cl.Name), "%s is not frozen.", cl.Name)
	}

	subject := client.Subject{Cluster: cl.Name}
	if isStandalone(cl) {
		subject = client.Subject{Host: cl.Name}
	}
	return proposal{
		Question: "End the freeze of " + cl.Name + "?",
		Stakes:   []string{"Users can then change its volumes again."},
		Verb:     "Thaw",
		Back:     clusterPath(cl.Name),
		do:       func(s submission) error { return s.api.Thaw(ctx, subject) },
	}, nil
}

func proposeAdoption(ctx context.Context, c *client.Client, t advice.Task) (proposal, error) {
	cl, err := c.Cluster(ctx, t.Cluster)
	if err != nil {
		return proposal{}, err
	}
	if cl.Error == "" {
		return nothingToDo(clusterPath(cl.Name), "The storage of %s is not ahead of the log, so there is nothing to adopt.", cl.Name)
	}

	p := proposal{
		Question: "Adopt the state of the storage of " + cl.Name + "?",
		Stakes:   []string{capital(cl.Error) + ".", "The log knows " + explain.Count(cl.Volumes, "volume") + "."},
		Confirm:  cl.Name,
		Verb:     "Adopt",
		Back:     clusterPath(cl.Name),
		unseen:   cl.Shown,
	}

	for _, s := range cl.Sites {
		item := fmt.Sprintf("Site %s: storage %s, epoch %d", cl.SiteLabel(s.BackendID), s.Identity, s.Epoch)
		if s.InUse {
			item += ", in use"
		}
		if s.InUse || s.Volumes > 0 { // the copies at a site that follows do not count as volumes
			item += ", " + explain.Count(s.Volumes, "volume")
		}
		p.Items = append(p.Items, item)
	}

	if warning := advice.BeforeAdoption(cl); warning != "" {
		p.Stakes = append(p.Stakes, "Warning: "+warning+".")
	}
	for _, site := range cl.Unreached {
		p.Stakes = append(p.Stakes, "Warning: no live member has found site "+site+", which may be the active site. Unless it is lost, make it reachable first.")
	}

	if cl.SiteUnknown {
		p.Stakes = append(p.Stakes, "Instances will be connected to the site that you choose. If another site is active, they get outdated data.")
		p.Fields = []field{{Name: "site", Label: "The active site", Options: advice.SiteLabels(cl)}}
		p.do = func(s submission) error { return s.api.AdoptSite(ctx, cl.Name, s.Text("site"), cl.Shown) }
		return p, nil
	}
	p.Stakes = append(p.Stakes, "Lockstep will record the active site that the storage reports.")
	p.do = func(s submission) error { return s.api.AdoptCluster(ctx, cl.Name, cl.Name, cl.Shown) }
	return p, nil
}

func proposeSettling(ctx context.Context, c *client.Client, t advice.Task) (proposal, error) {
	cl, err := c.Cluster(ctx, t.Cluster)
	if err != nil {
		return proposal{}, err
	}
	if cl.Strays == nil {
		return nothingToDo(clusterPath(cl.Name), "No volume of %s is known to be switched at the storage.", cl.Name)
	}

	var ids, items []string
	for _, v := range cl.Strays.Volumes {
		ids = append(ids, v.ID)
		items = append(items, cmp.Or(v.Name, v.ID)+" "+v.Message)
	}
	return proposal{
		Question: fmt.Sprintf("Bring back %s of %s?", explain.Count(len(ids), "volume"), cl.Name),
		Stakes:   []string{"Instances that use these volumes at the other site lose them. No data are discarded."},
		Items:    items,
		Confirm:  cl.Name,
		Verb:     "Settle",
		Back:     clusterPath(cl.Name),
		unseen:   ids,
		do:       func(s submission) error { return s.api.Settle(ctx, cl.Name, ids) },
	}, nil
}

// proposeCompletion takes the first pending volumes. Those of a group at another site need a further request.
func proposeCompletion(ctx context.Context, c *client.Client, t advice.Task) (proposal, error) {
	cl, err := c.Cluster(ctx, t.Cluster)
	if err != nil {
		return proposal{}, err
	}
	if len(advice.Pending(cl)) == 0 {
		return nothingToDo(clusterPath(cl.Name), "No volume of %s waits for the completion of a failover now.", cl.Name)
	}

	pending := cl.Pending[0]
	asked := client.RunRequest{Cluster: cl.Name, Group: pending.Group, BackendID: pending.Site, Mode: client.Forced}
	p := proposal{
		Question: fmt.Sprintf("Promote %s of %s at %s?", explain.Count(pending.Count, "pending volume"), cl.Name, cl.SiteName(pending.Site)),
		Stakes:   []string{"Repair the storage at " + cl.SiteName(pending.Site) + " first. This promotes only these volumes, and switches no site."},
		Confirm:  cl.Name,
		Verb:     "Complete the failover",
		Back:     clusterPath(cl.Name),
		unseen:   cl.Epoch,
	}

	for _, v := range pending.Volumes {
		p.Items = append(p.Items, cmp.Or(v.Name, v.ID))
	}
	if cl.Nova {
		p.Stakes = append(p.Stakes, "Afterwards, the page of the cluster offers to recover their instances.")
	}

	p.do = func(s submission) error {
		// The plan's version keeps the request from moving a cluster that has just left the site.
		plan, err := s.api.PlanRun(ctx, asked)
		if err != nil {
			return err
		}
		if !plan.Completes {
			return objection(http.StatusConflict, "The volumes are not pending any more, so nothing was done.")
		}

		asked.PlanVersion = plan.Version
		asked.Reason = s.Text("reason")
		asked.Situation = plan.Situation
		f, err := s.api.RequestRun(ctx, asked, s.Key)
		s.mayHaveBegun()
		s.Back = failoverPath(f.ID)
		if f.Run != "" {
			s.Back = runPath(f.Run)
		}
		return err
	}
	return p, nil
}

func proposePointSettings(ctx context.Context, c *client.Client, t advice.Task) (proposal, error) {
	status, err := c.PointStatus(ctx, t.Cluster)
	if err != nil {
		return proposal{}, err
	}

	now := status.Policy
	return proposal{
		Question: "Change the recovery points of " + t.Cluster + "?",
		Stakes: []string{
			"An empty field keeps its value. With the recovery “newest”, the disks of an instance may come back from different moments.",
			"A shorter history destroys the points that it does not keep. A retention lock delays that change.",
		},
		Items: []string{"Recovery: " + now.Recovery, "Interval: " + now.Interval, "History: " + now.History, "Snapshots per second: " + strconv.Itoa(now.Rate)},
		Fields: []field{
			{Name: "recovery", Label: "Recovery", Hint: "consistent, point or newest"},
			{Name: "interval", Label: "Interval", Hint: "from 5s to 1h, or auto"},
			{Name: "history", Label: "History", Hint: "from 1m to 720h, or off"},
			{Name: "rate", Label: "Snapshots per second", Hint: "such as 20"},
		},
		Confirm: t.Cluster,
		Verb:    "Change the settings",
		Back:    clusterPath(t.Cluster),
		do: func(s submission) error {
			change, err := pointPolicyOf(s.filled)
			if err == nil {
				_, err = s.api.SetPointPolicy(ctx, t.Cluster, change)
			}
			return err
		},
	}, nil
}

func pointPolicyOf(f *filled) (change client.PointPolicy, err error) {
	change = client.PointPolicy{Recovery: f.Text("recovery"), Interval: f.Text("interval"), History: f.Text("history")}
	if text := f.Text("rate"); text != "" {
		if change.Rate, err = strconv.Atoi(text); err != nil || change.Rate < 1 {
			return change, objection(http.StatusBadRequest, "The snapshots per second must be a number from 1 on, not %q.", web.Cut(text))
		}
	}
	if change == (client.PointPolicy{}) {
		return change, objection(http.StatusBadRequest, "Nothing was filled in, so nothing has changed.")
	}
	return change, nil
}
