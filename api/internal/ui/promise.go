package ui

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"strconv"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/client/advice"
)

func askPromise(_ context.Context, _ *look, e *entry) sheet {
	now := cmp.Or(e.Cluster.Promise, &client.Promise{}).Terms
	if e.Problem == "" {
		e.Values = url.Values{"max_loss": {now.MaxLoss}, "drill_every": {now.DrillEvery}}
		if now.Sample > 0 {
			e.Values.Set("sample", strconv.Itoa(now.Sample))
		}
	}
	s := question("RPO target of "+e.Cluster.Name, "RPO target and drill schedule of %s", e.Cluster.Name)
	s.Say.More, s.Body = "So far: "+advice.Terms(now)+".", now
	return s
}

func sendPromise(ctx context.Context, c *client.Client, e *entry) (path string, err error) {
	var terms client.Terms
	if !e.Values.Has("clear") {
		terms = client.Terms{MaxLoss: e.Text("max_loss"), DrillEvery: e.Text("drill_every")}
		if terms.Sample, err = e.sample(); err != nil {
			return "", err
		}
		if terms == (client.Terms{}) {
			return "", objection(http.StatusBadRequest, "Nothing was filled in, so nothing has changed.")
		}
	}
	_, err = c.SetPromise(ctx, e.Cluster.Name, terms)
	return e.Back(), err
}
