package s3

import (
	"bytes"
	"context"
	"io"

	"github.com/minio/minio-go/v7"
)

// partSize is the least that S3 allows. Its 10,000 parts hold 48 GiB.
const partSize = 5 << 20

// Stream implements [objects.Container]. It retries each part by itself.
func (b *bucket) Stream(ctx context.Context, name string, data io.Reader) error {
	var part bytes.Buffer
	if err := readPart(&part, data); err != nil {
		return err
	}
	if part.Len() < partSize {
		return b.Put(ctx, name, part.Bytes())
	}

	var upload string
	err := b.request(ctx, func(core *minio.Core) (err error) {
		upload, err = core.NewMultipartUpload(ctx, b.name, name, minio.PutObjectOptions{})
		return err
	})
	if err != nil {
		return err
	}
	err = b.uploadParts(ctx, name, upload, &part, data)
	if err != nil {
		_ = b.client.Load().AbortMultipartUpload(ctx, b.name, name, upload) // the first error is the cause
	}
	return err
}

// readPart replaces the content of a buffer by the next part, which is empty at the end.
func readPart(part *bytes.Buffer, data io.Reader) error {
	part.Reset()
	_, err := part.ReadFrom(io.LimitReader(data, partSize))
	return err
}

// uploadParts sends a first part and the rest of the data, and completes the upload.
func (b *bucket) uploadParts(ctx context.Context, name, upload string, part *bytes.Buffer, rest io.Reader) error {
	var finished []minio.CompletePart
	for number := 1; part.Len() > 0; number++ {
		options := minio.PutObjectPartOptions{Md5Base64: contentMD5(part.Bytes()), DisableContentSha256: true}
		var stored minio.ObjectPart
		err := b.request(ctx, func(core *minio.Core) (err error) {
			content := bytes.NewReader(part.Bytes())
			stored, err = core.PutObjectPart(ctx, b.name, name, upload, number, content, content.Size(), options)
			return err
		})
		if err != nil {
			return err
		}

		finished = append(finished, minio.CompletePart{PartNumber: number, ETag: stored.ETag})
		if err := readPart(part, rest); err != nil {
			return err
		}
	}

	return b.request(ctx, func(core *minio.Core) error {
		_, err := core.CompleteMultipartUpload(ctx, b.name, name, upload, finished, minio.PutObjectOptions{})
		return err
	})
}
