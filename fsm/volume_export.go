package fsm

import (
	"iter"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// The state keeps the connection info of each attachment, so that reading it needs no driver. Some storage also
// generates credentials when it connects a server, and cannot return them again. Members encrypt (seal) both
// first, so the log holds only sealed texts.

// MaxSealed is the greatest length of sealed connection info in bytes.
const MaxSealed = 96 << 10

// Export is what a driver has answered for an attachment.
type Export struct {
	Info      string `cbor:"1,keyasint,omitempty" chars:"98304"` // sealed connection info
	Site      string `cbor:"2,keyasint,omitempty"`               // where it leads
	SiteEpoch uint64 `cbor:"3,keyasint,omitempty"`               // as in [Attachment]
}

// Exported returns the sealed connection info of an attachment, unless a switch has moved its
// volume since the driver gave it.
func (s *State) Exported(a *Attachment) (info string, ok bool) {
	v, known := s.stored(a.VolumeID)
	if !known || a.Export.Info == "" {
		return "", false
	}
	site, epoch := s.reach(&v)
	return a.Export.Info, site == a.Export.Site && epoch == a.Export.SiteEpoch //mutant:export-outlives-a-switch
}

// Sealed yields the sealed texts that no driver can return again.
func (s *State) Sealed() iter.Seq[string] {
	return func(yield func(string) bool) {
		more := true
		s.volumes.Scan(func(_ string, r *record) bool {
			if r.optional != nil && r.optional.rare != nil && r.optional.rare.providerAuth != "" {
				more = yield(r.optional.rare.providerAuth)
			}
			return more
		})
		for i := range tree.Values(s.initiators) {
			if more = more && yield(i.Data); !more {
				return
			}
		}
	}
}

// KeepExport records what a driver has reported when it connected a server. The facts about the
// volume and the initiator count even if the attachment has ended or changed meanwhile.
type KeepExport struct {
	Host     string       `cbor:"1,keyasint"`
	Epoch    uint64       `cbor:"2,keyasint"` // under which the driver was asked
	VolumeID string       `cbor:"3,keyasint"`
	Update   VolumeUpdate `cbor:"4,keyasint,omitzero"`

	AttachmentID string `cbor:"5,keyasint,omitempty"`
	Connector    string `cbor:"6,keyasint,omitempty" bytes:"16384"` // for which the driver was asked
	Info         string `cbor:"7,keyasint,omitempty" chars:"98304"` // sealed; empty if the call failed

	Initiator     string `cbor:"8,keyasint,omitempty"`
	InitiatorData string `cbor:"9,keyasint,omitempty" chars:"4096"` // sealed; empty if it is unchanged

	// HasReplica is as in [EndOperation], for a new volume that a job has yet to fill.
	HasReplica *bool `cbor:"10,keyasint,omitempty" json:",omitempty" since:"5"`
}

func (c KeepExport) service() string { return c.Host }

func (c KeepExport) apply(s *State, m Meta) error {
	cluster, err := s.calledIn(c.Host, c.Epoch)
	if err != nil {
		return err
	}
	v, _, err := s.editVolume(c.VolumeID)
	if err != nil {
		return err
	}
	if v.ClusterName() != cluster {
		return overtaken()
	}

	if c.InitiatorData != "" {
		if s.InitiatorData(cluster, c.Initiator) == "" && s.initiators.Len() >= maxInitiators {
			return refuseField(ErrTooLarge, TooManyItems, "initiators", maxInitiators+1, maxInitiators)
		}
		s.putInitiator(&Initiator{Cluster: cluster, Name: c.Initiator, Data: c.InitiatorData})
	}

	if c.HasReplica != nil && v.Status == StatusCreating && v.busy() {
		s.applyReplicaAnswer(v, c.HasReplica)
		s.putVolume(v, m)
	}
	if c.Update != (VolumeUpdate{}) {
		v.update(c.Update)
		s.putVolume(v, m)
	}

	c.keepInfo(s, v)
	return nil
}

func (c KeepExport) keepInfo(s *State, v *Volume) {
	a, ok := s.Attachment(c.AttachmentID)
	if !ok || a.VolumeID != v.ID || a.Connector != c.Connector || c.Info == "" { //mutant:export-of-another-connector
		return
	}
	a.Export.Info = c.Info
	a.Export.Site, a.Export.SiteEpoch = s.reach(v)
	s.putAttachment(&a)
}
