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

	Report     postmortem.DrillReport
	Volumes    []client.DrilledVolume
	More       int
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
	n := min(len(r.Drill.Volumes), maxDrilled)
	cleans := r.Steps[len(r.Steps)-1].State != client.StepWaiting
	s := sheet{Title: "Drill of " + r.Cluster, Here: root, Say: advice.Run(r), Body: drilled{
		Run: r, Report: postmortem.NewDrill(r), Volumes: r.Drill.Volumes[:n], More: len(r.Drill.Volumes) - n,
		MayCancel:  !cleans && x.Allowed("lockstep:runs:update") == nil,
		MayAbandon: r.Drill.CleanUpError != "" && x.Allowed("lockstep:runs:update") == nil,
	}}
	if !r.Finished() && !l.led {
		s.Say, s.Next = l.withoutLeader(), l.next()
	}
	return s, nil
}

// drills is the content of the page with the drills of a cluster.
type drills struct {
	Newest []client.Run
	More   bool // there are older ones
}

func showDrills(x *web.Exchange, l *look) (sheet, error) {
	cl, err := l.cluster(x.Param("name"))
	if err != nil {
		return sheet{}, err
	}
	var past drills
	for r, err := range l.api.Drills(x.Context(), cl.Name) {
		if err != nil {
			return sheet{}, faultOf(err)
		}
		if past.More = len(past.Newest) == maxHistory; past.More {
			break
		}
		past.Newest = append(past.Newest, r)
	}
	s := sheet{Title: "Drills of " + cl.Name, Here: root, Say: advice.Sentence{Level: advice.Warn, Text: cl.Name + " has had no drill yet."}, Body: past}
	if len(past.Newest) > 0 {
		s.Say = advice.Run(past.Newest[0])
	}
	s.offer(l.taskButton(advice.Task{Kind: advice.TaskDrill, Cluster: cl.Name}))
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
