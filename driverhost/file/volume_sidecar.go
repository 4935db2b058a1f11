package file

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
)

// sidecar is what a site stores about a volume or snapshot besides its bytes. It is
// written before the file that it describes. It changes only when the volume starts or
// stops being replicated (see retyped).
type sidecar struct {
	Name       string `json:"name"`   // volume-<id> or snapshot-<id>
	Volume     string `json:"volume"` // id of the volume, or of the snapshot's volume
	Replicated bool   `json:"replicated"`
	Reference  string `json:"reference,omitempty"` // its name in import/ before it was adopted
}

func decodeSidecar(data []byte) (sidecar, error) {
	var m struct {
		sidecar

		Version any `json:"version"`
	}
	damaged := json.Unmarshal(data, &m)
	if m.Version != nil { // a failover reads each sidecar, and most have no version
		if err := checkVersion(data); err != nil {
			return sidecar{}, fmt.Errorf("sidecar: %w", err)
		}
	}
	if damaged != nil {
		return sidecar{}, fmt.Errorf("damaged sidecar: %w", damaged)
	}
	if !isName(m.Name) || !validID(m.Volume) {
		return sidecar{}, fmt.Errorf("damaged sidecar: name %q, volume %q", m.Name, m.Volume)
	}
	return m.sidecar, nil
}

func (s *site) readSidecar(name string) (sidecar, error) {
	data, err := readFile(s.file("meta", name))
	if err != nil {
		return sidecar{}, err
	}
	m, err := decodeSidecar(data)
	if err == nil && m.Name != name {
		err = fmt.Errorf("damaged sidecar: name %q in the file of %q", m.Name, name)
	}
	return m, err
}

// writeSidecar writes a sidecar. It also withdraws the notes about the name, because the id
// is in use again.
func (s *site) writeSidecar(m sidecar) error {
	if err := s.withdrawNotes(m.Name); err != nil {
		return err
	}
	if old, err := s.readSidecar(m.Name); err == nil && old == m || errors.Is(err, errNewer) {
		return err
	}
	data, err := json.Marshal(m)
	if err != nil {
		return err
	}
	return s.replaceFile(s.file("meta", m.Name), append(data, '\n'))
}

// discard deletes a volume or snapshot with everything that belongs to it. If it is
// replicated, discard first leaves a note of the deletion for each other site. Only such
// a note deletes a replica. A missing source does not.
func (s *site) discard(m sidecar) error {
	stored, err := s.readSidecar(m.Name)
	if errors.Is(err, errNewer) {
		return err
	}
	unknown := err != nil && !errors.Is(err, fs.ErrNotExist) // a superfluous note does no harm
	if m.Replicated || stored.Replicated || unknown {
		if err := s.noteDeleted(m.Name); err != nil {
			return err
		}
	}
	return s.drop(m.Name)
}

// drop deletes all files of a name. The replica goes before its delta, because it may be
// torn without the delta.
func (s *site) drop(name string) error {
	if err := s.dropPoints(name); err != nil {
		return err
	}
	path := s.place(name)
	if err := remove(path, path+tmpSuffix, s.replica(name)); err != nil {
		return err
	}
	if err := s.syncDir(filepath.Dir(path), s.file("replicas")); err != nil {
		return err
	}
	meta := s.file("meta", name)
	if err := remove(s.delta(name), s.blockMap(name), s.blockMap(name)+tmpSuffix, meta, meta+tmpSuffix); err != nil {
		return err
	}
	if err := errors.Join(s.dropSeal(name, ""), s.dropLeftDrafts(), s.dropFrozen(name)); err != nil {
		return err
	}
	return s.syncDir(s.file("meta"))
}
