package file

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"io/fs"
	"slices"
)

// A seal is a small JSON file, seals/<name>, that answers two questions about a copy without reading it:
//
//   - Does the replica still hold what its block map says? The seal has the state of the file at a moment
//     when it did. If the state is the same now, nothing has written to the file.
//   - Is the copy an ancestor of its source, so that replication may overwrite it? The seal says which
//     source it was copied from and when, and which versions preceded it.
//
// A round writes the seal together with the replica. It stays when an intact replica is promoted, and is
// then the volume's history. An empty replica needs none. Losing a seal loses no data: the driver reads
// the file again, or moves it to aside/ instead of overwriting it. See "Ancestry" in DESIGN.md.

const (
	sealsDir = "seals"
	// suspectsNoteFile gets new random content whenever a replica is marked as suspect. A member that
	// sees the change no longer skips the replicas that it remembers as current.
	suspectsNoteFile = "doubted"

	maxHistoryVersions = 16
	maxSealBytes       = 16 << 10
)

// seal is the content of a seal file. The zero value proves nothing.
type seal struct {
	// Replica is the state of the replica's file when it matched its block map.
	Replica fileState `json:"replica,omitzero"`

	// Source is the state of the source's file when it was copied. It is zero unless the source was at
	// rest, which means that any later write must change this state.
	Source fileState `json:"source,omitzero"`

	// Suspect means that the replica must be read, even if its state is unchanged.
	Suspect bool `json:"doubted,omitempty"`

	// Line names the source. A line is one site's use of a volume, in which each state descends from the
	// earlier ones. See [pair.originOf].
	Line string `json:"line,omitempty"`

	// NoWritesAfter is a ctime of the source, in nanoseconds. The replica has no later write. It is 0 if unknown.
	NoWritesAfter int64 `json:"until_ns,omitempty"`

	// History has the version that each earlier failover has promoted, oldest first. The last entry is the
	// copy itself.
	History []contentVersion `json:"history,omitempty"`

	// Fork is a random value that is set when another site's file has replaced the volume. It is part of the
	// line's name, so the volume begins a new line.
	Fork string `json:"fork,omitempty"`
}

// contentVersion is the content of a volume at one moment.
type contentVersion struct {
	// Digest identifies the data, see [blockMap.digest].
	Digest string `json:"digest"`

	// Line is the line from which the data were copied.
	Line string `json:"line,omitempty"`

	// AllWritesBefore is a ctime of the source, in nanoseconds. The version has every earlier write.
	AllWritesBefore int64 `json:"before_ns,omitempty"`
}

// exists reports whether the seal says anything, and so needs a file.
func (s seal) exists() bool { return s.Suspect || len(s.History) > 0 }

// describes reports whether the seal was made for the content with this digest.
func (s seal) describes(digest string) bool {
	return len(s.History) > 0 && s.History[len(s.History)-1].Digest == digest
}

// intact reports whether a replica whose file has the state now can be trusted without reading it.
func (s seal) intact(now fileState) bool {
	return !s.Suspect && s.Replica == now //mutant:touched-replica-trusted
}

// historyWith returns the history for a descendant whose content is next. It drops the oldest versions
// that exceed the limit.
func (s seal) historyWith(next contentVersion) []contentVersion {
	excess := max(0, len(s.History)+1-maxHistoryVersions)
	kept := slices.Clone(s.History[excess:])
	return append(kept, next)
}

// readSeal returns the seal of a volume or snapshot. If the file is missing, damaged or from a newer
// release, it returns the zero seal.
func (s *site) readSeal(name string) seal {
	data, err := readStart(s.file(sealsDir, name), maxSealBytes)
	if err != nil || checkVersion(data) != nil {
		return seal{}
	}

	var stored seal
	if json.Unmarshal(data, &stored) != nil {
		return seal{}
	}
	return stored
}

// writeSeal stores a seal whose loss does no harm. So it does not sync the file, and a full file system
// is no error. The caller holds the site's lock.
func (s *site) writeSeal(name string, next seal) error {
	if !next.exists() {
		return remove(s.file(sealsDir, name))
	}

	err := s.storeSeal(unsynced(), name, next)
	if full(err) {
		return nil
	}
	return err
}

// commitSeal stores a seal durably. Use it if the previous seal would be wrong after a power loss.
func (s *site) commitSeal(name string, next seal) error {
	if err := s.storeSeal(s.disk, name, next); err != nil {
		return err
	}
	return s.syncDir(s.file(sealsDir))
}

// storeSeal replaces the file by a rename, because rounds and verifications read it without the site's lock.
func (s *site) storeSeal(d disk, name string, next seal) error {
	data, encodeErr := json.Marshal(next)
	dirErr := s.makeDir(s.file(sealsDir))
	if err := errors.Join(encodeErr, dirErr); err != nil {
		return err
	}
	return d.swapFile(s.file(sealsDir, name), append(data, '\n'))
}

// breakSeal removes a seal durably. Its file then has no history that makes other copies its ancestors.
func (s *site) breakSeal(name string) error {
	if err := remove(s.file(sealsDir, name)); err != nil {
		return err
	}
	return s.syncDir(s.file(sealsDir))
}

// breakSealUnlessIntact precedes the promotion of a replica. A replica that may be damaged must lose its
// history, or replication would overwrite the good copies at other sites as its ancestors.
func (s *site) breakSealUnlessIntact(dirs openDirs, name string) error {
	if _, err := dirs.size(s.file(sealsDir, name)); errors.Is(err, fs.ErrNotExist) {
		return nil
	}

	now, _, err := look(s.replica(name))
	if err == nil && s.readSeal(name).intact(now) { //mutant:damaged-replica-keeps-its-ancestors
		return nil
	}
	return s.breakSeal(name)
}

// dropSeal removes the seal of a deleted file once nothing needs it. finishedPeer is a site that has just
// repeated the deletion, or "".
func (s *site) dropSeal(name, finishedPeer string) error {
	if hasFile, err := s.has(name); err != nil || hasFile {
		return err
	}

	// A peer may delete its copy only if that is an ancestor, which the seal's history shows.
	for _, peer := range s.peers {
		if peer != finishedPeer && s.noted(peer, name) {
			return nil
		}
	}

	// A crash in storeSeal may have left a temporary file.
	return remove(s.file(sealsDir, name), s.file(sealsDir, name+tmpSuffix))
}

// markSuspect makes the next round read a replica, and repair it if it is damaged. The caller holds the
// site's lock.
func (s *site) markSuspect(name string) error {
	marked := s.readSeal(name)
	marked.Suspect = true
	if err := s.commitSeal(name, marked); err != nil {
		return err
	}

	// Any member may make that round, so tell them all.
	return s.replaceFile(s.file(suspectsNoteFile), []byte(rand.Text()+"\n"))
}
