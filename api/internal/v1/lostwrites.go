package v1

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"iter"
	"net/http"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// LostCopy is a copy with data that only one site has, as its driver describes it.
type LostCopy struct {
	Reference string    `json:"reference"`
	StorageID string    `json:"storage_id"` // of the volume or snapshot
	SizeGiB   int64     `json:"size_gib"`
	WrittenAt time.Time `json:"written_at,omitzero"`
}

// lostAfter asks a driver for a page of the copies at the site of a request.
func (h *Handlers) lostAfter(x *web.Exchange, after string) ([]LostCopy, error) {
	cluster := x.Param("name")
	if err := x.Within(h.Timeout, func() error { return knownCluster(x, cluster) }); err != nil {
		return nil, err
	}
	site := siteInPath(x)
	if sites := x.State.BackendIDs(cluster); !slices.Contains(sites, site) {
		return nil, web.FieldFault("site", site, fmt.Sprintf("%s has no site %q", cluster, web.Cut(site)), sites...)
	}
	ctx, cancel := context.WithTimeout(x.Context(), client.LostWritesTime)
	defer cancel()
	return h.LostWrites(ctx, cluster, site, after, web.MaxLimit)
}

// listLostWrites answers GET /v1/clusters/{name}/sites/{site}/lost-writes.
func (h *Handlers) listLostWrites(x *web.Exchange) (any, error) {
	found, err := h.lostAfter(x, x.Request.URL.Query().Get("marker"))
	page := client.LostWrites{Copies: []client.LostCopy{}}
	rescues := indexRescuedCopies(x)
	for _, c := range found {
		view, _ := describeLost(x, c)
		view.BackendID = siteInPath(x)
		view.Naming = web.NamingOf(x.State, x.Param("name"))
		noteRescue(&view, rescuesOfCopy(x, rescues, view))
		page.Copies = append(page.Copies, view)
		page.Next = c.Reference
	}
	return page, err
}

// sourceOfCopy identifies a copy by its last write, because a later disaster may use the same reference.
func sourceOfCopy(x *web.Exchange, c client.LostCopy) rescueSource {
	cl, _ := x.State.Cluster(x.Param("name"))
	site := siteInPath(x)
	lasting := sha256.Sum256(fmt.Appendln(nil, cl.Name, site, c.Reference, c.Size, c.WrittenAt.UTC()))
	ofEpoch := sha256.Sum256(fmt.Appendln(nil, cl.Name, cl.Epoch, cl.Claim, site, c.Reference, c.Size, c.WrittenAt.UTC()))
	return rescueSource{
		id:          fmt.Sprintf("copy/%x", lasting[:16]),
		formerID:    fmt.Sprintf("copy/%x", ofEpoch[:16]),
		description: fmt.Sprintf("%.100s as site %.100s had it, copy %x", c.ID, site, ofEpoch[:8]),
	}
}

// indexRescuedCopies indexes the volumes that may hold a copy at the site of a request, or will. The time of a last
// write is rough, so a rescue counts only until the next forced failover from that site.
func indexRescuedCopies(x *web.Exchange) rescueIndex {
	state := x.State
	cluster := x.Param("name")
	if f, exists := lastForcedFailoverFrom(state, cluster, siteInPath(x)); exists {
		return indexRescuesAmong(volumesSince(state, &f), mayBeRescue)
	}
	return indexRescues(state, cluster, mayBeRescue)
}

func lastForcedFailoverFrom(state *fsm.State, cluster, site string) (fsm.Failover, bool) {
	for f := range state.Failovers(0) {
		hasLostSite := f.Cluster == cluster && f.From == site && f.Target != f.From && f.Mode == fsm.Forced
		if hasLostSite && f.SwitchedAt != 0 {
			return f, true
		}
	}
	return fsm.Failover{}, false
}

// volumesSince yields the volumes that were created after a failover, the newest first.
func volumesSince(state *fsm.State, f *fsm.Failover) iter.Seq[fsm.Volume] {
	return func(yield func(fsm.Volume) bool) {
		for v := range state.Volumes(0) {
			if state.CreatedBefore(&v, f) || !yield(v) {
				return
			}
		}
	}
}

// rescuesOfCopy returns the volumes into which a copy was rescued, or is being rescued.
func rescuesOfCopy(x *web.Exchange, rescues rescueIndex, c client.LostCopy) []fsm.Volume {
	return slices.DeleteFunc(rescues.volumesFrom(sourceOfCopy(x, c)), func(v fsm.Volume) bool {
		return c.ProjectID != "" && c.ProjectID != v.ProjectID
	})
}

// noteRescue adds to a copy the first of its rescues that has finished, or else one that is under way.
func noteRescue(c *client.LostCopy, rescues []fsm.Volume) {
	i := slices.IndexFunc(rescues, func(v fsm.Volume) bool { return rescueState(&v) == client.RescueDone })
	switch {
	case len(rescues) == 0:
	case c.WrittenAt.IsZero():
		c.EarlierRescueID = rescues[0].ID
	case i >= 0:
		c.RescuedID = rescues[i].ID
		c.RescuedName = rescues[i].Name
	default:
		c.RescuingID = rescues[0].ID
	}
}

// mayBeRescue reports whether a volume has all its data or is getting them, and is no clone.
func mayBeRescue(v *fsm.Volume) bool {
	state := rescueState(v)
	return (state == client.RescueDone || state == client.RescueCopying) && v.SourceVolumeID == "" && v.SnapshotID == ""
}

// describeLost returns what the log knows of a copy, and the record of its volume, which may be zero.
func describeLost(x *web.Exchange, c LostCopy) (client.LostCopy, fsm.Volume) {
	state := x.State
	view := client.LostCopy{Reference: c.Reference, ID: c.StorageID, Size: c.SizeGiB, WrittenAt: c.WrittenAt}
	v, isVolume := state.VolumeStoredAs(c.StorageID)
	if v.Disk != nil { // an instance never changes its project
		view.Kind = "disk"
		view.Name = explain.VolumeName(&v)
		view.ProjectID = v.OwningProject()
		return view, fsm.Volume{Bootable: isRootDisk(&v)}
	}

	if sn, isSnapshot := state.Snapshot(c.StorageID); isSnapshot {
		v, _ = state.Volume(sn.VolumeID)
		view.Kind, view.Name, view.ProjectID, v.UserID = "snapshot", sn.Name, sn.ProjectID, sn.UserID
		v.KeyID = sn.KeyID
	} else if isVolume {
		view.Kind = "volume"
		view.ID = v.ID
		view.Name = explain.VolumeName(&v)
		view.ProjectID = v.ProjectID
		if v.KeyID != "" && c.StorageID != cmp.Or(v.NameID, v.ID) { // from before a migration, which may have encrypted it
			v.KeyID, v.VolumeType = "", ""
		}
	}

	if o, known := state.Owner(view.ID); known {
		view.ProjectID = o.ProjectID

		// An earlier owner has not given its writes away. The log must rule them out, and the timestamps too,
		// because the copy may be from an earlier failover.
		isOwners := state.OwnedWhenLeft(o, x.Param("name"), v.ReplicaGroup, siteInPath(x)) && c.WrittenAt.After(o.Since.Time())
		if o.Since != 0 && !isOwners { //mutant:lost-writes-follow-a-transfer
			view.ProjectID = ""
		}
	}
	return view, v
}

// rescue answers POST /v1/clusters/{name}/sites/{site}/lost-writes.
func (h *Handlers) rescue(x *web.Exchange) error {
	var asked client.RescueRequest
	if err := x.Decode(h.schemas, "lost_writes_rescue", &asked); err != nil {
		return err
	}
	outcome := client.RescueOutcome{VolumeID: x.NewID("volume")}
	if x.Repeated {
		return x.JSON(http.StatusAccepted, outcome)
	}

	// Finding the copy may take longer than the request timeout.
	err := x.Outlast(client.LostWritesTime+h.Timeout, func(clientLeft func() bool) error {
		copies, err := h.findCopies(x, []string{asked.Reference})
		if err != nil {
			return err
		}
		if clientLeft() {
			return errRescuerLeft()
		}
		outcome, err = h.rescueCopy(x, outcome.VolumeID, asked, copies)
		return err
	})
	if err != nil {
		return err
	}
	return x.JSON(http.StatusAccepted, outcome)
}

func errRescuerLeft() error {
	return web.NewFault(http.StatusRequestTimeout, "The client has disconnected, so nothing was rescued.")
}

// findCopies returns the copies with the given references, which must be sorted. A driver may scan the whole site for
// each page, so findCopies asks for as few pages as it can. It then refreshes the state, which so includes the
// rescues that began in the meantime.
func (h *Handlers) findCopies(x *web.Exchange, references []string) (map[string]LostCopy, error) {
	copies := map[string]LostCopy{}
	listed := "" // the greatest reference that the driver has returned
	for _, reference := range references {
		// The driver lists the copies after a marker, so the marker is the reference without its last character.
		_, last := utf8.DecodeLastRuneInString(reference)
		for listed < reference {
			after := max(listed, reference[:len(reference)-last])
			page, err := h.lostAfter(x, after)
			if err != nil {
				return nil, err
			}
			if len(page) == 0 || page[len(page)-1].Reference <= after {
				return copies, x.Within(h.Timeout, x.Refresh)
			}
			for _, c := range page {
				if _, isWanted := slices.BinarySearch(references, c.Reference); isWanted {
					copies[c.Reference] = c
				}
				listed = c.Reference
			}
		}
	}
	return copies, x.Within(h.Timeout, x.Refresh)
}

// copyRescue is the rescue of one copy, before its commit.
type copyRescue struct {
	cmd  fsm.RescueVolume
	lost client.LostCopy
}

// prepareRescue returns the rescue of a copy into a volume with an id.
func prepareRescue(x *web.Exchange, id string, asked client.RescueRequest, copies map[string]LostCopy) (copyRescue, error) {
	found, isListed := copies[asked.Reference]
	if !isListed {
		site := web.NamingOf(x.State, x.Param("name")).SitePhrase(siteInPath(x))
		message := fmt.Sprintf("%s has no lost copy %q; type: lockstep lost-writes list %s",
			site, web.Cut(asked.Reference), x.Param("name"))
		missing := notFound("reference", asked.Reference, message)
		return copyRescue{}, web.WithCause(missing, web.Cause{Subject: client.SubjectLostCopy})
	}
	v, err := rescuedVolume(x, asked, found)
	if err != nil {
		return copyRescue{}, err
	}

	v.ID = id
	lost, _ := describeLost(x, found)
	return copyRescue{cmd: fsm.RescueVolume{Volume: v, From: fsm.LostCopy{Site: siteInPath(x), Reference: asked.Reference}}, lost: lost}, nil
}

// outcomeIn returns the outcome of a rescue whose data are in a volume, which may be that of another request.
func (r *copyRescue) outcomeIn(v *fsm.Volume) client.RescueOutcome {
	return client.RescueOutcome{VolumeID: v.ID, Name: v.Name, Existing: v.ID != r.cmd.Volume.ID}
}

// rescueCopy commits the rescue of a copy into a volume with an id, unless an earlier rescue fulfils the request.
func (h *Handlers) rescueCopy(x *web.Exchange, id string, asked client.RescueRequest, copies map[string]LostCopy) (client.RescueOutcome, error) {
	r, err := prepareRescue(x, id, asked, copies)
	if err != nil {
		return client.RescueOutcome{}, err
	}
	for _, twin := range rescuesOfCopy(x, indexRescuedCopies(x), r.lost) {
		isCurrent := !r.lost.WrittenAt.IsZero() // otherwise the copy may have changed since
		if isCurrent && twin.ProjectID == r.cmd.Volume.ProjectID && (asked.Name == "" || asked.Name == twin.Name) {
			return r.outcomeIn(&twin), nil
		}
	}

	if err := x.Within(h.Timeout, func() error { return x.Commit(id, r.cmd) }); err != nil {
		return client.RescueOutcome{}, err
	}
	return r.outcomeIn(&r.cmd.Volume), nil
}

// rescuedVolume returns the new volume for a lost copy, which is like its original.
func rescuedVolume(x *web.Exchange, asked client.RescueRequest, found LostCopy) (fsm.Volume, error) {
	lost, original := describeLost(x, found)
	useKeyOfCopy(x, &original, found)

	project := cmp.Or(asked.ProjectID, lost.ProjectID)
	if project == "" {
		fault := web.FieldFault("project_id", "",
			lost.ID+" was deleted or transferred, so an administrator must say whose these data are: add --project")
		return fsm.Volume{}, web.WithCause(fault, web.Cause{Code: client.CodeOwnerUnknown})
	}
	if project != lost.ProjectID {
		if err := x.Allowed("lockstep:lost_writes:give"); err != nil { //mutant:operator-gives-data-away
			return fsm.Volume{}, err
		}
		if original.UserID = x.User; lost.ProjectID != "" {
			fault := web.FieldFault("project_id", project, "these data belong to project "+lost.ProjectID+": omit --project")
			return fsm.Volume{}, web.WithCause(fault, web.Cause{Code: client.CodeOwnerDiffers, Subject: lost.ProjectID})
		}
	}

	if original.VolumeType == "" { // a disk of Nova, or a deleted volume
		original.VolumeType = replicatedTypeFor(x.State, x.Param("name"), project)
	}
	v := likeOriginal(x, &original, cmp.Or(lost.Name, lost.ID))
	v.ProjectID = project
	v.Size = lost.Size
	v.Name = cmp.Or(asked.Name, v.Name)
	replicateRescued(x.State, &v)
	sourceOfCopy(x, lost).recordIn(&v)
	return v, nil
}

// useKeyOfCopy gives the original of a lost copy the key and the type that it had when it left the site of the copy.
func useKeyOfCopy(x *web.Exchange, original *fsm.Volume, lost LostCopy) {
	var writtenAt fsm.Time
	if !lost.WrittenAt.IsZero() {
		writtenAt = fsm.TimeOf(lost.WrittenAt)
	}
	key, replaced := x.State.KeyOfLostWrites(x.Param("name"), siteInPath(x), lost.StorageID, writtenAt)
	if !replaced {
		return
	}
	if x.State.EncryptionOf(key.VolumeType).ID != "" { // the type may have been deleted or renamed since
		original.VolumeType = key.VolumeType
	}
	if x.State.EncryptionOf(original.VolumeType).ID != "" {
		original.KeyID = key.KeyID
	}
}

// likeOriginal returns the record for a volume that a rescue makes in the cluster of a request.
func likeOriginal(x *web.Exchange, original *fsm.Volume, name string) fsm.Volume {
	t, _ := x.State.TypeNamed(cmp.Or(original.VolumeType, fsm.DefaultTypeName))
	return fsm.Volume{
		Cluster: x.Param("name"), ProjectID: original.ProjectID, UserID: cmp.Or(original.UserID, x.User), Size: original.Size, Name: fmt.Sprintf("%.240s-rescued", name),
		VolumeType: t.Name, Replicated: t.Replicated(), Multiattach: t.Multiattach(), Bootable: original.Bootable, ImageMetadata: original.ImageMetadata,
		KeyID: original.KeyID,
	}
}
