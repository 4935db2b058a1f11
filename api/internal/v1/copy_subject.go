package v1

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// maxSubject is the most characters that a name has in Cinder and in Nova.
	maxSubject = 255
	// shortestID is the fewest characters that count as the start of an ID.
	shortestID = 4
)

// copySubject is an instance, a group or a volume whose copies a request lists.
type copySubject struct {
	id, name, project string

	volumes  []string // its present ones, and the deleted ones in its history
	isVolume bool
}

// isIn reports whether the subject is an instance, a group or a volume of a set, which may be nil.
func (s copySubject) isIn(set *fsm.PointSet) bool {
	return set != nil && slices.Contains(slices.Concat(set.Instances, set.Groups, set.Volumes), s.id)
}

// typedSubject returns the parameter subject.
func typedSubject(x *web.Exchange) (string, error) {
	const want = "subject must be the ID or the name of an instance, a group or a volume"
	typed := x.Query.Get("subject")
	if typed == "" {
		return "", web.FieldFault("subject", "", want+".")
	}
	if length := utf8.RuneCountInString(typed); length > maxSubject {
		return "", web.FieldFault("subject", fmt.Sprintf("%.40s...", typed), fmt.Sprintf("%s, with at most %d characters, but it has %d.", want, maxSubject, length))
	}
	return typed, nil
}

// instanceName returns the name of an instance or a group, or "". It does not ask Nova.
func (h *Handlers) instanceName(state *fsm.State, id string) string {
	if server, known := instances.RememberedServer(h.Compute, id); known {
		return server.Name
	}
	if disks := state.DisksOf(id); len(disks) > 0 {
		return disks[0].Disk.Owner.Name
	}
	g, _ := state.Group(id)
	return g.Name
}

// askForName asks Nova for the name of an instance that the inventory lacks. It returns "" for any other subject.
func (h *Handlers) askForName(x *web.Exchange, subject copySubject) string {
	if subject.name != "" || subject.isVolume || h.Compute == nil || x.Allowed("lockstep:servers:get") != nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(x.Context(), novaGlance)
	defer cancel()
	server, err := h.Compute.Server(ctx, subject.id)
	if err != nil || !x.Sees(server.Project) {
		return ""
	}
	return server.Name
}

// subjectWithID returns the subject with a whole ID, if the caller may see it. It reads only indexes.
func (h *Handlers) subjectWithID(x *web.Exchange, id string) (copySubject, bool) {
	state := x.State
	if v, exists := state.Volume(id); exists {
		mayList := v.Role == "" || (v.Role == fsm.RoleDisk && x.Admin) || (v.Retained() && mayListDeletedVolumes(x))
		subject := copySubject{id: id, name: diskOf(&v).Name, project: v.OwningProject(), volumes: []string{id}, isVolume: true}
		if mayList && x.Sees(subject.project) {
			return subject, true
		}
	}

	// Backups outlive their volume, and stay with their project after a transfer.
	for _, b := range state.BackupsOf(id) {
		if x.Sees(b.ProjectID) && (!b.Retained() || x.Allowed(mayListDeleted) == nil) {
			return copySubject{id: id, project: b.ProjectID, volumes: []string{id}, isVolume: true}, true
		}
	}

	subject := copySubject{id: strings.ToLower(id)}
	server, isInNova := instances.RememberedServer(h.Compute, subject.id)
	subject.name = h.instanceName(state, subject.id)
	subject.project = server.Project

	// Only Nova's own disks prove the project. Any user can attach her volume in the name of any instance.
	var attachedBy string
	for _, v := range volumesOfUser(state, subject.id) {
		subject.volumes = append(subject.volumes, v.ID)
		if v.Disk != nil {
			subject.name = cmp.Or(subject.name, v.Disk.Owner.Name)
			subject.project = cmp.Or(subject.project, v.OwningProject())
		} else if x.Sees(v.ProjectID) {
			attachedBy = cmp.Or(attachedBy, v.ProjectID)
		}
	}
	subject.project = cmp.Or(subject.project, attachedBy)

	// The history of a deleted instance is all that is left of it if its volumes have survived.
	for cl := range state.Clusters() {
		for _, p := range state.PointHistory(cl.Name, subject.id).Points {
			for _, d := range p.Disks {
				subject.project = cmp.Or(subject.project, d.ProjectID)
			}
		}
	}
	exists := isInNova || subject.project != ""
	return subject, exists && x.Sees(subject.project)
}

// volumesOfUser returns the volumes and disks of an instance or a group, and the deleted ones in its history.
func volumesOfUser(state *fsm.State, id string) []fsm.Volume {
	ids := append(state.GroupVolumes(id), state.DisksUsedBy(id)...)
	for cl := range state.Clusters() {
		history := state.PointHistory(cl.Name, id)
		for _, former := range history.Volumes() {
			if v, _ := state.Volume(former); v.Retained() {
				ids = append(ids, former)
			}
		}
	}
	slices.Sort(ids)

	var volumes []fsm.Volume
	for _, id := range slices.Compact(ids) {
		if v, exists := state.Volume(id); exists {
			volumes = append(volumes, v)
		}
	}
	return volumes
}

// subjectsMeant returns the subject with an ID, or else those with a name, or else those with an ID that starts so.
// The error says that Nova has not told its names, so an instance may be missing.
func (h *Handlers) subjectsMeant(x *web.Exchange, typed string) ([]copySubject, error) {
	if subject, exists := h.subjectWithID(x, typed); exists {
		return []copySubject{subject}, nil
	}
	if uuid.Validate(typed) == nil {
		return nil, nil
	}

	named, begun := searchSubjects(x, typed)
	err := h.addNamed(x, typed, named)
	if err != nil {
		err = novaFault("find an instance by its name, so give its ID", err)
	}
	if found := h.subjectsWithIDs(x, named); len(found) > 0 {
		return found, err
	}

	// The start of an ID must work without Nova.
	if found := h.subjectsWithIDs(x, begun); len(found) > 0 {
		return found, nil
	}
	return nil, err
}

// findCopySubject returns the one subject that a user means. The list changes nothing, so it does not insist on Nova.
func (h *Handlers) findCopySubject(x *web.Exchange, typed string) (copySubject, error) {
	found, novaErr := h.subjectsMeant(x, typed)

	// An instance and its volume often have the same name. The list of the instance has the copies of both.
	for _, subject := range found {
		isOther := func(other copySubject) bool {
			return other.id != subject.id && !slices.Contains(subject.volumes, other.id)
		}
		if !slices.ContainsFunc(found, isOther) {
			return subject, nil
		}
	}
	if len(found) > 0 {
		return copySubject{}, ambiguousSubject(typed, found)
	}
	missing := notFound("subject", typed, fmt.Sprintf("%q names no instance, group or volume that you may see; type: lockstep volume list", typed))
	return copySubject{}, cmp.Or(novaErr, missing)
}

func ambiguousSubject(typed string, found []copySubject) error {
	const maxNamed = 10
	var ids []string
	for _, subject := range found[:min(len(found), maxNamed)] {
		ids = append(ids, subject.id)
	}
	return web.FieldFault("subject", typed, fmt.Sprintf("%q matches %d instances, groups or volumes: give an ID, such as %s",
		typed, len(found), strings.Join(ids, ", ")))
}

// subjectsWithIDs returns the subjects that the caller may see. The IDs map to the names by which they were found.
func (h *Handlers) subjectsWithIDs(x *web.Exchange, names map[string]string) (found []copySubject) {
	for _, id := range slices.Sorted(maps.Keys(names)) {
		if subject, exists := h.subjectWithID(x, id); exists {
			subject.name = cmp.Or(subject.name, names[id])
			found = append(found, subject)
		}
	}
	return found
}

// addNamed adds Nova's instances with a name.
func (h *Handlers) addNamed(x *web.Exchange, name string, names map[string]string) error {
	if x.Allowed("lockstep:servers:get") != nil && x.Allowed("lockstep:points:get") != nil {
		return nil
	}

	// Nova may be lost with a site, and must not delay the list of a volume for long.
	ctx := x.Context()
	if len(names) > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, novaGlance)
		defer cancel()
	}
	ids, err := h.instancesNamed(ctx, name)
	for _, id := range ids {
		names[id] = name
	}
	return err
}

func (h *Handlers) instancesNamed(ctx context.Context, name string) (ids []string, err error) {
	if h.Compute == nil {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, client.PointsTime)
	defer cancel()
	named, err := instances.ServersNamed(ctx, h.Compute, name)
	for _, s := range named {
		ids = append(ids, strings.ToLower(s.ID))
	}
	return ids, err
}

// searchSubjects returns the subjects that the log knows by a name, and those whose ID starts so. Both map IDs to names.
// It reads all volumes that the caller may see.
func searchSubjects(x *web.Exchange, typed string) (named, begun map[string]string) {
	state := x.State
	sources := []iter.Seq[fsm.Volume]{state.VolumesWith(fsm.ByProject, x.Project, 0)}
	if x.Admin {
		sources = []iter.Seq[fsm.Volume]{state.Volumes(0), state.Disks(), state.RetainedVolumes()}
	}

	named = map[string]string{}
	begun = map[string]string{}
	consider := func(id, name string) {
		switch {
		case name == typed:
			named[id] = name
		case len(typed) >= shortestID && strings.HasPrefix(id, typed):
			begun[id] = cmp.Or(name, begun[id])
		}
	}
	for _, volumes := range sources {
		for v := range volumes {
			g, _ := state.Group(v.GroupID)
			consider(g.ID, g.Name)
			consider(v.ID, diskOf(&v).Name)
			if v.Disk != nil {
				consider(strings.ToLower(v.Disk.Owner.ID), v.Disk.Owner.Name)
			}
			for _, a := range state.Attachments(v.ID) {
				consider(strings.ToLower(a.Instance), "")
			}
			for _, h := range state.PointHistoriesOf(v.ID) {
				consider(h.Set, "")
			}
		}
	}
	return named, begun
}
