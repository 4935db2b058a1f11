package host

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/guard/lease"
	"github.com/lockstep-storage/lockstep/cmd/internal/secretfile"
)

const (
	// requestTimeout outlasts a voter's stall of 10 s, and leaves time for two requests within a lease.
	requestTimeout = 12 * time.Second
	maxAnswer      = 1 << 20
)

// Trust authenticates the nodes of a deployment.
type Trust interface {
	// DialAny returns a configuration whose handshake succeeds only with a node.
	DialAny() *tls.Config
	// Node returns the name of the node on such a connection.
	Node(state *tls.ConnectionState) (string, error)
}

// Client sends a guard's requests.
type Client struct {
	host, token string
	trust       Trust
	http        *http.Client
}

// NewClient reads the guard's token. Without trust, the client uses no TLS.
func NewClient(cfg Config, trust Trust) (*Client, error) {
	token, err := secretfile.ReadText(cfg.TokenFile)
	if err != nil {
		return nil, fmt.Errorf("token_file: %w", err)
	}
	if token == "" {
		return nil, fmt.Errorf("token_file %s is empty: copy the file from 'lockstep guard add'", cfg.TokenFile)
	}
	transport := &http.Transport{ // no proxy: a lease must not depend on one
		DialContext:         (&net.Dialer{Timeout: lease.RenewInterval}).DialContext,
		TLSHandshakeTimeout: requestTimeout,
		IdleConnTimeout:     time.Minute,
	}
	if trust != nil {
		transport.TLSClientConfig = trust.DialAny()
	}
	return &Client{host: cfg.Host, token: token, trust: trust, http: &http.Client{
		Transport:     transport,
		Timeout:       requestTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}, nil
}

// Ask requests a grant from the node at a host:port.
func (c *Client) Ask(ctx context.Context, address string, report lease.Report) (lease.Answer, error) {
	var answer lease.Answer
	body, err := json.Marshal(lease.Request{Report: report, Host: c.host, Token: c.token})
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
	if response.StatusCode != http.StatusOK {
		return answer, fmt.Errorf("%s: %.300s", response.Status, bytes.TrimSpace(body))
	}
	if err := json.Unmarshal(body, &answer); err != nil {
		return answer, err
	}
	if c.trust != nil { // one node must not grant in the name of others
		answer.Node, err = c.trust.Node(response.TLS)
	}
	return answer, err
}
