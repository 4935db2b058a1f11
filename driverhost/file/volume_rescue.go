package file

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/driverhost"
)

var _ driverhost.Rescuer = (*Driver)(nil)

// LostWrites implements [driverhost.Rescuer]. A reference is the path of a file within its site.
func (d *Driver) LostWrites(_ context.Context, req driverhost.LostWritesRequest) (all []driverhost.LostCopy, err error) {
	if err := d.checkAnswers(req.BackendID); err != nil {
		return nil, err
	}
	for _, p := range d.committedParts() {
		if !p.compared(req.BackendID) {
			return nil, fmt.Errorf("site %s has not been compared with %s yet: try again after its first round of replication", req.BackendID, p.home)
		}
	}

	references, err := d.sites[req.BackendID].references()
	if err != nil {
		return nil, err
	}

	for _, reference := range driverhost.NamesAfter(references, req.After, len(references)) {
		if len(all) >= req.Limit {
			break
		}
		found, err := d.sites[req.BackendID].lostCopy(reference)
		if err == nil {
			all = append(all, found)
		} else if !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	return all, nil
}

// compared reports whether the unreplicated writes of a site can be listed. That is so once a replication round
// from the active site has ended there, or if no such round is to come. The round may have failed: a full site
// needs a rescue before it has space again.
func (p part) compared(id string) bool {
	active, activeErr := p.sites[p.home].state()
	st, siteErr := p.sites[id].state()
	if id == p.home {
		return true
	}
	if p.group != "" && (siteErr != nil || activeErr != nil || active.Role != roleActive) {
		return true // this group does not replicate to the site now
	}

	round, err := p.sites[id].lastSync()
	if err != nil || st.Role != roleSecondary {
		return false
	}
	return round.Source == p.home && !round.Token.Less(active.Opened) // it came after the promotion
}

func (d *Driver) checkAnswers(id string) error {
	if err := d.checkSite(id); err != nil {
		return err
	}
	if _, err := d.sites[id].state(); err != nil { // drop the error's type: the copy may well exist
		return fmt.Errorf("%s: bring the site back first", err.Error())
	}
	return nil
}

// references returns the paths of a site's quarantined files, relative to the site.
func (s *site) references() ([]string, error) {
	paths, err := s.aside()
	for i, path := range paths {
		paths[i] = strings.TrimPrefix(path, s.file()+"/")
	}
	return paths, err
}

// lostCopy describes a quarantined file. A link or a device does not count, because it leads to other data.
func (s *site) lostCopy(reference string) (driverhost.LostCopy, error) {
	fi, err := lstat(s.file(reference))
	if err != nil {
		return driverhost.LostCopy{}, err
	}
	if err := unfitOwn(fi); err != nil {
		return driverhost.LostCopy{}, fmt.Errorf("%w: %w", fs.ErrNotExist, err)
	}
	_, id, _ := strings.Cut(originalOf(filepath.Base(reference)), "-")
	return driverhost.LostCopy{Reference: reference, StorageID: id, SizeGiB: gibOf(fi.Size()), WrittenAt: fi.ModTime().UTC()}, nil
}

// RescueVolume implements [driverhost.Rescuer].
func (d *Driver) RescueVolume(ctx context.Context, req driverhost.RescueRequest) (driverhost.VolumeUpdate, error) {
	v := req.Volume
	if err := errors.Join(checkID("volume", v.StorageID()), checkSize(v.SizeGiB)); err != nil {
		return driverhost.VolumeUpdate{}, err
	}
	var source string
	s, err := d.siteToCreate(ctx, v, req.Token)
	if err == nil && s.lacks(volumePrefix+v.StorageID()) { // a repeated call needs no source
		source, err = d.lostPath(req)
	}
	if err == nil {
		err = d.createCopy(ctx, s, req.Token, v, source)
	}
	if err != nil {
		return driverhost.VolumeUpdate{}, fmt.Errorf("create volume %s of %.300q: %w", v.ID, req.Reference, err)
	}
	return s.update(v), nil
}

func (d *Driver) lostPath(req driverhost.RescueRequest) (string, error) {
	if err := d.checkAnswers(req.BackendID); err != nil {
		return "", err
	}
	s := d.sites[req.BackendID]
	references, err := s.references()
	if err != nil {
		return "", err
	}
	if !slices.Contains(references, req.Reference) { //mutant:any-file-rescued
		return "", fmt.Errorf("%w at site %s: list its unreplicated writes again", fs.ErrNotExist, req.BackendID)
	}
	_, err = s.lostCopy(req.Reference)
	return s.file(req.Reference), err
}
