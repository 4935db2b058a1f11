package attachment

import (
	"cmp"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/fsm"
)

// listAttachments answers GET attachments. GET attachments/detail goes to
// showAttachment.
func listAttachments(x *kit.Exchange) error {
	return attachmentList(x, func(_ *kit.Exchange, a *fsm.Attachment) map[string]any {
		return map[string]any{"id": a.ID, "status": a.Status, "instance": kit.OrNull(a.Instance), "volume_id": a.VolumeID}
	})
}

func attachmentList(x *kit.Exchange, row func(*kit.Exchange, *fsm.Attachment) map[string]any) error {
	p, err := x.UncountedPage()
	if err != nil {
		return err
	}
	x.IgnoreClosedFilters(p, "attachment")

	text := func(get func(*fsm.Attachment) string) func(fsm.Attachment) any {
		return func(a fsm.Attachment) any { return get(&a) }
	}
	return kit.List(x, p, kit.Lister[fsm.Attachment]{
		Noun: "attachments", Alone: true, Rows: x.State.EveryAttachment, OfProject: x.State.ProjectAttachments, Get: x.State.Attachment, Missing: noAttachment,
		ID:    func(a fsm.Attachment) string { return a.ID },
		Index: func(a fsm.Attachment) uint64 { return a.Index },
		Row:   func(a *fsm.Attachment) any { return row(x, a) },
		Open:  kit.OpenFilters("attachment"),
		Filters: map[string]func(fsm.Attachment) any{
			"id":            text(func(a *fsm.Attachment) string { return a.ID }),
			"attached_host": text(func(a *fsm.Attachment) string { return a.HostName }),
			"project_id":    text(func(a *fsm.Attachment) string { return a.ProjectID }),
			"volume_id":     text(func(a *fsm.Attachment) string { return a.VolumeID }),
			"status":        text(func(a *fsm.Attachment) string { return string(a.Status) }),
			"attach_status": text(func(a *fsm.Attachment) string { return string(a.Status) }),
			"instance_id":   text(func(a *fsm.Attachment) string { return a.Instance }),
			"instance_uuid": text(func(a *fsm.Attachment) string { return a.Instance }),
		},
		Sorts: map[string]func(a, b fsm.Attachment) int{
			"volume_id": func(a, b fsm.Attachment) int { return cmp.Compare(a.VolumeID, b.VolumeID) },
		},
	})
}
