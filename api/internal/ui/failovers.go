package ui

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/api/operator/postmortem"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// maxHistory is the number of failovers that the history shows.
const maxHistory = 100

// history is the content of the page with all failovers.
type history struct {
	Rows []historyRow // the newest first
	More bool         // there are older ones
}

// historyRow is a failover, or a run whose failover has not begun.
type historyRow struct {
	Say         advice.Sentence
	Link        string
	Export      string // empty for a run
	Route       string // from where to where, and how
	Loss        string // empty unless it has switched sites
	RequestedBy string
	Reason      string
	RequestedAt time.Time
}

func failoverRow(f client.Failover) historyRow {
	link := failoverPath(f.ID)
	return historyRow{
		Say: advice.Failover(f), Link: link, Export: link + "/postmortem.md", Loss: advice.FailoverLoss(f),
		Route:       fmt.Sprintf("%s → %s, %s", f.SiteName(f.From), f.SiteName(f.Target), f.Mode),
		RequestedBy: f.RequestedBy, Reason: f.Reason, RequestedAt: f.RequestedAt,
	}
}

func runRow(r client.Run) historyRow {
	return historyRow{
		Say: advice.Run(r), Link: runPath(r.ID),
		Route:       fmt.Sprintf("no switch to %s, %s", r.SiteName(r.Target), r.Mode),
		RequestedBy: r.RequestedBy, Reason: r.Reason, RequestedAt: r.RequestedAt,
	}
}

func (l *look) history(ctx context.Context) (past history, _ error) {
	for f, err := range l.api.Failovers(ctx, "") {
		if err != nil {
			return past, faultOf(err)
		}
		past.Rows = append(past.Rows, failoverRow(f))
		if len(past.Rows) > maxHistory {
			break
		}
	}
	if l.allowed("lockstep:runs:get") == nil {
		for r, err := range l.api.Runs(ctx, "") {
			if err != nil {
				return past, faultOf(err)
			}
			if advice.NeverBegan(r) {
				past.Rows = append(past.Rows, runRow(r))
			}
		}
	}

	slices.SortStableFunc(past.Rows, func(a, b historyRow) int { return b.RequestedAt.Compare(a.RequestedAt) })
	past.More = len(past.Rows) > maxHistory
	past.Rows = past.Rows[:min(len(past.Rows), maxHistory)]
	return past, nil
}

func showFailovers(x *web.Exchange, l *look) (sheet, error) {
	past, err := l.history(x.Context())
	if err != nil {
		return sheet{}, err
	}
	s := sheet{Title: "Failovers", Here: root + "/failovers", Body: past}
	switch {
	case len(past.Rows) == 0:
		s.Say = advice.Sentence{Level: advice.Good, Text: "No cluster has failed over yet."}
	case len(l.running) > 0:
		s.Say = advice.Sentence{Level: advice.Busy, Text: explain.Count(len(l.running), "failover") + verb(len(l.running), " is", " are") + " under way."}
	default:
		s.Say = advice.Sentence{Level: advice.Good, Text: "No failover is under way.", More: "The last one: " + past.Rows[0].Say.Text}
	}
	return s, nil
}

// told is the content of the page of a failover.
type told struct {
	story

	Card *card // the cluster while it changes sites
}

func showFailover(x *web.Exchange, l *look) (sheet, error) {
	f, err := l.api.Failover(x.Context(), x.Param("id"))
	if err != nil {
		return sheet{}, faultOf(err)
	}
	l.api.NameVolumes(x.Context(), f.Results.Volumes)
	l.api.NameDisks(x.Context(), f.ClusterName(), f.Results.Volumes)
	t := told{story: tell(f, l.at)}
	if cl, err := l.cluster(f.Cluster + f.Host); err == nil && !f.Finished() {
		t.Card = new(l.card(cl))
	}
	s := sheet{Title: f.Subject() + " to " + f.SiteName(f.Target), Here: root + "/failovers", Say: t.Say, Next: l.after(f), Body: t}
	if !f.Finished() && !l.led {
		s.Say = l.withoutLeader()
		s.Next = l.next()
	}
	s.Say.More = cmp.Or(s.Say.More, t.Asked())
	return s, nil
}

// Asked says who requested the failover, when and why.
func (t story) Asked() string {
	text := fmt.Sprintf("%s failover from %s to %s", capital(t.Mode), t.SiteName(t.From), t.SiteName(t.Target))
	if t.RequestedBy != "" {
		text += ", requested by " + t.RequestedBy
	}
	text += " at " + t.RequestedAt.UTC().Format(time.DateTime+" UTC")
	if t.Reason != "" {
		text += fmt.Sprintf(": “%s”", t.Reason)
	}
	return strings.TrimRight(text, ".") + "."
}

// MayAbort reports whether nothing has been promoted yet. The log decides, as the answer of
// an executor may be on its way.
func (t story) MayAbort() bool {
	if t.Finished() || t.Phase == client.PhaseSwitching {
		return false
	}
	for _, a := range t.Attempts {
		if !a.ClaimedAt.IsZero() && a.End != client.AttemptNotBegun {
			return false
		}
	}
	return true
}

// after returns what to do after a failover, as long as its cluster is where it has led.
func (l *look) after(f client.Failover) []step {
	cl, err := l.cluster(f.Cluster + f.Host)
	if err != nil || !f.Finished() || cl.Epoch != f.Epoch {
		return nil
	}
	return l.next(cl)
}

// export answers GET /ui/failovers/{id}/postmortem.md with the page that the command line
// exports.
func (h *Handlers) export(x *web.Exchange) error {
	c, _, err := h.connect(x)
	if err != nil {
		return err
	}
	f, err := c.Stale().Failover(x.Context(), x.Param("id"))
	if err != nil {
		return faultOf(err)
	}
	return download(x, "postmortem-"+f.ID, postmortem.New(f).WriteMarkdown)
}

// download answers with a Markdown file.
func download(x *web.Exchange, name string, write func(io.Writer) error) error {
	var text bytes.Buffer
	if err := write(&text); err != nil {
		return err
	}
	protect(x)
	x.Header().Set("Cache-Control", "no-store")
	x.Header().Set("Content-Disposition", `attachment; filename="`+name+`.md"`)
	x.Bytes(http.StatusOK, "text/markdown; charset=utf-8", text.Bytes())
	return nil
}
