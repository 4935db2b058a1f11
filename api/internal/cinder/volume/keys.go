package volume

import (
	"cmp"
	"maps"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/signature"
	"github.com/lockstep-storage/lockstep/fsm"
)

// The properties of an image that has the bytes of an encrypted volume. By the second, Glance deletes the key with it.
const (
	imageKey       = "cinder_encryption_key_id"
	imageKeyPolicy = "cinder_encryption_key_deletion_policy"
)

// verified is the image metadata of a volume whose image had a right signature.
const verified = "signature_verified"

// headerSize is what an encrypted volume lacks for its image, in bytes.
const headerSize = 2 << 20

// key returns the key for a new volume: a copy of its source's, or else a new one if its type is encrypted.
func (o *order) key(x *kit.Exchange, t *fsm.VolumeType, source *fsm.Volume) (string, error) {
	sn, _ := x.State.Snapshot(o.SnapshotID)
	b, _ := x.State.VolumeBackup(o.backupID)
	if err := checkImageFits(&o.image, t, o.Size); err != nil {
		return "", err
	}
	switch from := cmp.Or(sn.KeyID, source.KeyID, b.KeyID, o.image.Properties[imageKey]); {
	case from != "" && t.Encrypted():
		return x.Keys().ForVolume(o.ID).WithSpareOf(&b).Copy(from)
	case from != "":
		return "", web.BadRequest("%sThe source is encrypted, and volume type %s is not. Name an encrypted type.", kit.PrefixInvalid, t.Name)
	}
	return x.Keys().ForVolume(o.ID).New(t)
}

// typeOfBackup returns the id of the type that a volume from an encrypted backup gets by default, or "".
func (o *order) typeOfBackup(x *kit.Exchange) string {
	b, _ := x.State.VolumeBackup(o.backupID)
	t, _ := x.VolumeType(b.TypeID)
	return t.ID
}

// checkImageFits refuses a plain image that leaves no room for the header of an encrypted volume.
func checkImageFits(img *kit.Image, t *fsm.VolumeType, size int64) error {
	if t.Encrypted() && img.Properties[imageKey] == "" && cmp.Or(img.VirtualSize, img.Size)+headerSize > size<<30 {
		return web.BadRequest("Image %s is unacceptable: with the header of the encryption, it needs a volume of %dGB.", img.ID, size+1)
	}
	return nil
}

// toCopy returns what a member needs to copy and check an image, and the image metadata of the volume.
func toCopy(x *kit.Exchange, img *kit.Image) (facts fsm.Image, metadata []fsm.Property, err error) {
	if err := x.Glance.CheckDownload(x.Context(), x.Credential(), img.ID); err != nil {
		return facts, nil, policyFault(x, "download_image", err)
	}
	if facts = factsOf(img); !x.SkipSignatures {
		facts.Signature, err = signatureOf(x, img)
	}
	described := *img
	described.Properties = maps.Clone(img.Properties)
	maps.DeleteFunc(described.Properties, func(key, _ string) bool { return key == verified || key == imageKey || key == imageKeyPolicy })
	if facts.Signature.Value != "" { // or the volume does not get the image
		described.Properties[verified] = "True"
	}
	return facts, metadataOf(&described), err
}

// signatureOf reads the signer's certificate as the caller, since the nodes may not.
func signatureOf(x *kit.Exchange, img *kit.Image) (s fsm.Signature, _ error) {
	id, malformed := signature.Certificate(img.Properties)
	certificate, err := x.Keys().Read(id)
	if err == nil && id != "" {
		s, malformed = signature.Of(img.Properties, certificate)
	}
	if malformed != nil {
		return s, web.BadRequest("Image %s is unacceptable: its signature cannot be verified, since %v. Sign it again.", img.ID, malformed)
	}
	return s, err
}
