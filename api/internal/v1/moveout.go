package v1

import (
	"encoding/json"
	"net/http"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// pauseForExport answers POST /v1/move/pause.
func pauseForExport(x *web.Exchange) error { return advanceMove(x, fsm.BeginExport{By: x.User}) }

// cancelExport answers POST /v1/move/cancel.
func cancelExport(x *web.Exchange) error { return advanceMove(x, fsm.CancelExport{By: x.User}) }

// exportConnections answers POST /v1/move/connections. The deployment must be paused, or a driver could reconnect an
// instance that has just detached.
func (h *Handlers) exportConnections(x *web.Exchange) error {
	if err := x.Refresh(); err != nil {
		return err
	}
	records, err := markedRecords(x)
	if err != nil {
		return err
	}
	if x.State.Move().Phase != fsm.MoveExporting {
		return web.NewFault(http.StatusConflict, "Drivers tell connections only between the pause and the release. Export again.")
	}
	return answerPage(x, records, func(p *page[client.ExportedConnection], r fsm.Record) error {
		if r.Attachment == nil {
			return nil
		}
		if c := h.connectionOf(x, r.Attachment); c.Info != nil || c.Problem != "" {
			p.Items, p.bytes = append(p.Items, c), p.bytes+len(c.Info)
		}
		return x.Context().Err()
	})
}

// connectionOf gives a driver only a part of the request's time, so that the answer can name
// one that hangs.
func (h *Handlers) connectionOf(x *web.Exchange, a *fsm.Attachment) client.ExportedConnection {
	c := client.ExportedConnection{AttachmentID: a.ID}
	err := x.Within(h.Timeout*3/4, func() error {
		info, err := h.ConnectionInfo(x, a)
		if err == nil && info != nil {
			c.Info, err = json.Marshal(info)
		}
		return err
	})
	if err != nil {
		c.Problem = web.Cut(explain.Error(err))
	}
	return c
}

// releaseStorage answers POST /v1/move/release.
func (h *Handlers) releaseStorage(x *web.Exchange) error {
	var asked client.StorageRelease
	if err := x.Decode(h.schemas, "move_release", &asked); err != nil {
		return err
	}
	return advanceMove(x, fsm.EndExport{Index: asked.Index})
}

// exportRecords answers POST /v1/move/records.
func (h *Handlers) exportRecords(x *web.Exchange) error {
	records, err := markedRecords(x)
	if err != nil {
		return err
	}

	p, err := fillPage(records, func(p *page[fsm.Record], r fsm.Record) error {
		if r.Backup != nil && x.Request.URL.Query().Get("backups") != "true" {
			return web.FieldFault("backups", "", "the deployment has volume backups, and this client would leave them out: use the lockstep of the nodes' release", "true")
		}
		plain, err := h.unseal(x.Context(), r)
		p.Items, p.bytes = append(p.Items, plain), p.bytes+plain.Size()
		return err
	})
	if err != nil {
		return err
	}

	encoded, err := fsm.EncodeRecords(p.Items)
	if err != nil {
		return err
	}
	return x.JSON(http.StatusOK, client.RecordPage{Items: [][]byte{encoded}, Next: p.Next})
}
