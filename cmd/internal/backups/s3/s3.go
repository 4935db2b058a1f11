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
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups/objects"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/objects/httpstore"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/secretfile"
)

// Config configures a store in S3.
type Config struct {
	URL           string   `yaml:"url"`
	Region        string   `yaml:"region"`        // the first guess; empty: that in the URL, or us-east-1
	Bucket        string   `yaml:"bucket"`        // empty: volumebackups
	OtherBuckets  []string `yaml:"other_buckets"` // that users may choose
	AccessKey     string   `yaml:"access_key"`
	SecretKeyFile string   `yaml:"secret_key_file"`
	CA            string   `yaml:"ca"`       // empty: the system's CAs
	Insecure      bool     `yaml:"insecure"` // allow HTTP to other machines
}

// DefaultBucket is the bucket that Cinder uses by default.
const DefaultBucket = "volumebackups"

// ValidBucket reports whether a bucket may have a name.
func ValidBucket(name string) bool { return s3utils.CheckValidBucketName(name) == nil }

// Store is an [objects.Store] whose containers are buckets.
type Store struct {
	names   []string // of the buckets, the default one first
	buckets map[string]*bucket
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

	transport, err := httpstore.NewTransport(c.CA, stallTimeout)
	if err != nil {
		return nil, err
	}

	scheme, host, _ := strings.Cut(strings.TrimSuffix(c.URL, "/"), "://")
	newClient := func(region string) (*regionalClient, error) {
		core, err := minio.NewCore(host, &minio.Options{
			Creds:  credentials.NewStaticV4(c.AccessKey, secret, ""),
			Secure: !strings.EqualFold(scheme, "http"), Transport: transport, Region: region,
			MaxRetries: 1, // one attempt, because bucket.request retries
		})
		return &regionalClient{core, region}, err
	}
	client, err := newClient(cmp.Or(c.Region, s3utils.GetRegionFromURL(url.URL{Host: host}), defaultRegion))
	if err != nil {
		return nil, fmt.Errorf("url: %w", err)
	}

	names := append([]string{cmp.Or(c.Bucket, DefaultBucket)}, c.OtherBuckets...)
	buckets := map[string]*bucket{}
	for _, name := range names {
		buckets[name] = &bucket{name: name, newClient: newClient}
		buckets[name].client.Store(client)
	}
	return &Store{names: names, buckets: buckets}, nil
}

// DefaultContainer implements [objects.Store].
func (s *Store) DefaultContainer(string) string { return s.names[0] }

// Container implements [objects.Store]. It allows only configured buckets, since the credentials may
// reach others, including those of strangers.
func (s *Store) Container(_, name string) (objects.Container, error) {
	b, isConfigured := s.buckets[name]
	if !isConfigured {
		return nil, fmt.Errorf("container %.255q is not allowed: need %s", name, strings.Join(s.names, " or "))
	}
	return b, nil
}

// Catalog implements [objects.Store].
func (s *Store) Catalog() (objects.Container, string) {
	return s.buckets[s.names[0]], objects.CatalogName + "/"
}

type bucket struct {
	name      string
	client    atomic.Pointer[regionalClient] // for the bucket's region, as far as that is known
	newClient func(region string) (*regionalClient, error)
}

// Create implements [objects.Container].
func (b *bucket) Create(ctx context.Context) error {
	return b.request(ctx, func(core *minio.Core) error {
		exists, err := core.BucketExists(ctx, b.name)
		if err == nil && !exists {
			err = core.MakeBucket(ctx, b.name, minio.MakeBucketOptions{})
		}
		if minio.ToErrorResponse(err).Code == minio.BucketAlreadyOwnedByYou {
			return nil
		}
		return err
	})
}

// Put implements [objects.Container]. The signature covers the MD5, which spares a slower hash.
func (b *bucket) Put(ctx context.Context, name string, data []byte) error {
	sum := contentMD5(data)
	options := minio.PutObjectOptions{DisableContentSha256: true}
	return b.request(ctx, func(core *minio.Core) error {
		_, err := core.PutObject(ctx, b.name, name, bytes.NewReader(data), int64(len(data)), sum, "", options)
		return err
	})
}

func contentMD5(data []byte) string {
	sum := md5.Sum(data)
	return base64.StdEncoding.EncodeToString(sum[:])
}

// Open implements [objects.Container].
func (b *bucket) Open(ctx context.Context, name string, offset int64) (io.ReadCloser, error) {
	var options minio.GetObjectOptions
	if offset > 0 {
		options.Set("Range", fmt.Sprintf("bytes=%d-", offset))
	}
	var body io.ReadCloser
	err := b.request(ctx, func(core *minio.Core) (err error) {
		body, _, _, err = core.GetObject(ctx, b.name, name, options)
		return err
	})
	if err != nil {
		return nil, err
	}
	return httpstore.WrapBody(ctx, body), nil
}

// pageSize is the most names that S3 lists in one response.
const pageSize = 1000

// List implements [objects.Container].
func (b *bucket) List(ctx context.Context, prefix string, visit func(string) error) error {
	last := ""
	for {
		page, err := b.listPage(ctx, prefix, last)
		if err != nil {
			return err
		}
		if len(page) > 0 && page[0] <= last { // the listing might never end
			return errors.New("the store lists objects out of order")
		}
		for _, name := range page {
			if err := visit(name); err != nil {
				return err
			}
			last = name
		}
		if len(page) < pageSize {
			return nil
		}
	}
}

// listPage returns the next names after one. Only the last page has fewer than pageSize.
func (b *bucket) listPage(ctx context.Context, prefix, after string) (names []string, err error) {
	options := minio.ListObjectsOptions{Prefix: prefix, StartAfter: after, Recursive: true}
	err = b.request(ctx, func(core *minio.Core) error {
		names = nil
		for object := range core.ListObjectsIter(ctx, b.name, options) {
			if object.Err != nil {
				return object.Err
			}
			names = append(names, object.Key)
			if len(names) == pageSize {
				break
			}
		}
		return context.Cause(ctx) // a cancelled listing just ends
	})
	return names, err
}

// Remove implements [objects.Container].
func (b *bucket) Remove(ctx context.Context, name string) error {
	return b.request(ctx, func(core *minio.Core) error {
		return core.RemoveObject(ctx, b.name, name, minio.RemoveObjectOptions{})
	})
}

// classifyError keeps the status and the code of an answer. Its message may repeat credentials.
func classifyError(ctx context.Context, err error) error {
	answer, ok := errors.AsType[minio.ErrorResponse](err)
	switch {
	case err == nil:
		return nil
	case !ok || answer.StatusCode == 0:
		return httpstore.TransportError(ctx, err)
	case strings.HasSuffix(answer.Code, "QuotaExceeded"), answer.Code == "InsufficientCapacity":
		err = objects.ErrFull
	case answer.Code == "RequestTimeout":
		err = httpstore.StatusError(http.StatusRequestTimeout)
	case answer.Code == "InternalError", answer.Code == "SlowDown": // the end of an upload can fail with status 200
		err = httpstore.StatusError(max(answer.StatusCode, http.StatusInternalServerError))
	default:
		err = httpstore.StatusError(answer.StatusCode)
	}
	return fmt.Errorf("%w: %.64q", err, answer.Code)
}
