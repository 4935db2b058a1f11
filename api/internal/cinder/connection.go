package cinder

import (
	"github.com/lockstep-storage/lockstep/api/internal/cinder/attachment"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// ConnectionInfo is [attachment.ConnectionInfo] for an export, since Cinder answers from its rows.
func (h *Handlers) ConnectionInfo(x *web.Exchange, a *fsm.Attachment) (map[string]any, error) {
	return attachment.ConnectionInfo(h.exchange(x), a)
}
