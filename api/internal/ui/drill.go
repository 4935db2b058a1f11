package ui

import (
	"net/http"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/client/advice"
	"github.com/lockstep-storage/lockstep/api/client/postmortem"
	"github.com/lockstep-storage/lockstep/api/internal/web"
)

// maxDrilled is the number of volumes that the page of a drill shows. Those that have failed come first.
const maxDrilled = 200

// drilled is the content of the page of a drill.
type drilled struct {
	client.Run

	Report    postmortem.DrillReport
	Volumes   []client.DrilledVolume
	More      int
	MayCancel bool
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
	n := min(len(r.Drill.Volumes), maxDrilled)
	cleans := r.Steps[len(r.Steps)-1].State != client.StepWaiting
	s := sheet{Title: "Drill of " + r.Cluster, Here: root, Say: advice.Run(r), Body: drilled{
		Run: r, Report: postmortem.NewDrill(r), Volumes: r.Drill.Volumes[:n], More: len(r.Drill.Volumes) - n,
		MayCancel: !cleans && x.Allowed("lockstep:runs:update") == nil,
	}}
	if !r.Finished() && !l.led {
		s.Say, s.Next = l.withoutLeader(), l.next()
	}
	return s, nil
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
