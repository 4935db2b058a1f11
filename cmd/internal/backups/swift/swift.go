// Package swift keeps objects in OpenStack Swift.
package swift

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/gophercloud/gophercloud/v2"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups/objects"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/objects/httpstore"
)

// Config configures a store in Swift.
type Config struct {
	URL       string   `yaml:"url"`       // of the account; may hold [Project], or be [FromCatalog]
	Container string   `yaml:"container"` // empty: volumebackups
	Keystone  Keystone `yaml:"keystone"`  // zero: no authentication
	CA        string   `yaml:"ca"`        // of Swift and Keystone; empty: the system's CAs
	Insecure  bool     `yaml:"insecure"`  // allow HTTP to other machines

	// These select the endpoint with [FromCatalog].
	Interface string `yaml:"interface"` // empty: public
	Region    string `yaml:"region"`    // empty: the only one
}

// Project stands for the id of a backup's project in a URL.
const Project = "{project}"

// serviceProject has the catalog and the scheduled backups if each project has its own account. It is not a
// project of Keystone, so no user can change them.
const serviceProject = "lockstep"

func (c Config) hasProjectAccounts() bool {
	return c.URL == FromCatalog || strings.Contains(c.URL, Project)
}

// ServiceAccount returns the account that belongs to no project, or "" if the store has only one account.
func (c Config) ServiceAccount() string {
	if !c.hasProjectAccounts() {
		return ""
	}
	return serviceProject
}

// Store is an [objects.Store] in one account, or in that of each project.
type Store struct {
	cfg    Config
	client *gophercloud.ProviderClient
	login  *login // nil without authentication
}

// New returns a store whose requests end after stallTimeout without progress.
func New(c Config, stallTimeout time.Duration) (*Store, error) {
	transport, err := httpstore.NewTransport(c.CA, stallTimeout)
	if err != nil {
		return nil, err
	}
	s := &Store{cfg: c, client: &gophercloud.ProviderClient{HTTPClient: http.Client{
		Transport: transport,
		// A redirect would take the token or the password along.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}}
	if c.Keystone.URL != "" {
		s.login, err = newLogin(c.Keystone, s.client)
	}
	return s, err
}

// DefaultContainer implements [objects.Store].
func (s *Store) DefaultContainer(string) string { return cmp.Or(s.cfg.Container, "volumebackups") }

// Container implements [objects.Store].
func (s *Store) Container(account, name string) (objects.Container, error) {
	const need = "need 1 to 255 bytes without a slash, other than . and .. alone"
	if s.cfg.hasProjectAccounts() && !objects.IsSafeSegment(account) {
		return nil, fmt.Errorf("project %.255q is not allowed: %s", account, need)
	}
	if !objects.IsSafeSegment(name) {
		return nil, fmt.Errorf("container %.255q is not allowed: %s", name, need)
	}
	return s.containerIn(account, name), nil
}

// Catalog implements [objects.Store].
func (s *Store) Catalog() (objects.Container, string) {
	return s.containerIn(serviceProject, s.DefaultContainer("")), objects.CatalogName + "/"
}

func (s *Store) containerIn(account, name string) container {
	return container{s, account, name}
}

type container struct {
	*Store

	account, name string
}

// address returns the URL of the container in an account, whose URL may hold [Project].
func (c container) address(accountURL string) string {
	base := strings.ReplaceAll(strings.TrimSuffix(accountURL, "/"), Project, url.PathEscape(c.account))
	return base + "/" + url.PathEscape(c.name)
}

func objectPath(name string) string { return (&url.URL{Path: "/" + name}).EscapedPath() }

// request is like [container.send] for a request without a body, and retries it after a temporary failure.
func (c container) request(ctx context.Context, method, suffix string, o gophercloud.RequestOpts) (io.ReadCloser, error) {
	var body io.ReadCloser
	err := objects.Retry(ctx, func() (err error) {
		body, err = c.send(ctx, method, suffix, o)
		return err
	})
	return body, err
}

// send sends a request to the container's address with a suffix. It returns a body only with
// KeepResponseBody.
func (c container) send(ctx context.Context, method, suffix string, o gophercloud.RequestOpts) (io.ReadCloser, error) {
	headers := map[string]string{}
	maps.Copy(headers, o.MoreHeaders)
	accountURL := c.cfg.URL
	if c.login != nil {
		current, err := c.login.session(ctx, &c.cfg)
		if err != nil {
			return nil, fmt.Errorf("log in at Keystone: %w", err)
		}
		headers["X-Auth-Token"] = current.token.ID
		accountURL = current.accountURL
	}

	o.MoreHeaders = headers
	o.OkCodes = []int{
		http.StatusOK, http.StatusCreated, http.StatusAccepted, http.StatusNoContent, http.StatusPartialContent,
	}

	answer, err := c.client.Request(ctx, method, c.address(accountURL)+suffix, &o) //nolint:bodyclose // the library or the caller closes it
	if c.login != nil && gophercloud.ResponseCodeIs(err, http.StatusUnauthorized) {
		c.login.current.Store(nil) // the retry logs in again
		return nil, objects.Unavailable(errors.New("the server rejected Keystone's token"))
	}
	if err != nil {
		return nil, classifyError(ctx, err)
	}
	return httpstore.WrapBody(ctx, answer.Body), nil
}

// classifyError keeps only the status of an answer. Its body may repeat credentials.
func classifyError(ctx context.Context, err error) error {
	if answer, ok := errors.AsType[gophercloud.ErrUnexpectedResponseCode](err); ok {
		return httpstore.StatusError(answer.Actual)
	}
	return httpstore.TransportError(ctx, err)
}

// Create implements [objects.Container]. It asks first, since an ACL may allow objects but no new container.
func (c container) Create(ctx context.Context) error {
	_, err := c.request(ctx, http.MethodHead, "", gophercloud.RequestOpts{})
	if errors.Is(err, objects.ErrMissing) {
		_, err = c.request(ctx, http.MethodPut, "", gophercloud.RequestOpts{})
	}
	return err
}

// Put implements [objects.Container].
func (c container) Put(ctx context.Context, name string, data []byte) error {
	o := gophercloud.RequestOpts{MoreHeaders: map[string]string{"ETag": fmt.Sprintf("%x", md5.Sum(data))}}
	return objects.Retry(ctx, func() error {
		o.RawBody = bytes.NewReader(data)
		_, err := c.send(ctx, http.MethodPut, objectPath(name), o)
		return err
	})
}

// Stream implements [objects.Container].
func (c container) Stream(ctx context.Context, name string, data io.Reader) error {
	_, err := c.send(ctx, http.MethodPut, objectPath(name), gophercloud.RequestOpts{RawBody: data})
	return err
}

// Open implements [objects.Container]. It follows no link and no manifest: the account's owner can
// point these at another project's objects, which the service account may read.
func (c container) Open(ctx context.Context, name string, offset int64) (io.ReadCloser, error) {
	o := gophercloud.RequestOpts{KeepResponseBody: true}
	if offset > 0 {
		o.MoreHeaders = map[string]string{"Range": fmt.Sprintf("bytes=%d-", offset)}
	}
	return c.request(ctx, http.MethodGet, objectPath(name)+"?symlink=get&multipart-manifest=get", o)
}

// List implements [objects.Container].
func (c container) List(ctx context.Context, prefix string, visit func(string) error) error {
	query := url.Values{"format": {"json"}, "limit": {"1000"}, "prefix": {prefix}}
	for {
		var page []struct{ Name string }
		_, err := c.request(ctx, http.MethodGet, "?"+query.Encode(), gophercloud.RequestOpts{JSONResponse: &page})
		if err != nil || len(page) == 0 {
			return err
		}
		for _, listed := range page {
			if listed.Name <= query.Get("marker") { // the listing might never end
				return errors.New("the store lists objects out of order")
			}
			if err := visit(listed.Name); err != nil {
				return err
			}
			query.Set("marker", listed.Name)
		}
	}
}

// Remove implements [objects.Container].
func (c container) Remove(ctx context.Context, name string) error {
	_, err := c.request(ctx, http.MethodDelete, objectPath(name), gophercloud.RequestOpts{})
	return err
}
