package ui

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

func termsOf(cl client.Cluster) client.Terms { return cmp.Or(cl.Promise, &client.Promise{}).Terms }

// termFields returns terms as the fields of the form.
func termFields(t client.Terms) url.Values {
	fields := url.Values{"max_loss": {t.MaxLoss}, "drill_every": {t.DrillEvery}, "sample": {""}}
	if t.Sample > 0 {
		fields.Set("sample", strconv.Itoa(t.Sample))
	}
	return fields
}

func askPromise(_ context.Context, _ *look, e *entry) sheet {
	now := termsOf(e.Cluster)
	e.prefill(termFields(now))
	s := question("RPO target of "+e.Cluster.Name, "RPO target and drill schedule of %s", e.Cluster.Name)
	s.Say.More, s.Body = "So far: "+advice.Terms(now)+".", now
	return s
}

func sendPromise(ctx context.Context, c *client.Client, e *entry) (path string, err error) {
	now := termFields(termsOf(e.Cluster))
	if e.Values.Has("clear") {
		for field := range now {
			e.Values.Del(field)
		}
	} else if e.Text("max_loss")+e.Text("drill_every")+e.Text("sample") == "" {
		return "", objection(http.StatusBadRequest, "Nothing was filled in, so nothing has changed.")
	}

	if target, err := time.ParseDuration(e.Text("max_loss")); err == nil && target == 0 {
		return "", objection(http.StatusBadRequest, "No replication can meet an RPO target of 0. To remove the target, empty its field.")
	}

	merged := entry{Values: e.applyEdits(now)}
	terms := client.Terms{MaxLoss: merged.Text("max_loss"), DrillEvery: merged.Text("drill_every")}
	if terms.Sample, err = merged.sample(); err != nil {
		return "", err
	}
	if terms.DrillEvery == "" && !e.edited("sample") { // it ends with its schedule
		terms.Sample = 0
	}
	_, err = c.SetPromise(ctx, e.Cluster.Name, terms)
	return e.Back(), err
}
