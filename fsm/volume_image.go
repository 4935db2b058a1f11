package fsm

import (
	"cmp"
	"slices"
)

// Image is what Glance said about an image when a user asked for a copy. The member that moves
// the bytes checks them against it.
type Image struct {
	ID              string `cbor:"1,keyasint,omitempty"`
	DiskFormat      string `cbor:"2,keyasint,omitempty"`
	ContainerFormat string `cbor:"3,keyasint,omitempty"`
	Checksum        string `cbor:"4,keyasint,omitempty"` // MD5
	HashAlgorithm   string `cbor:"5,keyasint,omitempty"`
	Hash            string `cbor:"6,keyasint,omitempty"`
	Size            int64  `cbor:"7,keyasint,omitempty"` // bytes
	VirtualSize     int64  `cbor:"8,keyasint,omitempty"` // bytes; 0 if Glance does not know

	Signature Signature `cbor:"9,keyasint,omitzero" json:",omitzero" since:"4"`
	Encrypted bool      `cbor:"10,keyasint,omitempty" json:",omitempty" since:"4"` // it has the bytes of an encrypted volume
}

// Signature is that of an image, with the public key from its certificate. Both are in base64.
type Signature struct {
	Value     string `cbor:"1,keyasint,omitempty" chars:"4096"`
	Hash      string `cbor:"2,keyasint,omitempty"` // such as SHA-256
	PublicKey string `cbor:"3,keyasint,omitempty" chars:"4096"`
}

// ReimageVolume replaces the data of a volume by an image. No server may be connected to it.
type ReimageVolume struct {
	ID       string     `cbor:"1,keyasint"`
	Host     string     `cbor:"2,keyasint,omitempty"`
	Image    Image      `cbor:"3,keyasint"`
	Metadata []Property `cbor:"4,keyasint,omitempty"` // replaces the image metadata once the copy is whole
	Reserved bool       `cbor:"5,keyasint,omitempty"` // allow it while a server has reserved the volume

	KeyID string `cbor:"6,keyasint,omitempty" json:",omitempty" since:"4"` // of an encrypted image, unless the volume has the same key
}

func (c ReimageVolume) apply(s *State, m Meta) error {
	v, seen, err := s.editVolume(c.ID)
	if err != nil {
		return err
	}

	allowed := []VolumeStatus{StatusAvailable, StatusError}
	if c.Reserved {
		allowed = append(allowed, StatusReserved)
	}
	if !slices.Contains(allowed, seen.Status) {
		return statusRefusal(seen.Status, allowed...)
	}

	// The only attachment allowed is a single reservation, and only if the request allows that.
	for i, a := range s.Attachments(v.ID) {
		if i > 0 || !c.Reserved || a.Status != AttachReserved { //mutant:reimaged-under-a-server
			return refuseField(ErrConflict, VolumeAttached, "volume_id", v.ID)
		}
	}

	metadata, err := setProperties(nil, c.Metadata)
	if err := cmp.Or(err, checkName("image_id", c.Image.ID)); err != nil {
		return err
	}
	op := &Operation{Kind: OpReimageVolume, Host: s.ownerFor(v, c.Host), Image: c.Image, ImageMetadata: metadata, KeyID: c.KeyID}
	if op.Formats, err = s.needsLUKSFormat(v, &c.Image); err != nil {
		return err
	}

	if err := s.beginOverwrite(v, op, m); err != nil {
		return err
	}
	s.withdrawEvents(v.ID, volumeReimaged) // Nova would take one for the end of this reimage, and boot a half-written disk
	return nil
}

// UploadVolume copies the data of a volume into an image that waits for them.
type UploadVolume struct {
	ID    string `cbor:"1,keyasint"`
	Host  string `cbor:"2,keyasint,omitempty"`
	Image Image  `cbor:"3,keyasint"`
	Force bool   `cbor:"4,keyasint,omitempty"` // allow it while the volume is in use
}

// Check returns why the volume cannot be uploaded now, so that no useless image is created.
func (c UploadVolume) Check(s *State) error {
	v, ok := s.Volume(c.ID)
	if !ok {
		return noVolume(c.ID)
	}
	if v.Status != StatusAvailable && (v.Status != StatusInUse || !c.Force) {
		return statusRefusal(v.Status, StatusAvailable)
	}
	cl, _ := s.Cluster(v.ClusterName())
	return cmp.Or(s.Supports(c), v.refuseUnadopted(), s.refuseUse(v.ID, UseAdminister), s.serves(&cl))
}

func (c UploadVolume) apply(s *State, m Meta) error {
	v, _, err := s.editVolume(c.ID)
	if err := cmp.Or(err, c.Check(s), checkName("image_id", c.Image.ID)); err != nil {
		return err
	}
	return s.begin(v, &Operation{Kind: OpUploadVolume, Host: s.ownerFor(v, c.Host), Image: c.Image}, m)
}
