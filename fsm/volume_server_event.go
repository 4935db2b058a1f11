package fsm

import (
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// ServerEvent is news about a volume that Nova must get. The entry that ends the operation records
// it, so no crash loses it.
type ServerEvent struct {
	Number   uint64 `cbor:"1,keyasint"` // grows with each event
	Name     string `cbor:"2,keyasint"` // volume-extended, volume-reimaged or [VolumeSwapped]
	Server   string `cbor:"3,keyasint"`
	VolumeID string `cbor:"4,keyasint"`
	Failed   bool   `cbor:"5,keyasint,omitempty"`
	At       Time   `cbor:"6,keyasint,omitempty"`

	CopyID string `cbor:"7,keyasint,omitempty" json:",omitempty" since:"4"` // with [VolumeSwapped]
}

const (
	volumeExtended = "volume-extended"
	volumeReimaged = "volume-reimaged"

	// VolumeSwapped asks Nova to move a server from a volume to its copy.
	VolumeSwapped = "volume-swapped"
)

// maxServerEvents bounds the events that wait for Nova. Beyond it, the oldest are dropped.
const maxServerEvents = 4096

type serverEventTable struct {
	serverEvents tree.Map[uint64, *ServerEvent]
}

func (t *serverEventTable) copyFrom(s *State) { t.serverEvents = tree.Copy(s.serverEvents) }

func (t *serverEventTable) sections(*State) []section {
	return []section{sectionOf(31, t.serverEvents, func(e *ServerEvent) { t.serverEvents.Set(e.Number, e) })}
}

// ServerEvents returns the oldest events that Nova has not got, up to limit.
func (s *State) ServerEvents(limit int) (owed []ServerEvent) {
	for e := range tree.Values(s.serverEvents) {
		if len(owed) >= limit {
			break
		}
		owed = append(owed, e)
	}
	return owed
}

// tellServers queues an event about the end of an operation for each server of its volume, if Nova acts on it.
func (c EndOperation) tellServers(s *State, op *Operation, m Meta) {
	e := ServerEvent{Name: op.Kind.rules().novaEvent, VolumeID: op.VolumeID, Failed: c.Error != ""}
	if e.Name == "" {
		return
	}
	if e.Name == volumeExtended && (e.Failed || !s.has(tellsServers)) {
		return
	}

	// A server gets one event, even if it has several attachments.
	var told []string
	for _, a := range s.Attachments(op.VolumeID) {
		if a.Instance == "" || slices.Contains(told, a.Instance) {
			continue
		}
		told = append(told, a.Instance)
		e.Server = a.Instance
		s.oweNova(e, m)
	}
}

// oweNova numbers an event and queues it for Nova.
func (s *State) oweNova(e ServerEvent, m Meta) {
	newest, _, _ := s.serverEvents.Max()
	e.Number = max(m.Index<<failureBits, newest+1)
	e.At = m.At
	s.serverEvents.Set(e.Number, &e)

	if s.serverEvents.Len() > maxServerEvents {
		s.serverEvents.PopMin()
	}
}

// withdrawEvents drops the events of one name about a volume.
func (s *State) withdrawEvents(volume, name string) {
	for _, e := range slices.Collect(tree.Values(s.serverEvents)) {
		if e.VolumeID == volume && e.Name == name {
			s.serverEvents.Delete(e.Number)
		}
	}
}

// StrikeServerEvents drops events that Nova has got, or will never take.
type StrikeServerEvents struct {
	Numbers []uint64 `cbor:"1,keyasint"`
}

func (c StrikeServerEvents) apply(s *State, _ Meta) error { //nolint:unparam // as all commands
	for _, number := range c.Numbers {
		s.serverEvents.Delete(number)
	}
	return nil
}
