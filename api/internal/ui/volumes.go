package ui

import (
	"cmp"
	"errors"
	"net/http"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

// volumeTable is a page of volumes.
type volumeTable struct {
	client.VolumeProtections

	filter

	Columns []column
	Pager   pager
	Hidden  string // why volumes may be missing
}

func volumeTableOf(f filter, page client.VolumeProtections) volumeTable {
	t := volumeTable{VolumeProtections: page, filter: f, Pager: f.pager(len(page.Volumes), page.TotalVolumes)}
	t.Columns = []column{
		f.sortable("Volume", client.SortByName), f.sortable("Protection", client.SortByRisk), f.sortable("Lag", client.SortByLag),
		f.sortable("Size", client.SortBySize),
		{Title: "Project"},
		{Title: "Cluster"},
		{Title: "Note"},
	}
	if page.OwnOnly {
		t.Hidden = advice.OwnOnly
	}
	return t
}

// showVolumes answers GET /ui/volumes. The page does not follow the state, because each look judges all volumes.
func (h *Handlers) showVolumes(x *web.Exchange, l *look) error {
	f := filterOf(x, l, "volumes")
	var page client.VolumeProtections
	err := l.patiently(func(api *client.Client) (err error) {
		page, err = api.VolumeProtections(x.Context(), f.Asked)
		return err
	})
	if err != nil {
		return err
	}

	s := sheet{Title: "Volumes", Here: root + "/volumes", Body: volumeTableOf(f, page)}
	s.Say = l.headline(advice.Sentence{Level: advice.Busy, Text: "How is each volume protected?"})
	return h.renderReport(x, l, "volumes", s)
}

// volumePage is the content of the page of a volume.
type volumePage struct {
	client.VolumeReport

	LastDrill advice.Sentence
	Sections  []section
}

// showVolume answers GET /ui/volumes/{id}. A disk that Nova keeps itself is on the page of its instance.
func (h *Handlers) showVolume(x *web.Exchange, l *look) error {
	var found client.VolumeReport
	err := l.patiently(func(api *client.Client) (err error) {
		found, err = api.VolumeReport(x.Context(), x.Param("id"))
		return err
	})
	if fault, ok := errors.AsType[*web.Fault](err); ok && fault.Status == http.StatusNotFound {
		if _, err := l.listCopies(x, x.Param("id")); err == nil { // it is deleted, and something is retained
			return redirect(x, copiesPath(x.Param("id")))
		}
		return web.NewFault(http.StatusNotFound, "There is no volume %s that you may see. Search the list of volumes.", web.Cut(x.Param("id")))
	}
	if err != nil {
		return err
	}

	if found.Instance != "" {
		return redirect(x, instancePath(found.Instance))
	}

	s := volumeSheet(found, l.copiesOf(x, found.ID))
	if verify := l.taskButton(advice.TaskVerify.For(found.ID)); found.Verification != "" && verify.Denied == "" {
		s.Buttons = append(s.Buttons, *verify)
	}
	return h.renderReport(x, l, "volume", s)
}

func volumeSheet(v client.VolumeReport, copies section) sheet {
	r := report{disks: []client.DiskReport{v.DiskReport}, unread: v.Unread}
	s := sheet{Title: cmp.Or(v.Name, v.ID), Here: root + "/volumes", Say: advice.Volume(v.VolumeProtection), Body: volumePage{
		VolumeReport: v,
		LastDrill:    advice.LastDrillOf(v),
		Sections:     []section{r.attachments(), r.replicas(), copies, r.drills(nil)},
	}}
	s.Inner = copies.buttons()
	s.Next = stepsOf(advice.VolumeSteps(v.VolumeProtection))
	return s
}
