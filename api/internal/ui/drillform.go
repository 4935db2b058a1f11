package ui

import (
	"cmp"
	"context"
	"net/http"
	"strconv"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

// drilling is the content of the form that starts a drill.
type drilling struct {
	Sites  []place
	Chosen string
	Stakes []string
}

func drillRequest(e *entry) (r client.DrillRequest, err error) {
	r = client.DrillRequest{
		Cluster: e.Cluster.Name, BackendID: e.Cluster.SiteID(e.Text("site")), Reason: e.Text("reason"),
		Project: e.Text("project"), Group: e.Text("group"), Keep: e.Text("keep"),
	}
	boot := client.DrillBoot{Servers: split(e.Text("boot")), Network: e.Text("boot_network"), Expect: e.Text("boot_expect")}
	if len(boot.Servers) > 0 {
		r.Boot = &boot
	} else if boot.Network+boot.Expect != "" {
		return r, objection(http.StatusBadRequest, "There is no instance to boot: name one, or empty the other fields of the test instances.")
	}
	r.Sample, err = e.sample()
	return r, err
}

func askDrill(_ context.Context, l *look, e *entry) sheet {
	if n := advice.Sample(e.Cluster); n > 0 && !e.Values.Has("sample") {
		e.Values.Set("sample", strconv.Itoa(n))
	}
	r, err := drillRequest(e)
	if err != nil && e.Problem == "" {
		e.NoPlan = err.Error()
	}
	c := l.card(e.Cluster)
	r.BackendID = cmp.Or(r.BackendID, c.likelyTarget())
	shown := r
	shown.BackendID = c.SiteLabel(r.BackendID)
	d := drilling{Sites: c.Map.Others(), Chosen: r.BackendID, Stakes: advice.DrillStakes(shown)}
	if len(c.Groups) > 0 { // their replicas are at the cluster's site
		d.Sites = append(d.Sites, c.Map.Active())
	}
	s := question("Drill "+c.Name, "Would the replicas of %s work?", c.Name)
	s.Say.More, s.Body = "A drill tests copies of them, without a failover.", d
	return s
}

func sendDrill(ctx context.Context, c *client.Client, e *entry) (string, error) {
	asked, err := drillRequest(e)
	if err := cmp.Or(err, confirm(e.Values, asked.Cluster)); err != nil {
		return "", err
	}
	r, err := c.RequestDrill(ctx, asked, e.Key)
	return drillPath(r.ID), err
}
