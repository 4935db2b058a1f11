package openstack

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"path"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/gophercloud/gophercloud/v2/openstack/identity/v3/tokens"

	"github.com/lockstep-storage/lockstep/api"
)

const (
	// maxSecret bounds a key or a certificate, in bytes.
	maxSecret = 64 << 10
	// secretTimeout is shorter than a user's request, so the user learns that Barbican is to blame.
	secretTimeout = 20 * time.Second
	binary        = "application/octet-stream"
)

// Barbican is the key service. Its methods ask in the name of a token's user, or with an empty token in the node's.
type Barbican struct{ service service }

// NewBarbican returns a client of the Barbican at endpoint, or of the catalog's if that is empty.
func NewBarbican(cloud Cloud, endpoint string) *Barbican {
	return &Barbican{service{Cloud: cloud, name: "Barbican", kind: "key-manager", version: "/v1", url: endpoint}}
}

func secretPath(id string) string { return "/secrets/" + url.PathEscape(id) }

func (b *Barbican) ask(ctx context.Context, token string, r request, into any) error {
	ctx, cancel := context.WithTimeout(ctx, secretTimeout)
	defer cancel()
	r.limit = maxSecret
	if token != "" {
		r.user = &token
	}
	err := b.service.ask(ctx, r, into)
	if Final(err) { // its own words may repeat the request, and so a key
		return &api.BarbicanRefusal{Status: Status(err), Message: http.StatusText(Status(err))}
	}
	return err
}

// Secret implements a method of [api.Barbican].
func (b *Barbican) Secret(ctx context.Context, token, id string) (secret []byte, _ error) {
	err := b.ask(ctx, token, request{method: http.MethodGet, path: secretPath(id) + "/payload", accept: binary}, &secret)
	if err == nil && len(secret) == 0 {
		return nil, &api.BarbicanRefusal{Status: http.StatusNotFound, Message: "it is empty"}
	}
	return secret, err
}

// Store implements a method of [api.Barbican].
func (b *Barbican) Store(ctx context.Context, token string, key []byte) (string, error) {
	return b.StoreNamed(ctx, token, "volume key", key)
}

// StoreNamed is like [Barbican.Store], with a name by which the key's owner can find it.
func (b *Barbican) StoreNamed(ctx context.Context, token, name string, key []byte) (string, error) {
	return b.store(ctx, token, name, key, readers{Project: true})
}

// StoreFor keeps a new key in the nodes' project. A user of another project may read it, but not delete it.
func (b *Barbican) StoreFor(ctx context.Context, user, name string, key []byte) (string, error) {
	return b.store(ctx, "", name, key, readers{Users: []string{user}, Project: true})
}

func (b *Barbican) store(ctx context.Context, token, name string, key []byte, list readers) (string, error) {
	var made struct {
		Ref string `json:"secret_ref"`
	}
	if err := b.ask(ctx, token, request{method: http.MethodPost, path: "/secrets", json: map[string]any{
		"name": name, "secret_type": "symmetric", "algorithm": "aes", "bit_length": 8 * len(key),
		"payload": key, "payload_content_type": binary, "payload_content_encoding": "base64",
	}}, &made); err != nil {
		return "", err
	}
	id := path.Base(made.Ref)
	if uuid.Validate(id) != nil {
		return "", errors.New("the answer of Barbican names no secret: check openstack.barbican")
	}
	if err := b.allow(ctx, token, id, list); err != nil {
		return "", errors.Join(err, b.Delete(ctx, token, id))
	}
	return id, nil
}

// Find returns the ids of the secrets with a name in the nodes' project, up to Barbican's page size.
func (b *Barbican) Find(ctx context.Context, name string) (ids []string, _ error) {
	var found struct {
		Secrets []struct {
			Name string `json:"name"`
			Ref  string `json:"secret_ref"`
		} `json:"secrets"`
	}
	err := b.ask(ctx, "", request{method: http.MethodGet, path: "/secrets?name=" + url.QueryEscape(name)}, &found)
	for _, secret := range found.Secrets {
		if secret.Name == name { // Barbican takes the name as a pattern
			ids = append(ids, path.Base(secret.Ref))
		}
	}
	return ids, err
}

// readers is the access list of a secret.
type readers struct {
	Users   []string `json:"users"`
	Project bool     `json:"project-access"` //nolint:tagliatelle // Barbican's
}

// Share implements a method of [api.Barbican]. The present readers stay.
func (b *Barbican) Share(ctx context.Context, token, id string) error {
	var list map[string]readers
	if err := b.ask(ctx, token, request{method: http.MethodGet, path: secretPath(id) + "/acl"}, &list); err != nil {
		return err
	}
	return b.allow(ctx, token, id, list["read"])
}

func (b *Barbican) allow(ctx context.Context, token, id string, list readers) error {
	own, err := b.User(ctx)
	if err != nil {
		return err
	}
	list.Users = append(slices.DeleteFunc(slices.Clone(list.Users), func(user string) bool { return user == own || user == "" }), own)
	return b.ask(ctx, token, request{method: http.MethodPut, path: secretPath(id) + "/acl", json: map[string]readers{"read": list}}, nil)
}

// User returns the id of the node's account.
func (b *Barbican) User(ctx context.Context) (string, error) {
	session, _, err := b.service.login(ctx)
	if err != nil {
		return "", err
	}
	token, _ := session.GetAuthResult().(tokens.CreateResult)
	user, err := token.ExtractUser()
	if err != nil || user == nil {
		return "", errors.New("the token of the node names no user: check auth.keystone")
	}
	return user.ID, nil
}

// Delete deletes a secret.
func (b *Barbican) Delete(ctx context.Context, token, id string) error {
	return b.ask(ctx, token, request{method: http.MethodDelete, path: secretPath(id)}, nil)
}
