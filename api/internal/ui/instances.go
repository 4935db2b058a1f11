package ui

import (
	"cmp"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

// instanceTable is the content of the list of instances.
type instanceTable struct {
	client.InstanceList

	filter

	Columns []column
	Pager   pager
	Hidden  string // why instances may be missing
}

// showInstances answers GET /ui/instances.
func (h *Handlers) showInstances(x *web.Exchange, l *look) error {
	t := instanceTable{filter: filterOf(x, l, "instances")}
	err := l.patiently(func(api *client.Client) (err error) {
		t.InstanceList, err = api.Instances(x.Context(), t.Asked)
		return err
	})
	if err != nil {
		return err
	}

	t.Columns = []column{
		t.sortable("Instance", client.SortByName), t.sortable("Protection", client.SortByRisk),
		{Title: "Disks"},
		{Title: "Host"},
		{Title: "Project"},
		{Title: "Note"},
	}
	t.Pager = t.pager(len(t.Instances), t.Total)
	if t.OwnOnly {
		t.Hidden = advice.OwnInstancesOnly
	}
	s := sheet{Title: "Instances", Here: root + "/instances", Say: l.headline(advice.Instances(t.InstanceList)), Body: t}
	return h.renderReport(x, l, "instances", s)
}

// instancePage is the content of the page of an instance.
type instancePage struct {
	client.InstanceReport

	NoNova   string // why Nova's part is missing
	Sections []section
}

// showInstance answers GET /ui/instances/{id}.
func (h *Handlers) showInstance(x *web.Exchange, l *look) error {
	var found client.InstanceReport
	err := l.patiently(func(api *client.Client) (err error) {
		found, err = api.InstanceReport(x.Context(), x.Param("id"))
		return err
	})
	if err != nil {
		return err
	}
	return h.renderReport(x, l, "instance", instanceSheet(found, l.copiesOf(x, found.ID)))
}

func instanceSheet(in client.InstanceReport, copies section) sheet {
	r := report{disks: in.Disks, unread: in.Unread, ofInstance: true}
	s := sheet{Title: cmp.Or(in.Name, in.ID), Here: root + "/instances", Say: advice.InstanceProtection(in), Body: instancePage{
		InstanceReport: in,
		NoNova:         advice.Unread(in.Unread, client.PartNova),
		Sections:       []section{r.diskList(), r.replicas(), copies, r.drills(in.TestInstances)},
	}}
	s.Inner = copies.buttons()
	s.Next = stepsOf(advice.InstanceSteps(in))
	return s
}
