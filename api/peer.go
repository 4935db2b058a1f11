package api

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	headerNode    = "X-Lockstep-Node" // name of the calling node, used if nodes have no certificates
	peerPath      = "/internal/v1/"
	maxPeerBody   = 2 << 20         // limit of a request or an answer, in bytes
	peerDial      = 5 * time.Second // for a connection, and again for its handshake; a far peer may be busy, or lose a packet
	maxForwarding = 64              // connections per node for forwarded user requests
	maxAsking     = 16              // connections per node for leases and the like, which users must not delay
	typeBinary    = "application/octet-stream"
)

// answerPeer answers a request from another node of the deployment. It returns a refusal
// with its code, so that the caller can restore the same error.
func (s *Server) answerPeer(x *web.Exchange) error {
	if x.Param("method") == guardMethod && s.cfg.AnswerGuard != nil {
		return s.answerGuard(x)
	}

	from, err := s.peerOf(x.Request)
	if err != nil {
		s.log.Debug("rejected request from non-member", "peer", x.Request.RemoteAddr, "error", err)
		x.Header().Set("Connection", "close") // only a new connection shows a renewed certificate
		return web.NewFault(http.StatusForbidden, "Only nodes of the deployment may ask this, and say who they are.")
	}
	x.FromNode = true

	if theirs := x.Request.Header.Get(client.HeaderDeployment); theirs != s.cfg.Deployment {
		s.answerRefusal(x, http.StatusMisdirectedRequest, &fsm.Refusal{
			Code: fsm.ErrInvalid, Field: "deployment", Value: theirs, Allowed: []string{s.cfg.Deployment},
			Message: fmt.Sprintf("this node belongs to deployment %q, not to %q", s.cfg.Deployment, theirs),
		})
		return nil
	}

	// The caller is a node of this deployment. Its body counts against the budget for nodes, not that for users.
	x.Conn().ProveNode(from)
	x.MaxBody = maxPeerBody
	x.ChargeBodyTo(s.asked) //mutant:bodies-of-users-hold-up-nodes

	body, err := x.Read()
	if err == nil {
		var answer []byte
		if answer, err = s.askOwnNode(x, from, body); err == nil {
			x.Bytes(http.StatusOK, typeBinary, answer)
			return nil
		}
	}

	// Reading or answering has failed. Send a refusal from which the peer can restore the error.
	f := web.FaultOf(err)
	refusal := fsm.Refusal{Code: f.Code, Field: f.Field, Value: f.Value, Allowed: f.Allowed}
	if r, ok := errors.AsType[*fsm.Refusal](err); ok {
		refusal = *r // the peer gets all facts
	}
	refusal.Message = f.Message
	if f.Code == fsm.ErrInternal {
		refusal.Message = err.Error() // peers may see internal errors
	}
	s.answerRefusal(x, cmp.Or(f.Status, web.StatusOf(f.Code)), &refusal)
	return nil
}

// askOwnNode passes a peer's request to this node. The request timeout applies unless the method has its own.
func (s *Server) askOwnNode(x *web.Exchange, from string, body []byte) (answer []byte, err error) {
	method := x.Param("method")
	timeout := s.cfg.PeerTimeout(method)
	if timeout == 0 {
		return s.node.Answer(x.Context(), from, method, body)
	}
	err = x.Outlast(timeout, func(func() bool) error {
		answer, err = s.node.Answer(x.Context(), from, method, body)
		return err
	})
	return answer, err
}

func (s *Server) answerRefusal(x *web.Exchange, status int, refusal *fsm.Refusal) {
	s.log.Debug("rejected peer", "method", x.Param("method"), "code", refusal.Code, "reason", refusal.Message)
	_ = x.JSON(status, refusal) // texts always encode
}

// ErrUnreachable is wrapped by errors about a peer that did not answer. The peer may or
// may not have carried out the request.
var ErrUnreachable = errors.New("peer unreachable")

// Certificates authenticate the nodes of a deployment to each other.
type Certificates interface {
	// Dial returns the configuration for a connection to one node. The handshake fails
	// with any other node.
	Dial(node string) *tls.Config

	// Node returns the name of the node that presented its certificate on a connection.
	// It fails if the certificate has expired since the handshake.
	Node(state *tls.ConnectionState) (string, error)
}

// peerOf returns the name of the calling node. Without certificates it trusts the name
// in the request.
func (s *Server) peerOf(r *http.Request) (string, error) {
	if s.cfg.Certificates == nil {
		node := r.Header.Get(headerNode)
		if node == "" {
			return "", fmt.Errorf("the header %s is missing", headerNode)
		}
		return node, nil
	}
	return s.cfg.Certificates.Node(r.TLS)
}

// NodeServerName is the server name that a node requests from another node's API port. It
// selects the node certificate instead of the one for API users. The name never resolves.
const NodeServerName = "node.lockstep.internal"

// fromItself reports whether the caller dials as a node, with this node's own key. A proxy that
// only shows the node's certificate gains nothing for its users.
func (s *Server) fromItself(r *http.Request) bool {
	if s.cfg.Certificates == nil || r.TLS == nil || r.TLS.ServerName != NodeServerName {
		return false
	}
	node, err := s.cfg.Certificates.Node(r.TLS)
	return err == nil && node == s.node.Status().Node //mutant:any-node-reads-without-a-token
}

// PeerClient sends requests to other nodes of the deployment.
type PeerClient struct {
	// Dial opens the connections. You may replace it before the first request.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)

	deployment   string
	node         string // name of this node
	certificates Certificates

	mu    sync.Mutex
	nodes map[peerUse]*http.Client
}

// peerUse is the key of a connection pool. User requests have a pool of their own, so
// that a flood of them cannot delay lease renewals.
type peerUse struct {
	node  string
	users bool
	loans bool // the bytes of migrations
}

// NewPeerClient returns a client for requests from node to its peers. It uses TLS unless
// certificates is nil.
func NewPeerClient(deployment, node string, certificates Certificates) *PeerClient {
	return &PeerClient{Dial: new(net.Dialer).DialContext, deployment: deployment, node: node, certificates: certificates, nodes: make(map[peerUse]*http.Client)}
}

// forwards reports whether a method carries a user's request, as opposed to the
// deployment's own traffic.
func forwards(method string) bool {
	return method == "apply" || method == "apply-all" || method == "read" || method == "add"
}

// client returns the HTTP client for a node and the kind of traffic that the method
// belongs to.
func (c *PeerClient) client(node, method string) *http.Client {
	c.mu.Lock()
	defer c.mu.Unlock()

	use := peerUse{node: node, users: forwards(method), loans: strings.HasPrefix(method, "loan_")}
	httpClient, ok := c.nodes[use]
	if !ok {
		most := maxAsking
		if use.users {
			most = maxForwarding
		}

		// No proxy: leases and failovers must not depend on one.
		transport := &http.Transport{
			DialContext:         c.dial,
			TLSHandshakeTimeout: peerDial,
			MaxConnsPerHost:     most, // each costs a file descriptor on both nodes
			MaxIdleConnsPerHost: most,
			IdleConnTimeout:     time.Minute,
		}
		if c.certificates != nil {
			transport.TLSClientConfig = c.certificates.Dial(node)
		}

		httpClient = &http.Client{Transport: transport}
		c.nodes[use] = httpClient
	}
	return httpClient
}

func (c *PeerClient) dial(ctx context.Context, network, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, peerDial)
	defer cancel()
	return c.Dial(ctx, network, address)
}

// base returns the base URL of a node's API.
func (c *PeerClient) base(address string) string {
	if c.certificates != nil {
		return "https://" + address
	}
	return "http://" + address
}

// isNode returns an error unless the answer came from the expected node. It checks every
// answer because a certificate can expire while its connection is open.
func (c *PeerClient) isNode(node string, resp *http.Response) error {
	if c.certificates == nil {
		return nil
	}
	is, err := c.certificates.Node(resp.TLS)
	if err == nil && is != node {
		err = fmt.Errorf("it is node %q", is)
	}
	return err
}

// Ask sends a request to a node whose API listens at address, a host:port. If the node
// refuses, the error wraps a [*fsm.Refusal]. If it does not answer completely, the error
// wraps [ErrUnreachable].
func (c *PeerClient) Ask(ctx context.Context, node, address, method string, body []byte) ([]byte, error) {
	return c.ask(ctx, node, address, method, body, nil)
}

// AskInto is like [PeerClient.Ask] for an answer of a known length, which it reads into a buffer.
func (c *PeerClient) AskInto(ctx context.Context, node, address, method string, body, into []byte) error {
	answer, err := c.ask(ctx, node, address, method, body, into)
	if err == nil && len(answer) != len(into) {
		return fmt.Errorf("node %s has sent %d of %d bytes", node, len(answer), len(into))
	}
	return err
}

func (c *PeerClient) ask(ctx context.Context, node, address, method string, body, into []byte) ([]byte, error) {
	url := c.base(address) + peerPath + method
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return nil, fmt.Errorf("ask %s: %w", url, err)
	}
	req.Header.Set(client.HeaderDeployment, c.deployment)
	req.Header.Set(headerNode, c.node)
	req.Header.Set("Content-Type", typeBinary)

	pool := c.client(node, method)
	resp, err := pool.Do(req)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnreachable, err)
	}
	defer func() { _ = resp.Body.Close() }()

	answer, err := readAnswer(resp, into)
	if err != nil {
		return nil, fmt.Errorf("%w: read the answer of %s: %w", ErrUnreachable, url, err)
	}

	// The connection is idle again. It must close, because only a new one shows a renewed certificate.
	if err := c.isNode(node, resp); err != nil {
		pool.CloseIdleConnections()
		return nil, fmt.Errorf("%w: %s at %s: %w", ErrUnreachable, node, address, err)
	}
	if len(answer) > maxPeerBody {
		return nil, fmt.Errorf("the answer of %s has more than %d bytes: %w", url, maxPeerBody, fsm.ErrTooLarge)
	}

	if resp.StatusCode == http.StatusOK {
		return answer, nil
	}
	return nil, fmt.Errorf("ask %s: %w", url, peerRefusal(resp, answer))
}

// readAnswer reads at most one byte more than is allowed, and uses the buffer if the answer has its length.
func readAnswer(resp *http.Response, into []byte) ([]byte, error) {
	if resp.ContentLength == int64(len(into)) && len(into) > 0 {
		_, err := io.ReadFull(resp.Body, into)
		return into, err
	}
	read := bytes.NewBuffer(make([]byte, 0, min(max(resp.ContentLength, 0), maxPeerBody)+bytes.MinRead))
	_, err := read.ReadFrom(io.LimitReader(resp.Body, maxPeerBody+1))
	copy(into, read.Bytes())
	return read.Bytes(), err
}

// peerRefusal returns the refusal in an answer, or an internal error if the answer
// contains none.
func peerRefusal(resp *http.Response, answer []byte) error {
	var r fsm.Refusal
	media, _, err := mime.ParseMediaType(resp.Header.Get("Content-Type"))
	if err == nil && media == web.TypeJSON && json.Unmarshal(answer, &r) == nil && r.Code != "" {
		return &r
	}
	return &fsm.Refusal{Code: fsm.ErrInternal, Message: fmt.Sprintf("answered %s: %s", resp.Status, web.Cut(string(answer)))}
}
