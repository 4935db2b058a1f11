package s3

import (
	"context"
	"regexp"

	"github.com/minio/minio-go/v7"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups/objects"
)

// defaultRegion is the first guess if neither the configuration nor the URL names a region.
const defaultRegion = "us-east-1"

var validRegion = regexp.MustCompile(`^[\w-]{1,64}$`)

// regionalClient signs its requests for one region.
type regionalClient struct {
	*minio.Core

	region string
}

// request makes an idempotent request, and retries it after a temporary failure.
func (b *bucket) request(ctx context.Context, send func(*minio.Core) error) error {
	return objects.Retry(ctx, func() error { return classifyError(ctx, b.sendToRegion(send)) })
}

// sendToRegion makes a request. If the server refuses it and names another region, the bucket uses that region
// from then on. Unlike GetBucketLocation, this needs no further permission, and works with every server.
func (b *bucket) sendToRegion(send func(*minio.Core) error) error {
	current := b.client.Load()
	refusal := send(current.Core)
	region := minio.ToErrorResponse(refusal).Region
	if region == current.region || !validRegion.MatchString(region) {
		return refusal
	}
	corrected, err := b.newClient(region)
	if err != nil {
		return err
	}
	b.client.Store(corrected)
	return send(corrected.Core)
}
