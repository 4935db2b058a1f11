package driverhost

import (
	"context"
)

// Image describes an image of the cloud's image service, as the log has recorded it. The image of
// an upload has only its id and its formats.
type Image struct {
	ID              string // UUID
	DiskFormat      string // such as "raw" or "qcow2"
	ContainerFormat string // such as "bare"
	Size            int64  // in bytes, as the service stores it
	HashAlgorithm   string // such as "sha512"; empty if the service has no hash
	Hash            string // in hexadecimal
	Checksum        string // MD5 in hexadecimal; may be empty

	Signature ImageSignature // for the agent's transfers from and to the image service; drivers do not get it
	Store     string         // likewise: the store of the service that gets an upload; empty: its default
}

// ImageSignature is the signature of an image, with the public key from its certificate.
type ImageSignature struct {
	Value     string // in base64; empty if the image is not signed
	Hash      string // such as SHA-256
	PublicKey string // in base64
}

// ImageCopier is a driver with the capability Images. It gets or fills a local file with the
// raw bytes of a disk, and must never guess another format from them: a user has chosen them.
// A copy may take hours. It calls [Allowed] as it goes, because a failover waits for its end.
type ImageCopier interface {
	// WriteImage gives a volume the bytes of the file at req.Path, and zeros after them. Unless
	// req.Replace is set, it creates the volume. If that exists, it may be what an interrupted
	// call has left, so the driver must not take it for complete.
	WriteImage(ctx context.Context, req ImageRequest) (VolumeUpdate, error)

	// ReadImage copies a volume into the empty file at req.Path. It may skip zeros, also those
	// at the end.
	ReadImage(ctx context.Context, req ImageRequest) error
}

// ImageCloner is a driver with the capability CloneImage.
type ImageCloner interface {
	// CloneImage is like WriteImage, but copies inside the storage from one of req.Locations. If
	// it can use none, it changes nothing and returns [errors.ErrUnsupported]. The agent then
	// downloads the image. It asks only for raw images, because it cannot inspect them here.
	CloneImage(ctx context.Context, req ImageRequest) (VolumeUpdate, error)
}

// ImageRequest are the parameters of a copy between an image and a volume.
type ImageRequest struct {
	Token     Token
	Volume    Volume
	Image     Image
	Replace   bool     // the volume exists: it keeps its snapshots, and none of its bytes
	Path      string   // absolute; the file is raw whatever the image's format, and not larger than the volume
	Locations []string // in place of Path for CloneImage: URLs, which may hold secrets
}
