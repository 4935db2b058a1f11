package v1

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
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
	rescues := indexRescues(x.State, x.Param("name"), mayBeFinishedRescue)
	for _, c := range found {
		view, _ := describeLost(x, c)
		view.BackendID = siteInPath(x)
		rescued := findRescueOfCopy(x, rescues, view)
		view.RescuedID = rescued.ID
		view.RescuedName = rescued.Name
		page.Copies = append(page.Copies, view)
		page.Next = c.Reference
	}
	return page, err
}

// sourceOfCopy identifies a copy. A later disaster may use the same reference, so the result changes
// with each switch and with the last write.
func sourceOfCopy(x *web.Exchange, c client.LostCopy) rescueSource {
	cl, _ := x.State.Cluster(x.Param("name"))
	site := siteInPath(x)
	digest := sha256.Sum256(fmt.Appendln(nil, cl.Name, cl.Epoch, cl.Claim, site, c.Reference, c.Size, c.WrittenAt.UTC()))
	return rescueSource{
		id:          fmt.Sprintf("copy/%x", digest[:16]),
		description: fmt.Sprintf("%.100s as site %.100s had it, copy %x", c.ID, site, digest[:8]),
	}
}

// findRescueOfCopy returns the volume into which a copy was rescued, or a zero volume.
func findRescueOfCopy(x *web.Exchange, rescues rescueIndex, c client.LostCopy) fsm.Volume {
	if c.WrittenAt.IsZero() { // the copy may have changed since any rescue
		return fsm.Volume{}
	}
	for _, v := range rescues.volumesFrom(sourceOfCopy(x, c)) {
		if c.ProjectID == "" || c.ProjectID == v.ProjectID {
			return v
		}
	}
	return fsm.Volume{}
}

// mayBeFinishedRescue reports whether a volume has all its data, and is no clone.
func mayBeFinishedRescue(v *fsm.Volume) bool {
	isUsable := v.Status == fsm.StatusAvailable || v.Status == fsm.StatusInUse
	isComplete := !v.Uncreated && !v.Nominal && !v.Partial
	return isUsable && isComplete && v.SourceVolumeID == "" && v.SnapshotID == ""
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
		view.Kind, view.ID, view.Name, view.ProjectID = "volume", v.ID, v.Name, v.ProjectID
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
	id := x.NewID("volume")
	if !x.Repeated {
		if err := h.commitRescue(x, id, asked); err != nil {
			return err
		}
	}
	return x.JSON(http.StatusAccepted, map[string]string{"volume_id": id})
}

// commitRescue finds the lost copy, which may take longer than the request timeout, and commits its rescue.
func (h *Handlers) commitRescue(x *web.Exchange, id string, asked client.RescueRequest) error {
	return x.Outlast(client.LostWritesTime+h.Timeout, func(clientLeft func() bool) error {
		v, err := h.rescued(x, asked)
		if err != nil {
			return err
		}
		if clientLeft() {
			return web.NewFault(http.StatusRequestTimeout, "The client has disconnected, so nothing was rescued.")
		}
		v.ID = id
		cmd := fsm.RescueVolume{Volume: v, From: fsm.LostCopy{Site: siteInPath(x), Reference: asked.Reference}}
		return x.Within(h.Timeout, func() error { return x.Commit(id, cmd) })
	})
}

// rescued returns the new volume for a lost copy, which is like its original.
func (h *Handlers) rescued(x *web.Exchange, asked client.RescueRequest) (fsm.Volume, error) {
	_, last := utf8.DecodeLastRuneInString(asked.Reference)
	found, err := h.lostAfter(x, asked.Reference[:len(asked.Reference)-last])
	i := slices.IndexFunc(found, func(c LostCopy) bool { return c.Reference == asked.Reference })
	if err != nil || i < 0 {
		return fsm.Volume{}, cmp.Or(err, notFound("reference", asked.Reference,
			fmt.Sprintf("site %s has no lost copy %q; type: lockstep lost-writes list %s", siteInPath(x), web.Cut(asked.Reference), x.Param("name"))))
	}
	lost, original := describeLost(x, found[i])
	useKeyOfCopy(x, &original, found[i])
	project := cmp.Or(asked.ProjectID, lost.ProjectID)
	if project == "" {
		return fsm.Volume{}, web.FieldFault("project_id", "", fmt.Sprintf("%s was deleted or transferred, so an administrator must say whose these data are: add --project", lost.ID))
	}
	if project != lost.ProjectID {
		if err := x.Allowed("lockstep:lost_writes:give"); err != nil { //mutant:operator-gives-data-away
			return fsm.Volume{}, err
		}
		if original.UserID = x.User; lost.ProjectID != "" {
			return fsm.Volume{}, web.FieldFault("project_id", project, fmt.Sprintf("these data belong to project %s: omit --project", lost.ProjectID))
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
	sourceOfCopy(x, lost).recordIn(x.State, &v)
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
