package fsm

import (
	"cmp"
	"fmt"
	"reflect"

	"github.com/lockstep-storage/lockstep/fsm/internal/build"
)

// newestFormat is the newest log format that this source knows. To add a command or a
// field after a release, raise it, and name the new format where the command or field is
// declared: in the table of commands, or in the tag "since" of the field.
const newestFormat uint8 = 8

// Format is the newest log and snapshot format that this build reads. What it writes is in
// the format that the deployment has finalized, see [State.Format].
const Format = newestFormat - build.FormatsBehind

// PreviousFormat is the newest log format of the previous release, and the oldest one that a node
// serves. A node still reads and replays all older formats, but leaves them before it does any work.
const PreviousFormat uint8 = 7

// FormatError is the error for a log entry or a snapshot in a format that this build does
// not read.
type FormatError struct {
	Found uint8
	Reads uint8 // the newest format that this build reads
}

// Error implements error.
func (e *FormatError) Error() string {
	return fmt.Sprintf("log format %d is newer than format %d, the newest that this release reads: start the release that the other nodes run", e.Found, e.Reads)
}

// Unwrap makes errors.Is(err, ErrInvalid) true.
func (*FormatError) Unwrap() error { return ErrInvalid }

// Format returns the finalized format. Every node of the deployment reads it, and the log
// contains no newer one. So an earlier release can continue with the same data directory
// if it reads this format.
func (s *State) Format() uint8 { return s.format }

// Supports returns an error if cmd, or a field that it uses, is newer than the finalized
// format.
func (s *State) Supports(cmd Command) error {
	if _, raises := cmd.(FinalizeFormat); raises {
		return nil
	}
	if format, field := needs(cmd); format > s.format { //mutant:newer-field-proposed
		what := cmp.Or(field, reflect.TypeOf(cmd).Name())
		return refuseField(ErrNotFinalized, FormatNotFinalized, field, "", what, format, s.format)
	}
	return nil
}

// FinalizeFormat allows commands and fields of a newer format. The leader proposes it once
// every node reads that format. A release that does not read it stops at this entry.
type FinalizeFormat struct {
	Format uint8 `cbor:"1,keyasint"`

	// Founding says that the deployment is new, so it gets defaults that an upgrade must not impose.
	Founding bool `cbor:"2,keyasint,omitempty" json:",omitempty" since:"6"`
}

// FirstCommand returns the command with which a new deployment chooses its log format.
func FirstCommand(format uint8) FinalizeFormat {
	return FinalizeFormat{Format: format, Founding: format >= uint8(measuresRetention)}
}

func (c FinalizeFormat) apply(s *State, m Meta) error {
	if c.Format <= s.format {
		return refuseField(ErrStale, FormatFinalized, "format", c.Format, s.format)
	}
	if c.Founding {
		s.setFoundingDefaults(c.Format)
	}
	hadRecordedOffers := s.has(blocksVolumes)
	hadPoints := s.Supports(BeginPoints{}) == nil
	if c.Format < 3 || s.has(recordsSites) {
		s.format = c.Format
	} else {
		s.recordSites(m)
		s.format = c.Format
		s.placeStaged()
	}
	if !hadRecordedOffers {
		s.noteOpenOffers(m)
	}
	if !hadPoints {
		s.pointsBegan(m)
	}
	return nil
}
