package file

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"io/fs"
	"slices"
)

const (
	sealsDir = "seals"
	// doubtedFile changes with each finding of a drill or a verification, so that every member reads the seals again.
	doubtedFile = "doubted"

	longestHistory = 16       // versions
	longestSeal    = 16 << 10 // bytes
)

// seal says which file was found to match a block map, and where its data come from. It outlives
// the promotion of a sound replica. A replica without data needs none. A lost seal costs a reading
// or a copy in aside/, but no data.
type seal struct {
	Replica fileState `json:"replica,omitzero"`   // when it matched its map
	Source  fileState `json:"source,omitzero"`    // when it was read; zero unless it was at rest
	Doubted bool      `json:"doubted,omitempty"`  // the replica must be read, whatever its state
	Line    string    `json:"line,omitempty"`     // of the source, see [pair.originOf]
	Until   int64     `json:"until_ns,omitempty"` // it has no write after this ctime of the source; 0 if unknown
	History []version `json:"history,omitempty"`  // its ancestors at each failover, and then itself
	Fork    string    `json:"fork,omitempty"`     // random; set when another site's file has replaced the volume
}

// version is the content of a file at one point of a line.
type version struct {
	Digest string `json:"digest"`
	Line   string `json:"line,omitempty"`
	Before int64  `json:"before_ns,omitempty"` // it has all writes before this ctime of the source
}

func (l seal) exists() bool { return l.Doubted || len(l.History) > 0 }

// describes reports whether the seal was made for the content with this digest.
func (l seal) describes(digest string) bool {
	return len(l.History) > 0 && l.History[len(l.History)-1].Digest == digest
}

// intact reports whether the replica is untouched since it was sealed.
func (l seal) intact(now fileState) bool {
	return !l.Doubted && l.Replica == now //mutant:touched-replica-trusted
}

// followedBy returns the history of a descendant.
func (l seal) followedBy(v version) []version {
	return append(slices.Clone(l.History[max(0, len(l.History)+1-longestHistory):]), v)
}

// readSeal returns the zero seal, which proves nothing, unless it can read one.
func (s *site) readSeal(name string) (l seal) {
	data, err := readStart(s.file(sealsDir, name), longestSeal)
	if err != nil || checkVersion(data) != nil || json.Unmarshal(data, &l) != nil {
		return seal{}
	}
	return l
}

// writeSeal stores a seal if there is space, and does not sync it. The caller holds the site's lock.
func (s *site) writeSeal(name string, l seal) error {
	if !l.exists() {
		return remove(s.file(sealsDir, name))
	}
	if err := s.storeSeal(unsynced(), name, l); !full(err) {
		return err
	}
	return nil
}

// commitSeal stores a seal whose predecessor must not come back after a power loss.
func (s *site) commitSeal(name string, l seal) error {
	if err := s.storeSeal(s.disk, name, l); err != nil {
		return err
	}
	return s.syncDir(s.file(sealsDir))
}

// storeSeal replaces the file by a rename, because rounds and verifications read it without the site's lock.
func (s *site) storeSeal(d disk, name string, l seal) error {
	data, err := json.Marshal(l)
	if err := errors.Join(err, s.makeDir(s.file(sealsDir))); err != nil {
		return err
	}
	return d.swapFile(s.file(sealsDir, name), append(data, '\n'))
}

// breakSeal removes a seal for good. Its file then descends from no other copy.
func (s *site) breakSeal(name string) error {
	if err := remove(s.file(sealsDir, name)); err != nil {
		return err
	}
	return s.syncDir(s.file(sealsDir))
}

// checkSeal breaks the seal of a replica that is about to be promoted, unless it is intact.
func (s *site) checkSeal(dirs openDirs, name string) error {
	if _, err := dirs.size(s.file(sealsDir, name)); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if now, _, err := look(s.replica(name)); err == nil && s.readSeal(name).intact(now) { //mutant:damaged-replica-keeps-its-ancestors
		return nil
	}
	return s.breakSeal(name)
}

// dropSeal removes the seal of a file that is gone, unless a site has yet to judge its copy by it.
// Done is a site that has just done that.
func (s *site) dropSeal(name, done string) error {
	if here, err := s.has(name); err != nil || here {
		return err
	}
	for _, peer := range s.peers {
		if peer != done && s.noted(peer, name) {
			return nil
		}
	}
	return remove(s.file(sealsDir, name), s.file(sealsDir, name+tmpSuffix))
}

// doubt makes the next round read a replica, and mend it. The caller holds the site's lock.
func (s *site) doubt(name string) error {
	l := s.readSeal(name)
	l.Doubted = true
	if err := s.commitSeal(name, l); err != nil {
		return err
	}
	return s.replaceFile(s.file(doubtedFile), []byte(rand.Text()+"\n"))
}
