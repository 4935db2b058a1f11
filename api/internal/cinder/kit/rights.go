package kit

import (
	"cmp"
	"strings"

	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Kind is a kind of record that rules of oslo.policy can be about. Its value is the policy that
// Cinder asks whenever it loads such a record.
type Kind string

// The kinds of records.
const (
	KindVolume        Kind = "volume:get"
	KindSnapshot      Kind = "volume:get_snapshot"
	KindBackup        Kind = "backup:get"
	KindGroup         Kind = "group:get"
	KindGroupSnapshot Kind = "group:get_group_snapshot"
)

// owner returns the project and the user of a record, or nil if the caller may not see the record. The handler then
// refuses the request.
func (x *Exchange) owner(kind Kind, id string) *auth.Target {
	var t auth.Target
	switch kind {
	case KindVolume:
		r, _ := x.State.VisibleVolume(id)
		t = auth.Target{Project: r.ProjectID, User: r.UserID}
	case KindSnapshot:
		r, _ := x.State.VisibleSnapshot(id)
		t = auth.Target{Project: r.ProjectID, User: r.UserID}
	case KindBackup:
		r, _ := x.State.VisibleBackup(id)
		t = auth.Target{Project: r.ProjectID, User: r.UserID}
	case KindGroup:
		r, _ := x.State.VisibleGroup(id)
		t = auth.Target{Project: r.ProjectID, User: r.UserID}
	case KindGroupSnapshot:
		r, _ := x.State.GroupSnapshot(id)
		t = auth.Target{Project: r.ProjectID, User: r.UserID}
	}

	if t == (auth.Target{}) || !x.Sees(t.Project) {
		return nil
	}
	return &t
}

// MayRead returns an error if a rule keeps the caller from a record in State that the request
// names, such as the source of a copy.
func (x *Exchange) MayRead(kind Kind, id string) error {
	if !x.HasRules() {
		return nil
	}
	if owner := x.owner(kind, id); owner != nil {
		return x.Also(string(kind), owner) //mutant:source-read-against-the-rules
	}
	return nil
}

// subject is the record that a request acts on.
type subject struct {
	kind   Kind // empty without a record
	id     string
	direct bool // Cinder loads it without asking the policy of its kind
}

// judge applies the route's policies to the record that the request acts on, together with the further policies that
// Cinder checks for such a request. That is needed only with rules of oslo.policy, not with lists of roles.
func (x *Exchange) judge() error {
	if !x.HasRules() {
		return nil
	}
	for _, guard := range x.Guards() {
		s, err := x.aim(guard)
		if err != nil {
			return err
		}
		if err := x.alsoAll(x.needs(guard, s), x.ActsOn); err != nil { //mutant:rules-of-records-ignored
			return err
		}
		if !s.direct {
			err = x.MayRead(s.kind, s.id)
		}
		if err := cmp.Or(err, x.judgeParts(guard, s)); err != nil {
			return err
		}
	}
	return nil
}

func (x *Exchange) alsoAll(policies []string, record *auth.Target) error {
	for _, policy := range policies {
		if err := x.Also(policy, record); err != nil {
			return err
		}
	}
	return nil
}

// aim returns the subject of the request, and sets ActsOn.
func (x *Exchange) aim(guard string) (s subject, err error) {
	if project := x.Param("project"); project != "" {
		x.ActsOn = &auth.Target{Project: project}
		return s, nil
	}

	collection, _, _ := strings.Cut(strings.TrimPrefix(x.Route, "/v3/"), "/")
	if s = x.named(guard, collection); s.kind == "" || s.id == "" || s.id == "detail" {
		return subject{}, nil
	}
	if err := x.EnsureFresh(); err != nil {
		return s, err
	}

	// For an attachment, and for deleting a transfer, the rules apply to the project of the volume.
	if a, ok := x.State.Attachment(s.id); ok && collection == "attachments" {
		if v, _ := x.State.Volume(a.VolumeID); x.Sees(a.ProjectID) {
			x.ActsOn = &auth.Target{Project: cmp.Or(v.ProjectID, a.ProjectID), User: x.User} // Cinder's attachments have no user
		}
		return s, nil
	}

	if t, ok := x.State.Transfer(s.id); ok && guard == "volume:delete_transfer" {
		s.id = t.VolumeID
	}
	x.ActsOn = x.owner(s.kind, s.id)
	return s, nil
}

// named returns the record that the body or the path names. For an attachment or a transfer it has
// their ID, and the kind of their volume.
func (x *Exchange) named(guard, collection string) subject {
	switch guard {
	case "volume:create_snapshot", "snapshot_extension:snapshot_manage":
		return subject{kind: KindVolume, id: x.asked("snapshot", "volume_id")}
	case "volume:attachment_create":
		return subject{KindVolume, x.asked("attachment", "volume_uuid"), true}
	case "backup:create":
		return subject{kind: KindVolume, id: x.asked("backup", "volume_id")}
	case "volume:create_transfer":
		return subject{KindVolume, x.asked("transfer", "volume_id"), true}
	case "volume:delete_transfer":
		return subject{KindVolume, x.Param("id"), true}
	case "group:create_group_snapshot":
		return subject{kind: KindGroup, id: x.asked("group_snapshot", "group_id")}
	case "group:create":
		if id := x.asked("create-from-src", "group_snapshot_id"); id != "" {
			return subject{kind: KindGroupSnapshot, id: id}
		}
		return subject{kind: KindGroup, id: x.asked("create-from-src", "source_group_id")}
	}

	// Any other request acts on the record in its path.
	kinds := map[string]Kind{
		"volumes": KindVolume, "attachments": KindVolume, "snapshots": KindSnapshot, "groups": KindGroup, "group_snapshots": KindGroupSnapshot,
		"backups": KindBackup,
	}
	return subject{kinds[collection], x.Param("id"), collection == "attachments"}
}

// asked returns a text of the body. The handler refuses a body that is malformed.
func (x *Exchange) asked(noun, field string) string {
	body, _ := x.Body()
	return body.Sub(noun).Text(field)
}

// needs returns the policies that Cinder checks for the subject. The guard is a policy that the route declares.
func (x *Exchange) needs(guard string, s subject) []string {
	const act, admin = "volume_extension:volume_actions:", "volume_extension:volume_admin_actions:"
	const image = "volume_extension:volume_image_metadata:"

	var v fsm.Volume
	if s.kind == KindVolume && x.ActsOn != nil {
		v, _ = x.State.Volume(s.id)
	}

	// For these guards, the policies depend on the request or on the volume.
	switch {
	case guard == string(UsedLimits):
		return nil
	case guard == "volume:get" && s.id == "summary":
		return []string{"volume:get_all"}
	case guard == "volume:extend" && v.Status == fsm.StatusInUse:
		return []string{"volume:extend_attached_volume"}
	case guard == "volume:reimage" && v.Status == fsm.StatusReserved:
		return []string{"volume:reimage_reserved"}
	case guard == "volume:attachment_create" && v.Multiattach && v.Bootable && v.Status == fsm.StatusInUse:
		return []string{guard, "volume:multiattach_bootable_volume"}
	}

	// For these, Cinder always checks further policies.
	switch guard {
	case admin + "force_delete", "volume_extension:volume_unmanage":
		return []string{guard, "volume:delete"}
	case "volume_extension:snapshot_admin_actions:force_delete", "snapshot_extension:snapshot_unmanage":
		return []string{guard, "volume:delete_snapshot"}
	case "volume_extension:backup_admin_actions:force_delete":
		return []string{guard, "backup:delete"}
	case admin + "force_detach":
		return []string{guard, act + "terminate_connection", act + "detach"}
	case act + "attach", "volume:update_readonly_flag":
		return []string{guard, "volume:update_volume_admin_metadata"}
	case image + "show", "volume:delete_volume_metadata":
		return []string{guard, "volume:get_volume_metadata"}
	case image + "set":
		return []string{guard, "volume:update_volume_metadata"}
	case image + "remove":
		return []string{guard, "volume:get_volume_metadata", "volume:delete_volume_metadata"}
	case "volume:delete_snapshot_metadata":
		return []string{guard, "volume:get_snapshot_metadata"}
	}
	return []string{guard}
}

// judgeParts applies the policies for the other records that a request creates.
func (x *Exchange) judgeParts(guard string, s subject) (err error) {
	if x.ActsOn == nil {
		return nil
	}

	switch guard {
	case "volume:attachment_create":
		if body, _ := x.Body(); len(body.Sub("attachment").Sub("connector")) > 0 {
			return x.Also("volume:attachment_update", &auth.Target{Project: x.ActsOn.Project, User: x.User})
		}
	case "group:create_group_snapshot":
		for _, id := range x.State.GroupVolumes(s.id) {
			err = cmp.Or(err, x.Also("volume:create_snapshot", x.owner(KindVolume, id)))
		}
	case "group:create":
		for _, id := range x.copied(s) {
			v, _ := x.State.Volume(id)
			t, _ := VolumeType(x.State, v.VolumeType)
			err = cmp.Or(err, x.Also("volume:create", nil), x.MayShare(&t, nil))
		}
	}
	return err
}

// copied returns the volumes that a copy of a group or of a group snapshot is made from.
func (x *Exchange) copied(s subject) (volumes []string) {
	if s.kind == KindGroup {
		return x.State.GroupVolumes(s.id)
	}
	gs, _ := x.State.GroupSnapshot(s.id)
	for _, id := range gs.Snapshots {
		sn, _ := x.State.Snapshot(id)
		volumes = append(volumes, sn.VolumeID)
	}
	return volumes
}

// MayShare returns an error if a type is one for several servers, and a rule forbids giving it to a
// volume. The owner is nil for a new volume.
func (x *Exchange) MayShare(t *fsm.VolumeType, owner *auth.Target) error {
	if !t.Multiattach() {
		return nil
	}
	return x.Also("volume:multiattach", owner)
}
