package ui

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"strconv"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

// progress is the content of the page of a run.
type progress struct {
	client.Run

	Rows     serverRows
	Failed   client.RunStep // that a skip would pass; it has no name unless the run has stopped, or retries it
	Switched bool
	MaySteer bool
}

func showRun(x *web.Exchange, l *look) (sheet, error) {
	r, err := l.api.Run(x.Context(), x.Param("id"))
	if err != nil {
		return sheet{}, faultOf(err)
	}

	p := progress{Run: r, Rows: movedRows(r), Switched: advice.Switched(r), MaySteer: !r.Finished() && x.Allowed("lockstep:runs:update") == nil}
	failed, _ := advice.Culprit(r)
	if r.State == client.RunStopped || (failed.WaitsFor != "" && failed.Stage != client.StageFailover) {
		p.Failed = failed
	}

	s := sheet{Title: "Run of " + r.Cluster, Here: root + "/failovers", Say: advice.Run(r)}
	if f, ok := l.running[r.Cluster]; ok && f.ID == r.Failover && f.Phase != client.PhasePreparing {
		say := advice.Failover(f)
		s.Say.More, p.MaySteer = say.Text+" "+say.More, false // only an abort stops it now
		if why := advice.Trouble(f); why != "" {
			s.Say.More += " The last attempt has failed: " + why
		}
	}

	if cl, err := l.cluster(r.Cluster); err == nil && r.Finished() && cl.Run != nil && cl.Run.ID == r.ID {
		s.Next = l.next(cl)
	}
	if !r.Finished() && !l.led {
		s.Say, s.Next = l.withoutLeader(), l.next()
	}

	s.Body = p
	return s, nil
}

// steer returns the handler of a form that retries, skips or cancels.
func (h *Handlers) steer(do func(*client.Client, context.Context, string) (client.Run, error)) web.Handler {
	return change(func(x *web.Exchange, form url.Values) error {
		c, _, err := h.connect(x)
		if err != nil {
			return err
		}
		r, err := c.Run(x.Context(), x.Param("id"))
		if err != nil {
			return faultOf(err)
		}

		// A form that is old, or sent again, would skip a step that its user has not seen.
		if now := strconv.FormatUint(r.Index, 10); cmp.Or(form.Get("index"), now) != now {
			return web.NewFault(http.StatusConflict, "The run has changed since the page showed it, so nothing was done. Look at it again.")
		}

		if _, err := do(c, x.Context(), r.ID); err != nil {
			return faultOf(err)
		}
		if r.Drill != nil {
			return redirect(x, drillPath(r.ID))
		}
		return redirect(x, runPath(r.ID))
	})
}
