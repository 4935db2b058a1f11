// Package s3 keeps objects in buckets of S3. It takes credentials only from its configuration.
package s3

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups/objects"
	"github.com/lockstep-storage/lockstep/cmd/internal/secretfile"
)

// Config configures a store in S3.
type Config struct {
	URL           string   `yaml:"url"`
	Region        string   `yaml:"region"`        // empty: us-east-1
	Bucket        string   `yaml:"bucket"`        // empty: volumebackups
	OtherBuckets  []string `yaml:"other_buckets"` // that users may choose
	AccessKey     string   `yaml:"access_key"`
	SecretKeyFile string   `yaml:"secret_key_file"`
	CA            string   `yaml:"ca"`       // empty: the system's CAs
	Insecure      bool     `yaml:"insecure"` // allow HTTP to other machines
}

// ValidBucket reports whether a bucket may have a name.
func ValidBucket(name string) bool { return s3utils.CheckValidBucketName(name) == nil }

// Store is an [objects.Store] whose containers are buckets.
type Store struct {
	core    *minio.Core
	buckets []string // the default one first
}

// New returns a store whose requests end after stallTimeout without progress.
func New(c Config, stallTimeout time.Duration) (*Store, error) {
	secret, err := secretfile.ReadText(c.SecretKeyFile)
	if err != nil {
		return nil, fmt.Errorf("secret_key_file: %w", err)
	}
	if secret == "" { // requests would be anonymous
		return nil, fmt.Errorf("secret_key_file: %s is empty", c.SecretKeyFile)
	}
	transport, err := objects.NewTransport(c.CA, stallTimeout)
	if err != nil {
		return nil, err
	}
	scheme, host, _ := strings.Cut(strings.TrimSuffix(c.URL, "/"), "://")
	core, err := minio.NewCore(host, &minio.Options{
		Creds:  credentials.NewStaticV4(c.AccessKey, secret, ""),
		Secure: !strings.EqualFold(scheme, "http"), Transport: transport,
		Region: cmp.Or(c.Region, "us-east-1"), MaxRetries: 2,
	})
	if err != nil {
		return nil, fmt.Errorf("url: %w", err)
	}
	buckets := append([]string{cmp.Or(c.Bucket, "volumebackups")}, c.OtherBuckets...)
	return &Store{core: core, buckets: buckets}, nil
}

// DefaultContainer implements [objects.Store].
func (s *Store) DefaultContainer(string) string { return s.buckets[0] }

// Container implements [objects.Store]. It allows only configured buckets, since the credentials may
// reach others, including those of strangers.
func (s *Store) Container(_, name string) (objects.Container, error) {
	if !slices.Contains(s.buckets, name) {
		return nil, fmt.Errorf("container %.255q is not allowed: need %s", name, strings.Join(s.buckets, " or "))
	}
	return bucket{s.core, name}, nil
}

type bucket struct {
	core *minio.Core
	name string
}

// Create implements [objects.Container].
func (b bucket) Create(ctx context.Context) error {
	exists, err := b.core.BucketExists(ctx, b.name)
	if err == nil && !exists {
		err = b.core.MakeBucket(ctx, b.name, minio.MakeBucketOptions{})
	}
	if minio.ToErrorResponse(err).Code == minio.BucketAlreadyOwnedByYou {
		return nil
	}
	return classifyError(ctx, err)
}

// Put implements [objects.Container]. The signature covers the MD5, which spares a slower hash.
func (b bucket) Put(ctx context.Context, name string, data []byte) error {
	sum := md5.Sum(data)
	_, err := b.core.PutObject(ctx, b.name, name, bytes.NewReader(data), int64(len(data)),
		base64.StdEncoding.EncodeToString(sum[:]), "", minio.PutObjectOptions{DisableContentSha256: true})
	return classifyError(ctx, err)
}

// partSize is the least that S3 allows. Its 10,000 parts hold 48 GiB.
const partSize = 5 << 20

// Stream implements [objects.Container].
func (b bucket) Stream(ctx context.Context, name string, data io.Reader) error {
	first, err := io.ReadAll(io.LimitReader(data, partSize))
	if err != nil {
		return err
	}
	if len(first) < partSize {
		return b.Put(ctx, name, first)
	}
	_, err = b.core.Client.PutObject(ctx, b.name, name, io.MultiReader(bytes.NewReader(first), data), -1,
		minio.PutObjectOptions{PartSize: partSize, SendContentMd5: true, DisableContentSha256: true})
	return classifyError(ctx, err)
}

// Open implements [objects.Container].
func (b bucket) Open(ctx context.Context, name string, offset int64) (io.ReadCloser, error) {
	var options minio.GetObjectOptions
	if offset > 0 {
		options.Set("Range", fmt.Sprintf("bytes=%d-", offset))
	}
	body, _, _, err := b.core.GetObject(ctx, b.name, name, options)
	if err != nil {
		return nil, classifyError(ctx, err)
	}
	return objects.WrapBody(ctx, body), nil
}

// List implements [objects.Container].
func (b bucket) List(ctx context.Context, prefix string, visit func(string) error) error {
	for object := range b.core.ListObjectsIter(ctx, b.name, minio.ListObjectsOptions{Prefix: prefix, Recursive: true}) {
		if object.Err != nil {
			return classifyError(ctx, object.Err)
		}
		if err := visit(object.Key); err != nil {
			return err
		}
	}
	return context.Cause(ctx) // a cancelled listing just ends
}

// Remove implements [objects.Container].
func (b bucket) Remove(ctx context.Context, name string) error {
	return classifyError(ctx, b.core.RemoveObject(ctx, b.name, name, minio.RemoveObjectOptions{}))
}

// classifyError keeps the status and the code of an answer. Its message may repeat credentials.
func classifyError(ctx context.Context, err error) error {
	answer, ok := errors.AsType[minio.ErrorResponse](err)
	switch {
	case err == nil:
		return nil
	case !ok || answer.StatusCode == 0:
		return objects.TransportError(ctx, err)
	case strings.HasSuffix(answer.Code, "QuotaExceeded"), answer.Code == "InsufficientCapacity":
		err = objects.ErrFull
	case answer.Code == "RequestTimeout":
		err = objects.StatusError(http.StatusRequestTimeout)
	default:
		err = objects.StatusError(answer.StatusCode)
	}
	return fmt.Errorf("%w: %.64q", err, answer.Code)
}
