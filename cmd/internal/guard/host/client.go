package host

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/cmd/internal/files/secretfile"
	"github.com/lockstep-storage/lockstep/cmd/internal/guard/lease"
	"github.com/lockstep-storage/lockstep/cmd/internal/network/hostnames"
)

const (
	// requestTimeout outlasts a voter's stall of 10 s, and leaves time for two requests within a lease.
	requestTimeout = 12 * time.Second
	maxAnswer      = 1 << 20
)

// Trust authenticates the nodes of a deployment.
type Trust interface {
	// DialAny returns a configuration whose handshake succeeds only with a node. It sets VerifyConnection.
	DialAny() *tls.Config
	// Node returns the name of the node on such a connection, and the fingerprint of its key.
	Node(state *tls.ConnectionState) (name, key string, err error)
}

// Client sends a guard's requests.
type Client struct {
	host, tokenFile string
	trust           Trust
	revocations     *revocations
	names           *hostnames.Book
	http            *http.Client
	token           atomic.Pointer[string] // nil until the file has been read
}

// NewClient returns a client, which uses no TLS without trust. It needs no file yet: a guard that has
// lost its token must still start, so that it pauses its guests instead of resetting the host.
func NewClient(cfg Config, trust Trust, logger hclog.Logger) *Client {
	// A lease must depend neither on DNS nor on a proxy.
	names := hostnames.Open(cfg.StateDir, net.DefaultResolver.LookupHost, logger.Named("names"))
	transport := &http.Transport{
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, requestTimeout) // a dial outlives its request
			defer cancel()
			return names.DialContext(ctx, network, address)
		},
		TLSHandshakeTimeout: requestTimeout,
		IdleConnTimeout:     time.Minute,
	}

	revoked, err := loadRevocations(directory(cfg.StateDir))
	if err != nil {
		logger.Warn("revoked keys are unknown until the nodes report them again", "error", err)
	}

	c := &Client{host: cfg.Host, tokenFile: cfg.TokenFile, trust: trust, revocations: revoked, names: names, http: &http.Client{
		Transport:     transport,
		Timeout:       requestTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
	if trust != nil {
		transport.TLSClientConfig = c.tlsConfig()
	}
	return c
}

// tlsConfig refuses a revoked key in the handshake, so that its holder never gets the token.
func (c *Client) tlsConfig() *tls.Config {
	cfg := c.trust.DialAny()
	verify := cfg.VerifyConnection
	cfg.VerifyConnection = func(state tls.ConnectionState) error {
		if err := verify(state); err != nil {
			return err
		}
		_, err := c.identify(&state)
		return err
	}
	return cfg
}

// identify returns the node on a verified connection, unless its key is revoked.
func (c *Client) identify(state *tls.ConnectionState) (lease.NodeKey, error) {
	name, key, err := c.trust.Node(state)
	if err != nil {
		return lease.NodeKey{}, err
	}
	node := lease.NodeKey{Node: name, Key: key}
	return node, c.revocations.check(node)
}

// Token returns the guard's token. It reads the file only until that succeeds.
func (c *Client) Token() (string, error) {
	if token := c.token.Load(); token != nil {
		return *token, nil
	}
	token, err := secretfile.ReadText(c.tokenFile)
	switch {
	case errors.Is(err, fs.ErrNotExist), err == nil && token == "":
		return "", fmt.Errorf("token_file %s is missing or empty: copy the file from 'lockstep guard add'", c.tokenFile)
	case err != nil:
		return "", fmt.Errorf("token_file: %w", err)
	}
	c.token.Store(&token)
	return token, nil
}

// Ask sends a request to the node at a host:port. It adds the host and the token.
func (c *Client) Ask(ctx context.Context, address string, question lease.Request) (lease.Answer, error) {
	var answer lease.Answer
	token, err := c.Token()
	if err != nil {
		return answer, err
	}

	question.Host = c.host
	question.Token = token
	body, err := json.Marshal(question)
	if err != nil {
		return answer, err
	}

	scheme := "https://"
	if c.trust == nil {
		scheme = "http://"
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, scheme+address+lease.Path, bytes.NewReader(body))
	if err != nil {
		return answer, err
	}

	response, err := c.http.Do(request)
	if err != nil {
		return answer, err
	}
	defer response.Body.Close()

	body, err = io.ReadAll(io.LimitReader(response.Body, maxAnswer))
	if err != nil {
		return answer, err
	}

	// A connection that was busy may have outlasted the revocation of its key.
	var node lease.NodeKey
	if c.trust != nil {
		if node, err = c.identify(response.TLS); err != nil {
			c.http.CloseIdleConnections()
			return answer, err
		}
	}

	if response.StatusCode != http.StatusOK {
		return answer, fmt.Errorf("%s: %.300s", response.Status, problemDetail(body))
	}
	if err := json.Unmarshal(body, &answer); err != nil {
		return answer, err
	}

	if c.trust == nil {
		return answer, nil
	}

	answer.Node = node.Node // one node must not grant in the name of others
	if c.revocations.learn(node, answer.Revoked) {
		c.http.CloseIdleConnections()
	}
	return answer, nil
}

// problemDetail returns the sentence in a node's error response, or else the whole body.
func problemDetail(body []byte) string {
	var problem struct {
		Detail string `json:"detail"`
	}
	_ = json.Unmarshal(body, &problem) // any other body leaves Detail empty
	return cmp.Or(problem.Detail, string(bytes.TrimSpace(body)))
}
