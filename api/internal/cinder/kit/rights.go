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

// authorizeSubject applies the route's policies to the record that the request acts on, together with the further
// policies that Cinder checks for such a request. Only rules of oslo.policy need that, not lists of roles.
func (x *Exchange) authorizeSubject() error {
	if !x.HasRules() {
		return nil
	}
	for _, routePolicy := range x.Guards() {
		s, err := x.resolveSubject(routePolicy)
		if err != nil {
			return err
		}

		if err := x.checkPolicies(x.requiredPolicies(routePolicy, s), x.ActsOn); err != nil { //mutant:rules-of-records-ignored
			return err
		}

		// Both checks run, and a refusal to read the subject takes precedence.
		var readErr error
		if !s.direct {
			readErr = x.MayRead(s.kind, s.id)
		}
		createErr := x.authorizeCreatedRecords(routePolicy, s)
		if err := cmp.Or(readErr, createErr); err != nil {
			return err
		}
	}
	return nil
}

// checkPolicies applies the policies to a record, and returns the first refusal.
func (x *Exchange) checkPolicies(policies []string, record *auth.Target) error {
	for _, policy := range policies {
		if err := x.Also(policy, record); err != nil {
			return err
		}
	}
	return nil
}

// resolveSubject returns the subject of the request, and sets ActsOn.
func (x *Exchange) resolveSubject(routePolicy string) (s subject, err error) {
	if project := x.Param("project"); project != "" {
		x.ActsOn = &auth.Target{Project: project}
		return s, nil
	}

	collection, _, _ := strings.Cut(strings.TrimPrefix(x.Route, "/v3/"), "/")
	s = x.requestedSubject(routePolicy, collection)
	namesRecord := s.kind != "" && s.id != "" && s.id != "detail" // "detail" is the path of a list
	if !namesRecord {
		return subject{}, nil
	}
	if err := x.EnsureFresh(); err != nil {
		return s, err
	}

	// For an attachment, and for deleting a transfer, the rules apply to the project of the volume.
	if a, ok := x.State.Attachment(s.id); ok && collection == "attachments" {
		v, _ := x.State.Volume(a.VolumeID)
		if x.Sees(a.ProjectID) {
			x.ActsOn = &auth.Target{Project: cmp.Or(v.ProjectID, a.ProjectID), User: x.User} // Cinder's attachments have no user
		}
		return s, nil
	}

	if t, ok := x.State.Transfer(s.id); ok && routePolicy == "volume:delete_transfer" {
		s.id = t.VolumeID
	}
	x.ActsOn = x.owner(s.kind, s.id)
	return s, nil
}

// requestedSubject returns the record that the body or the path names. For an attachment or a transfer it has
// their ID, and the kind of their volume.
func (x *Exchange) requestedSubject(routePolicy, collection string) subject {
	switch routePolicy {
	case "volume:create_snapshot", "snapshot_extension:snapshot_manage":
		return subject{kind: KindVolume, id: x.bodyField("snapshot", "volume_id")}
	case "volume:attachment_create":
		return subject{kind: KindVolume, id: x.bodyField("attachment", "volume_uuid"), direct: true}
	case "backup:create":
		return subject{kind: KindVolume, id: x.bodyField("backup", "volume_id")}
	case "volume:create_transfer":
		return subject{kind: KindVolume, id: x.bodyField("transfer", "volume_id"), direct: true}
	case "volume:delete_transfer":
		return subject{kind: KindVolume, id: x.Param("id"), direct: true}
	case "group:create_group_snapshot":
		return subject{kind: KindGroup, id: x.bodyField("group_snapshot", "group_id")}
	case "group:create":
		if id := x.bodyField("create-from-src", "group_snapshot_id"); id != "" {
			return subject{kind: KindGroupSnapshot, id: id}
		}
		return subject{kind: KindGroup, id: x.bodyField("create-from-src", "source_group_id")}
	}

	// Any other request acts on the record in its path.
	kinds := map[string]Kind{
		"volumes": KindVolume, "attachments": KindVolume, "snapshots": KindSnapshot, "groups": KindGroup, "group_snapshots": KindGroupSnapshot,
		"backups": KindBackup,
	}
	return subject{kind: kinds[collection], id: x.Param("id"), direct: collection == "attachments"}
}

// bodyField returns a text field of an object in the body. The handler refuses a body that is malformed.
func (x *Exchange) bodyField(object, field string) string {
	body, _ := x.Body()
	return body.Sub(object).Text(field)
}

// requiredPolicies returns the policies that Cinder checks for the subject, given a policy that the route declares.
func (x *Exchange) requiredPolicies(routePolicy string, s subject) []string {
	// Prefixes of policy names.
	const (
		action = "volume_extension:volume_actions:"
		admin  = "volume_extension:volume_admin_actions:"
		image  = "volume_extension:volume_image_metadata:"
	)

	var v fsm.Volume
	if s.kind == KindVolume && x.ActsOn != nil {
		v, _ = x.State.Volume(s.id)
	}

	// In these cases, the policies depend on the request or on the volume.
	switch {
	case routePolicy == string(UsedLimits):
		return nil
	case routePolicy == "volume:get" && s.id == "summary":
		return []string{"volume:get_all"}
	case routePolicy == "volume:extend" && v.Status == fsm.StatusInUse:
		return []string{"volume:extend_attached_volume"}
	case routePolicy == "volume:reimage" && v.Status == fsm.StatusReserved:
		return []string{"volume:reimage_reserved"}
	case routePolicy == "volume:attachment_create" && v.Multiattach && v.Bootable && v.Status == fsm.StatusInUse:
		return []string{routePolicy, "volume:multiattach_bootable_volume"}
	}

	// For these, Cinder always checks further policies.
	switch routePolicy {
	case admin + "force_delete", "volume_extension:volume_unmanage":
		return []string{routePolicy, "volume:delete"}
	case "volume_extension:snapshot_admin_actions:force_delete", "snapshot_extension:snapshot_unmanage":
		return []string{routePolicy, "volume:delete_snapshot"}
	case "volume_extension:backup_admin_actions:force_delete":
		return []string{routePolicy, "backup:delete"}
	case admin + "force_detach":
		return []string{routePolicy, action + "terminate_connection", action + "detach"}
	case action + "attach", "volume:update_readonly_flag":
		return []string{routePolicy, "volume:update_volume_admin_metadata"}
	case image + "show", "volume:delete_volume_metadata":
		return []string{routePolicy, "volume:get_volume_metadata"}
	case image + "set":
		return []string{routePolicy, "volume:update_volume_metadata"}
	case image + "remove":
		return []string{routePolicy, "volume:get_volume_metadata", "volume:delete_volume_metadata"}
	case "volume:delete_snapshot_metadata":
		return []string{routePolicy, "volume:get_snapshot_metadata"}
	}
	return []string{routePolicy}
}

// authorizeCreatedRecords applies the policies for the other records that a request creates.
func (x *Exchange) authorizeCreatedRecords(routePolicy string, s subject) (err error) {
	if x.ActsOn == nil {
		return nil
	}

	switch routePolicy {
	case "volume:attachment_create":
		if body, _ := x.Body(); len(body.Sub("attachment").Sub("connector")) > 0 {
			return x.Also("volume:attachment_update", &auth.Target{Project: x.ActsOn.Project, User: x.User})
		}
	case "group:create_group_snapshot":
		for _, id := range x.State.GroupVolumes(s.id) {
			err = cmp.Or(err, x.Also("volume:create_snapshot", x.owner(KindVolume, id)))
		}
	case "group:create":
		for _, id := range x.sourceVolumes(s) {
			v, _ := x.State.Volume(id)
			t, _ := VolumeType(x.State, v.VolumeType)
			err = cmp.Or(err, x.Also("volume:create", nil), x.MayShare(&t, nil))
		}
	}
	return err
}

// sourceVolumes returns the volumes that a copy of a group or of a group snapshot is made from.
func (x *Exchange) sourceVolumes(s subject) (volumes []string) {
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
