package fsm

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"

	"github.com/fxamacker/cbor/v2"
)

// A backup is a [Backup], the snapshot of a state, and the SHA-256 of everything before it.

const backupMagic = "lockstep backup"

// backupVersion is the newest version of a backup that this release reads. The snapshot in it
// has a format of its own.
const backupVersion = 1

// Backup says where a backup comes from.
type Backup struct {
	Magic       string `cbor:"1,keyasint" json:"-"`
	Deployment  string `cbor:"2,keyasint" json:"deployment"`
	Node        string `cbor:"3,keyasint" json:"node"`    // the node that wrote it
	Release     string `cbor:"4,keyasint" json:"release"` // version of that node's build
	At          Time   `cbor:"5,keyasint" json:"at"`
	Index       uint64 `cbor:"6,keyasint" json:"index"`       // log index up to which it reaches
	Incarnation uint64 `cbor:"7,keyasint" json:"incarnation"` // of the state
}

// WriteBackup writes the state as a backup. Index and Incarnation of about are set from
// the state.
func WriteBackup(w io.Writer, about Backup, s *State) error {
	about.Magic, about.Index, about.Incarnation = backupMagic, s.Index(), s.Incarnation()
	sum := sha256.New()
	both := io.MultiWriter(w, sum)
	if err := cbor.NewEncoder(both).Encode(about); err != nil {
		return fmt.Errorf("write backup: %w", err)
	}
	if _, err := s.WriteTo(both); err != nil {
		return err
	}
	if _, err := w.Write(sum.Sum(nil)); err != nil {
		return fmt.Errorf("write backup: %w", err)
	}
	return nil
}

// ReadBackup reads a backup to its end. It returns an error if the backup is torn or
// damaged, or if a newer release wrote it.
func ReadBackup(r io.Reader) (Backup, *State, error) {
	body := &summed{r: bufio.NewReaderSize(r, bufferSize), sum: sha256.New()}
	head := cbor.NewDecoder(body)
	about, err := readBackupHead(head)
	if err != nil {
		return about, nil, err
	}

	s, err := ReadState(io.MultiReader(head.Buffered(), body))
	if _, newer := errors.AsType[*FormatError](err); newer {
		return about, nil, err
	}
	if err != nil {
		return about, nil, fmt.Errorf("the backup is damaged: %w", err)
	}

	// The checksum covers the whole stream, so it can only be verified at the end.
	_, err = io.Copy(io.Discard, body) // ReadState reads ahead, but not always to the end
	if err == nil {
		err = body.verify()
	}
	if err != nil {
		return about, nil, fmt.Errorf("the backup is damaged: %w", err)
	}
	return about, s, nil
}

// readBackupHead reads the first record of a backup. A head without a version has version 1.
func readBackupHead(dec *cbor.Decoder) (Backup, error) {
	var head struct {
		Backup

		Version uint64 `cbor:"8,keyasint"`
	}
	err := dec.Decode(&head) // fills the other fields even if one has another type
	switch {
	case head.Magic == backupMagic && head.Version > backupVersion:
		return head.Backup, fmt.Errorf("the backup has version %d, and this release reads up to %d: %w", head.Version, backupVersion, ErrInvalid)
	case err != nil || head.Magic != backupMagic:
		return head.Backup, fmt.Errorf("this is not a backup of a deployment: %w", ErrInvalid)
	}
	return head.Backup, nil
}

// summed reads all but the last bytes of a stream, which are the checksum of the others.
type summed struct {
	r   *bufio.Reader
	sum hash.Hash
}

// Read implements [io.Reader].
func (s *summed) Read(p []byte) (int, error) {
	ahead, err := s.r.Peek(min(len(p), bufferSize/2) + sha256.Size)
	if err != nil && !errors.Is(err, io.EOF) {
		return 0, err
	}
	if len(ahead) <= sha256.Size {
		return 0, io.EOF
	}
	n := copy(p, ahead[:len(ahead)-sha256.Size])
	s.sum.Write(p[:n])
	_, err = s.r.Discard(n)
	return n, err
}

// verify compares the checksum once everything else is read.
func (s *summed) verify() error {
	want := make([]byte, sha256.Size)
	if _, err := io.ReadFull(s.r, want); err != nil {
		return noEOF(err)
	}
	if !bytes.Equal(want, s.sum.Sum(nil)) {
		return errors.New("its checksum is wrong")
	}
	return nil
}
