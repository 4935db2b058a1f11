package ui

import (
	"cmp"
	"net/http"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/api/operator/postmortem"
)

// openStragglers is fewer than [openRows], because a drill has three such lists.
const openStragglers = 3

// drilled is the content of the page of a drill.
type drilled struct {
	client.Run

	Report     postmortem.DrillReport
	Failures   section
	Findings   []section
	MayCancel  bool
	MayAbandon bool
}

func readDrill(x *web.Exchange, c *client.Client) (client.Run, error) {
	r, err := c.Run(x.Context(), x.Param("id"))
	if err != nil {
		return r, faultOf(err)
	}
	if r.Drill == nil {
		return r, web.NewFault(http.StatusNotFound, "There is no drill %s.", web.Cut(r.ID))
	}
	return r, nil
}

func showDrill(x *web.Exchange, l *look) (sheet, error) {
	r, err := readDrill(x, l.api)
	if err != nil {
		return sheet{}, err
	}
	failed, passed := drilledSections(r)
	cleans := r.Steps[len(r.Steps)-1].State != client.StepWaiting
	s := sheet{Title: "Drill of " + r.Cluster, Here: root + "/drills", Say: advice.Run(r), Body: drilled{
		Run: r, Report: postmortem.NewDrill(r), Failures: failed, Findings: append(forecastSections(r), passed),
		MayCancel:  !cleans && x.Allowed("lockstep:runs:update") == nil,
		MayAbandon: r.Drill.CleanUpError != "" && x.Allowed("lockstep:runs:update") == nil,
	}}
	if !r.Finished() && !l.led {
		s.Say, s.Next = l.withoutLeader(), l.next()
	}
	return s, nil
}

// drilledSections returns the volumes of a drill. Those that have passed are folded, unless they are few.
func drilledSections(r client.Run) (failed, passed section) {
	var failedRows, passedRows []item
	for _, v := range r.Drill.Volumes {
		row := item{Name: cmp.Or(v.Name, v.ID), Link: volumePath(v.ID), Detail: v.ID, Note: advice.DrilledCopy(v)}
		if !r.Drill.KeptUntil.IsZero() && v.Location != "" {
			row.Note += "; the copy is " + v.Location
		}
		row.Say = advice.DrillFinding(client.DrillFinding{Problem: v.Problem})
		if v.Problem != "" {
			failedRows = append(failedRows, row)
		} else {
			passedRows = append(passedRows, row)
		}
	}

	open := 0
	if len(passedRows) <= openRows {
		open = openRows
	}
	failed = section{ID: "failed", Title: "Failed", Total: r.Drill.Failed, Beyond: wholeReport(r)}
	passed = section{ID: "volumes", Title: "Passed", Total: r.Drill.Tested - r.Drill.Failed, Beyond: wholeReport(r)}
	return failed.filled(failedRows, openRows), passed.filled(passedRows, open)
}

// wholeReport returns the command that has all rows of a drill. It is empty if the record lacks them.
func wholeReport(r client.Run) string {
	if r.Drill.Abridged {
		return ""
	}
	return "lockstep history drills export " + r.ID
}

// forecastSections returns the test instances of a drill, and what a failover would or might leave behind.
func forecastSections(r client.Run) []section {
	d := r.Drill
	var twins []item
	for _, t := range d.Twins {
		row := item{Say: advice.Twin(t), Name: cmp.Or(t.Name, t.Server), Link: instancePath(t.Server), Detail: t.Server}
		if t.ID != "" {
			row.Note = "test instance " + t.ID
		}
		twins = append(twins, row)
	}

	stragglers := func(id, title, word string, all client.Stragglers, pathOf func(string) string) section {
		var rows []item
		for _, s := range all.Named {
			rows = append(rows, item{Say: advice.Sentence{Level: advice.Warn, Text: word, More: s.Why}, Name: cmp.Or(s.Name, s.ID), Link: pathOf(s.ID), Detail: s.ID})
		}
		return section{ID: id, Title: title, Total: all.Count, Beyond: wholeReport(r)}.filled(rows, openStragglers)
	}

	return []section{
		section{ID: "twins", Title: "Test instances"}.filled(urgentItemsFirst(twins), openRows),
		stragglers("stay", "Volumes that would stay behind", "stays", d.StayingVolumes, volumePath),
		stragglers("stay-instances", "Instances that would stay behind", "stays", d.StayingServers, instancePath),
		stragglers("unknown", "Instances whose readiness is unknown", "unknown", d.UnknownServers, instancePath),
	}
}

// exportDrill answers GET /ui/drills/{id}/report.md with the page that the command line exports.
func (h *Handlers) exportDrill(x *web.Exchange) error {
	c, _, err := h.connect(x)
	if err != nil {
		return err
	}
	r, err := readDrill(x, c.Stale())
	if err != nil {
		return err
	}
	return download(x, "drill-"+r.ID, postmortem.NewDrill(r).WriteMarkdown)
}
