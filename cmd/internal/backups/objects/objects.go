// Package objects defines the object store that Cinder's chunked format needs. Users may see a store's
// errors, so they hold no address, path or secret.
package objects

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"syscall"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// Store is a set of containers. Its methods do no I/O.
type Store interface {
	// DefaultContainer returns the container for a backup whose user has chosen none. The id is a UUID.
	DefaultContainer(backupID string) string

	// Container returns a container, or says why its name or the account is not allowed.
	Container(account, name string) (Container, error)

	// Catalog returns the container and the name prefix of the store's catalog. No backup can have these names.
	Catalog() (container Container, prefix string)
}

// CatalogName is the folder, name prefix or object that holds a store's catalog.
const CatalogName = "lockstep-catalog"

// MaxCatalogDocuments bounds the listing of a catalog.
const MaxCatalogDocuments = 2_000_000

// Container is a set of objects, safe for concurrent use. It trusts their names. A missing object
// or container is [ErrMissing]. A call without progress ends with an error of [Unavailable].
// A remote container sends each request through [Retry], but cannot repeat a whole Stream.
type Container interface {
	// Create makes the container unless it exists.
	Create(ctx context.Context) error

	// Put writes an object durably. Readers see all of it or none.
	Put(ctx context.Context, name string, data []byte) error

	// Stream is like Put, for an object of unknown length. It may still read after it has failed.
	Stream(ctx context.Context, name string, data io.Reader) error

	// Open reads an object from an offset on.
	Open(ctx context.Context, name string, offset int64) (io.ReadCloser, error)

	// List calls visit with each name that has a prefix, in any order. Visit may remove the object.
	List(ctx context.Context, prefix string, visit func(name string) error) error

	Remove(ctx context.Context, name string) error
}

// TempPrefix precedes the name of a temporary object. Cinder refuses to restore a backup if an unlisted
// object begins with its key.
const TempPrefix = "unfinished_"

// The errors that stores share.
var (
	ErrMissing = errors.New("missing from the store")
	ErrFull    = fmt.Errorf("the store is full: %w", syscall.ENOSPC)
	ErrTimeout = errors.New("no answer in time")
)

// Unavailable marks an error as temporary, so that the job retries the call.
func Unavailable(cause error) error {
	return driverhost.RetryAfter(5*time.Second, fmt.Errorf("the store is unavailable: %w", cause))
}

// IsSafeSegment reports whether a name is safe as one element of a path or a URL.
func IsSafeSegment(name string) bool {
	return name != "" && name != "." && name != ".." && len(name) <= 255 && utf8.ValidString(name) &&
		!strings.ContainsFunc(name, func(r rune) bool { return r == '/' || unicode.IsControl(r) })
}
