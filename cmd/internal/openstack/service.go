// Package openstack talks to the other services of a cloud: Barbican, Glance, Neutron, Nova and Placement.
//
// gophercloud logs in. The requests are made here, because it cannot send a user's token beside
// the node's, bound an answer, or state the length of an upload.
package openstack

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/gophercloud/gophercloud/v2"

	"github.com/lockstep-storage/lockstep/api/instances"
)

const (
	// askTimeout bounds a login, and a request that carries no image.
	askTimeout = 30 * time.Second
	// maxAnswer bounds an answer in JSON, in bytes.
	maxAnswer = 4 << 20
)

// Cloud says how a node finds the services, and logs in to them.
type Cloud struct {
	Session   func(context.Context) (*gophercloud.ProviderClient, error) // of the node's own account
	Region    string                                                     // in the catalog; empty: any
	Interface string                                                     // in the catalog
	Placement string                                                     // its URL; empty: from the catalog
	Transport http.RoundTripper                                          // see NewTransport

	// These are for the client of Nova.
	Glance, Neutron string // their URLs; empty: from the catalog
	NovaDisks       instances.NovaDisks
	Deployment      string   // the name by which this deployment answers at a volume endpoint
	ImageStores     []string // see [instances.ImageInventory]; empty: unknown

	PriorityProjects []string // see [instances.ProjectRanker]

	// Settings names what to check if a service is not found. It is empty for a node, whose errors name its keys.
	Settings string
}

// service is one service of a cloud.
type service struct {
	Cloud

	name    string // as in Glance
	kind    string // its type in the catalog
	version string // the root of its API, as in /v2
	url     string // empty: from the catalog
}

// request is one request to a service.
type request struct {
	method, path string
	microversion string            // empty: none
	accept       string            // the type of the answer; empty: JSON
	user         *string           // the token of the user in whose name the node asks; nil: in its own
	json         any               // the body, or nil
	data         *io.SectionReader // in place of json
	limit        int64             // of the answer, in bytes; 0: maxAnswer
	timeout      time.Duration     // 0: askTimeout
	date         *time.Time        // gets the time of the answer, if the service tells it
}

// ask sends a request, and decodes the answer unless into is nil or takes bytes.
func (s *service) ask(ctx context.Context, r request, into any) error {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(r.timeout, askTimeout))
	defer cancel()

	body, err := s.open(ctx, r)
	if err != nil {
		return err
	}
	defer body.Close()

	if into == nil {
		return nil
	}
	answer := io.LimitReader(body, cmp.Or(r.limit, maxAnswer))
	if raw, ok := into.(*[]byte); ok {
		*raw, err = io.ReadAll(answer)
	} else {
		err = json.NewDecoder(answer).Decode(into)
	}
	if err != nil {
		return fmt.Errorf("read the answer of %s: %w: check %s", s.name, err, s.key())
	}
	return nil
}

// open sends a request, and returns the body of the answer, or else a [*Refusal] if there is one.
func (s *service) open(ctx context.Context, r request) (io.ReadCloser, error) {
	session, root, err := s.login(ctx)
	if err != nil {
		return nil, fmt.Errorf("find %s: %w", s.name, err)
	}
	own := session.Token()
	body, err := s.send(ctx, root, own, r)
	if Status(err) != http.StatusUnauthorized {
		return body, err
	}
	if err := renew(ctx, session, own); err != nil {
		return nil, fmt.Errorf("ask %s: %w", s.name, err)
	}
	return s.send(ctx, root, session.Token(), r)
}

// send follows no redirect, which would take the tokens elsewhere.
func (s *service) send(ctx context.Context, root, own string, r request) (io.ReadCloser, error) {
	req, err := r.build(ctx, root)
	if err != nil {
		return nil, fmt.Errorf("ask %s: %w", s.name, err)
	}

	req.Header.Set("X-Auth-Token", own)
	if r.user != nil {
		req.Header.Set("X-Auth-Token", *r.user) //mutant:user-asks-as-the-node
		req.Header.Set("X-Service-Token", own)
	}
	if r.microversion != "" {
		req.Header.Set("OpenStack-API-Version", s.kind+" "+r.microversion)
	}

	resp, err := s.Transport.RoundTrip(req)
	if err != nil {
		return nil, fmt.Errorf("no answer from %s: %w: check that it runs, and %s", s.name, err, s.key())
	}
	if resp.StatusCode >= http.StatusMultipleChoices {
		defer resp.Body.Close()
		return nil, newRefusal(s.name, resp)
	}

	if at, err := http.ParseTime(resp.Header.Get("Date")); err == nil && r.date != nil {
		*r.date = at
	}
	return resp.Body, nil
}

func (r request) build(ctx context.Context, root string) (*http.Request, error) {
	req, err := http.NewRequestWithContext(ctx, r.method, root+r.path, http.NoBody)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Accept", cmp.Or(r.accept, "application/json"))
	switch {
	case r.data != nil: // by the length, Glance tells an upload that broke off from a whole one
		req.Body, req.ContentLength = io.NopCloser(io.NewSectionReader(r.data.Outer())), r.data.Size()
		req.Header.Set("Content-Type", "application/octet-stream")
	case r.json != nil:
		body, err := json.Marshal(r.json)
		if err != nil {
			return nil, err
		}
		req.Body, req.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
		req.Header.Set("Content-Type", "application/json")
	}
	return req, nil
}

// key returns the key of the configuration that names the service.
func (s *service) key() string { return cmp.Or(s.Settings, "openstack."+strings.ToLower(s.name)) }
