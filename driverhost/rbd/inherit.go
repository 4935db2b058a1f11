//go:build ceph

package rbd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
)

// flawError is a problem of an image that an operator must fix. After any other error, the agent retries.
type flawError string

func (f flawError) Error() string { return string(f) }

// cmd/internal/cinder/assess/cephreader/rbdflaws.py finds the same flaws.
const (
	errAbsent          flawError = "does not exist: check the pool and volume_name_template, or delete the volume in Cinder"
	errStale           flawError = "is a read-only copy, and may be stale: correct Cinder's active site, or run rbd mirror image promote"
	errUnmirrored      flawError = "is not mirrored: retype the volume in Cinder, or run rbd mirror image enable"
	errMirrored        flawError = "is mirrored, but the volume is recorded as unreplicated, so a failover would close it: retype it, or run rbd mirror image disable"
	errNoExclusiveLock flawError = "cannot be proved writable after a failover: enable its feature exclusive-lock"
	errSilentOwner     flawError = "is locked by a client that does not answer: resume its server, or end it and run rbd lock remove"
	errSplitBrain      flawError = "accepts writes there too: find out which site has the newest data, then demote and resync the other image"
	errReplicaInUse    flawError = "is still written there by a server: stop it, save what it has written, and attach the volume again"
	errSiteUnreachable flawError = "cannot be checked, because the site does not answer: bring it back"
	errMetadataRefused flawError = "has a client that refuses changes of its metadata: detach the volume for the check"
	errSize            flawError = "correct the size in Cinder, or grow the image"
	errReplicaBroken   flawError = "is not followed by rbd-mirror: see rbd mirror image status, then start the daemon or resync the image"
	errReplicaBehind   flawError = "is missing or behind: wait until rbd mirror image status shows that it has caught up"
)

// toFlaw returns the report of a problem at a site. After a failover by Cinder, the site "default" is the
// former primary, which need not have working replicas before it is reprotected.
func (f flawError) toFlaw(v driverhost.Volume, s *site, problem string) driverhost.Flaw {
	kind := driverhost.FlawNotFollowing
	switch {
	case f == errAbsent, f == errStale:
		kind = driverhost.FlawMissing
	case f == errSize:
		kind = driverhost.FlawSize
	case s.id == Primary && slices.Contains([]flawError{errSiteUnreachable, errSplitBrain, errReplicaBroken, errReplicaBehind}, f):
		kind = driverhost.FlawUnchecked
		problem = "replicas at site default, which do not follow until that site is reprotected"
	}
	return driverhost.Flaw{ID: v.ID, Kind: kind, Problem: problem}
}

// importCheck is one call of Inherit, which checks the volumes that are migrated from Cinder.
type importCheck struct {
	d       *Driver
	token   driverhost.Token
	preview bool                         // it only reads
	volumes map[string]driverhost.Volume // by the names of their images
	flaws   []driverhost.Flaw
}

// Inherit implements [driverhost.Inheritor]. It only adds metadata. The client that has an image's
// lock writes them on the driver's behalf, and keeps the lock.
func (d *Driver) Inherit(ctx context.Context, req driverhost.InheritRequest) ([]driverhost.Flaw, error) {
	in := importCheck{d: d, token: req.Token}
	return in.findFlaws(ctx, req.Volumes, req.Snapshots)
}

// preview is the [driverhost.Previewer] of a driver that has not been told a site.
func (d *Driver) preview(ctx context.Context, req driverhost.PreviewRequest) ([]driverhost.Flaw, error) {
	if _, err := d.activeSite().connect(ctx); err != nil {
		return nil, err
	}
	in := importCheck{d: d, preview: true}
	return in.findFlaws(ctx, req.Volumes, req.Snapshots)
}

// findFlaws checks the volumes, their replicas and their snapshots.
func (in *importCheck) findFlaws(ctx context.Context, volumes []driverhost.Volume, snapshots []driverhost.Snapshot) ([]driverhost.Flaw, error) {
	d := in.d
	in.volumes = map[string]driverhost.Volume{}
	imagesAt := map[*site][]string{}
	for _, v := range volumes {
		s, err := d.siteOf(v)
		if err != nil {
			return nil, err
		}
		name := d.imageOf(v)
		in.volumes[name] = v
		imagesAt[s] = append(imagesAt[s], name)
	}
	for s, names := range imagesAt {
		if err := in.checkSite(ctx, s, names); err != nil {
			return nil, err
		}
	}

	found, err := d.findSnapshots(ctx, driverhost.FindRequest{ActiveBackendID: d.activeSite().id, Snapshots: snapshots})
	if err != nil {
		return nil, err
	}
	for i, s := range snapshots {
		if found[i].Absent {
			problem := fmt.Sprintf("%s@%s does not exist: check snapshot_name_template, or delete the snapshot in Cinder", d.imageOf(s.Volume), d.snapshotOf(s))
			in.flaws = append(in.flaws, driverhost.Flaw{ID: s.ID, Kind: driverhost.FlawMissing, Problem: problem})
		}
	}
	return in.flaws, nil
}

// checkSite checks images at their own site, and then their replicas.
func (in *importCheck) checkSite(ctx context.Context, s *site, names []string) error {
	other := in.d.otherSite(s.id)

	// Check the originals. Only a real import changes them, and needs the token.
	var sound []string
	checkOriginals := func(p *pool) (err error) {
		errs := inParallel(names, withProgress(ctx, func(name string) error { return in.checkOriginal(ctx, p, name, other != nil) }))
		sound, err = in.collectFlaws(s, names, errs)
		return err
	}
	var err error
	if in.preview {
		err = s.withPool(ctx, checkOriginals)
	} else {
		err = in.d.withToken(ctx, in.token, in.volumes[names[0]], checkOriginals)
	}
	replicated := filterImages(sound, func(name string) bool { return in.volumes[name].Replicated })
	if err != nil || other == nil || len(replicated) == 0 {
		return err
	}

	// Check the replicas of the sound ones.
	errs, err := in.checkReplicas(ctx, other, replicated)
	if err != nil {
		return err
	}

	// A replica that is behind is no flaw as long as data arrive.
	var behind []string
	for i, name := range replicated {
		if errors.Is(errs[i], errReplicaBehind) {
			behind = append(behind, name)
		}
	}
	waitID := in.markOf(replicated[0])
	if !in.preview && len(behind) > 0 && in.d.keepWaiting(ctx, waitID, other, behind, dataStall) {
		return driverhost.RetryAfter(time.Second, fmt.Errorf("wait for the replicas at site %s", other.id))
	}
	in.d.endWait(waitID)
	_, err = in.collectFlaws(other, replicated, errs)
	return err
}

// collectFlaws adds each [flawError] among the images' errors to the result, and returns the images
// without an error. Any other error fails the call.
func (in *importCheck) collectFlaws(s *site, names []string, errs []error) (sound []string, err error) {
	for i, name := range names {
		flaw, found := errors.AsType[flawError](errs[i])
		switch {
		case found:
			in.flaws = append(in.flaws, flaw.toFlaw(in.volumes[name], s, fmt.Sprintf("%s at site %s %s", name, s.id, errs[i])))
		case errs[i] != nil:
			return nil, fmt.Errorf("check %s at site %s: %w", name, s.id, errs[i])
		default:
			sound = append(sound, name)
		}
	}
	return sound, nil
}

// markOf returns a mark that an image cannot have from an earlier check, nor from its parent. A
// preview sets none.
func (in *importCheck) markOf(name string) string {
	if in.preview {
		return ""
	}
	return fmt.Sprintf("import %d.%d %s", in.token.Epoch, in.token.Claim, name)
}

// checkOriginal checks the image of a volume at its own site. It marks a replicated image as complete even
// if the size is wrong, because the operator may accept that size.
func (in *importCheck) checkOriginal(ctx context.Context, p *pool, name string, hasTarget bool) error {
	v := in.volumes[name]
	var size uint64
	err := p.viewImage(name, func(i *rbd.Image) (err error) {
		size, err = i.GetSize()
		return cmp.Or(err, checkMirroringMatches(i, v, hasTarget), driverhost.Allowed(ctx))
	})
	if err == nil && v.Replicated {
		if in.preview {
			err = p.viewImage(name, p.refuseSilentOwner)
		} else {
			err = p.withImage(name, func(i *rbd.Image) error { return p.markComplete(ctx, i, in.markOf(name)) })
		}
	}
	if cephCode(err) == codeNotFound {
		return errAbsent
	}
	if err != nil {
		return err
	}

	excess := int64(size) - v.SizeGiB*gib
	if wholeGiB(size) != v.SizeGiB && !p.hasLUKSHeader(name, excess) {
		return fmt.Errorf("has %d GiB, not %d: %w", wholeGiB(size), v.SizeGiB, errSize)
	}
	return nil
}

// checkMirroringMatches returns a [flawError] if an image's mirroring contradicts its volume's record.
func checkMirroringMatches(image *rbd.Image, v driverhost.Volume, hasTarget bool) error {
	info, err := image.GetMirrorImageInfo()
	if err != nil {
		return err
	}
	features, err := image.GetFeatures()
	if err != nil {
		return err
	}

	mirrored := info.State == rbd.MirrorImageEnabled
	switch {
	case mirrored && !info.Primary:
		return errStale
	case mirrored && !v.Replicated && hasTarget:
		return errMirrored
	case v.Replicated && !mirrored:
		return errUnmirrored
	case v.Replicated && features&rbd.FeatureExclusiveLock == 0:
		return errNoExclusiveLock
	}
	return nil
}

// markComplete sets [completeKey], and then a mark. It refuses an image whose lock owner does not answer,
// because librbd would blocklist that client.
func (p *pool) markComplete(ctx context.Context, image *rbd.Image, mark string) error {
	if p.hasSentMark(image, mark) {
		return nil
	}
	if err := p.refuseSilentOwner(image); err != nil {
		return err
	}
	if err := p.refreshInheritedClients(image); err != nil {
		return err
	}
	err := image.SetMetadata(completeKey, "true")
	if err == nil {
		err = p.sendMark(ctx, image, mark)
	}
	if cephCode(err) == codeReadOnly || cephCode(err) == codeUnsupported {
		return errMetadataRefused
	}
	return err
}

// checkReplicas returns an error for each replica that has not received its mark.
func (in *importCheck) checkReplicas(ctx context.Context, s *site, names []string) (errs []error, err error) {
	_, err = s.connect(ctx)
	if err == nil {
		err = awaitReachable(ctx, s)
	}
	if err != nil {
		return slices.Repeat([]error{errSiteUnreachable}, len(names)), driverhost.Allowed(ctx)
	}

	err = s.withPool(ctx, func(p *pool) error {
		errs = inParallel(names, func(name string) error {
			err := p.viewImage(name, func(i *rbd.Image) error { return p.checkImportMark(i, in.markOf(name)) })
			if cephCode(err) == codeNotFound {
				return errReplicaBehind
			}
			return err
		})
		if i := slices.IndexFunc(errs, isBlocklisted); i >= 0 {
			return errs[i]
		}
		return p.checkIdentity(s.boundIdentity())
	})
	return errs, err
}

// checkImportMark returns nil if a replica has the mark. The mirror daemon's status may be 30 s old, so it
// only decides whether waiting can help. A preview passes no mark, and has to rely on that status.
func (p *pool) checkImportMark(image *rbd.Image, mark string) error {
	info, err := image.GetMirrorImageInfo()
	if err != nil {
		return err
	}
	if info.Primary {
		answering, _, err := p.lockOwners(image)
		if err != nil {
			return err
		}
		if len(answering) > 0 {
			return errReplicaInUse
		}
		return errSplitBrain
	}

	arrived, err := image.GetMetadata(markKey)
	if err == nil && mark != "" && arrived == mark {
		_, err = image.GetMetadata(completeKey)
		return err
	}

	status := localStatus(image)
	daemonIsDown := !status.Up && !status.Updated.IsZero()
	if status.State == cls.StateError || daemonIsDown {
		return errReplicaBroken
	}
	if mark == "" && status.State != cls.StateSyncing {
		return nil
	}
	return errReplicaBehind
}

// hasLUKSHeader reports whether an encryption header explains the bytes by which an image exceeds its volume.
func (p *pool) hasLUKSHeader(name string, excess int64) bool {
	if excess <= 0 || excess > driverhost.MaxHeader {
		return false
	}
	magic := make([]byte, len("LUKS"))
	err := p.viewImage(name, func(i *rbd.Image) error {
		_, err := i.ReadAt(magic, 0)
		return err
	})
	return err == nil && string(magic) == "LUKS"
}
