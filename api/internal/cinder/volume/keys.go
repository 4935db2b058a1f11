package volume

import (
	"cmp"
	"maps"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/signature"
	"github.com/lockstep-storage/lockstep/fsm"
)

// The properties of an image that was uploaded from an encrypted volume. The deletion policy makes Glance delete
// the key together with the image.
const (
	imageKey       = "cinder_encryption_key_id"
	imageKeyPolicy = "cinder_encryption_key_deletion_policy"
)

// verified is the key in a volume's image metadata which says that the image had a valid signature.
const verified = "signature_verified"

// headerSize is the size of the LUKS header in bytes. An encrypted volume has that much less space for an image.
const headerSize = 2 << 20

// key returns the key for a new volume: a copy of its source's, or else a new one if its type is encrypted.
func (o *order) key(x *kit.Exchange, t *fsm.VolumeType, source *fsm.Volume) (string, error) {
	sn, _ := x.State.Snapshot(o.SnapshotID)
	b, _ := x.State.VolumeBackup(o.backupID)
	if err := checkImageFits(&o.image, t, o.Size); err != nil {
		return "", err
	}

	sourceKey := cmp.Or(sn.KeyID, source.KeyID, b.KeyID, o.image.Properties[imageKey])
	if sourceKey == "" {
		return x.Keys().ForVolume(o.ID).New(t)
	}
	if !t.Encrypted() {
		return "", web.BadRequest("%sThe source is encrypted, and volume type %s is not. Name an encrypted type.",
			kit.PrefixInvalid, t.Name)
	}
	return x.Keys().ForVolume(o.ID).WithSpareOf(&b).Copy(sourceKey)
}

// typeOfBackup returns the id of the type that a volume from an encrypted backup gets by default, or "".
func (o *order) typeOfBackup(x *kit.Exchange) string {
	b, _ := x.State.VolumeBackup(o.backupID)
	t, _ := x.VolumeType(b.TypeID)
	return t.ID
}

// checkImageFits refuses a plain image that leaves no space for the header of an encrypted volume.
func checkImageFits(img *kit.Image, t *fsm.VolumeType, size int64) error {
	needsHeader := t.Encrypted() && img.Properties[imageKey] == ""
	if needsHeader && cmp.Or(img.VirtualSize, img.Size)+headerSize > size<<30 {
		return web.BadRequest("Image %s is unacceptable: with the header of the encryption, it needs a volume of %dGB.", img.ID, size+1)
	}
	return nil
}

// prepareImageCopy returns what a member needs to download and check an image, and the volume's image metadata.
func prepareImageCopy(x *kit.Exchange, img *kit.Image) (facts fsm.Image, metadata []fsm.Property, err error) {
	if err := x.Glance.CheckDownload(x.Context(), x.Credential(), img.ID); err != nil {
		return facts, nil, policyFault(x, "download_image", err)
	}

	facts = factsOf(img)
	if !x.SkipSignatures {
		facts.Signature, err = signatureOf(x, img)
		if err != nil {
			return facts, nil, err
		}
	}

	// The volume inherits neither the image's key nor a claim that the image was verified.
	inherited := *img
	inherited.Properties = maps.Clone(img.Properties)
	delete(inherited.Properties, verified)
	delete(inherited.Properties, imageKey)
	delete(inherited.Properties, imageKeyPolicy)
	if facts.Signature.Value != "" { // the member fails the copy unless the signature is valid
		inherited.Properties[verified] = "True"
	}
	return facts, metadataOf(&inherited), nil
}

// signatureOf returns the signature of an image, which is zero for an unsigned one. It reads the signer's certificate
// from Barbican with the caller's token, because the nodes have no access to it.
func signatureOf(x *kit.Exchange, img *kit.Image) (s fsm.Signature, _ error) {
	certificateID, malformed := signature.Certificate(img.Properties)
	certificate, readErr := x.Keys().Read(certificateID)
	if readErr == nil && certificateID != "" {
		s, malformed = signature.Of(img.Properties, certificate)
	}

	if malformed != nil {
		return s, web.BadRequest("Image %s is unacceptable: its signature cannot be verified, since %v. Sign it again.",
			img.ID, malformed)
	}
	return s, readErr
}
