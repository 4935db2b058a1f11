package ui

import (
	"cmp"
	"net/http"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/client/advice"
	"github.com/lockstep-storage/lockstep/api/internal/web"
)

// column is a heading in the table of volumes.
type column struct {
	Title  string
	Link   string // sorts by the column, or reverses its order; empty if it cannot
	Sorted string // the value of aria-sort; empty unless the table is sorted by it
}

func columnsOf(asked client.ProtectionQuery) []column {
	current, reversed := strings.CutPrefix(asked.Sort, "-")
	sortable := func(title, order string) column {
		c := column{Title: title}
		query := asked
		query.Marker = ""
		query.Sort = order
		if order == current {
			c.Sorted = "descending"
			if (order == client.SortByName) != reversed {
				c.Sorted = "ascending"
			}
			if !reversed {
				query.Sort = "-" + order
			}
		}
		c.Link = linkTo("volumes", query)
		return c
	}
	return []column{
		sortable("Volume", client.SortByName), sortable("Protection", client.SortByRisk), sortable("Lag", client.SortByLag),
		sortable("Size", client.SortBySize),
		{Title: "Cluster"},
		{Title: "Note"},
	}
}

// showVolumes answers GET /ui/volumes.
func (h *Handlers) showVolumes(x *web.Exchange) error {
	return x.Within(patience, func() error {
		return h.showCoverage(x, "volumes", func(api *client.Client, c *coverage) (_ advice.Sentence, err error) {
			c.Asked.All = c.Asked.All || len(x.Query) == 0
			if c.Asked.Marker == "" { // a list without an order continues without one
				c.Asked.Sort = cmp.Or(c.Asked.Sort, client.SortByRisk)
			}
			c.VolumeProtections, err = api.VolumeProtections(x.Context(), c.Asked)
			return advice.Sentence{Level: advice.Busy, Text: "How is each volume protected?"}, err
		})
	})
}

// showVolume answers GET /ui/volumes/{id}.
func (h *Handlers) showVolume(x *web.Exchange) error {
	return x.Within(patience, func() error {
		l, err := h.look(x)
		if err != nil {
			return err
		}
		var found client.VolumeProtections
		err = l.patiently(func(api *client.Client) (err error) {
			found, err = api.VolumeProtections(x.Context(), client.ProtectionQuery{Volume: x.Param("id"), All: true})
			return err
		})
		if err != nil {
			return err
		}
		if len(found.Volumes) == 0 {
			return web.NewFault(http.StatusNotFound, "There is no volume %s that you may see. Search the list of volumes.", web.Cut(x.Param("id")))
		}
		return h.renderForm(x, l, http.StatusOK, "volume", volumeSheet(found.Volumes[0]))
	})
}

func volumeSheet(v client.VolumeProtection) sheet {
	s := sheet{Title: cmp.Or(v.Name, v.ID), Here: root + "/volumes", Say: advice.VolumeProtection(v), Body: v}
	if remedy := advice.Protect(client.SharedCause{Cause: v.Cause}); remedy.String() != "" {
		remedy.Problem = ""
		remedy.Command = strings.ReplaceAll(remedy.Command, "VOLUME", v.ID)
		s.Next = []step{{Step: remedy}}
	}
	return s
}
