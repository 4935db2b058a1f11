package client

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/google/uuid"
)

// defaultPort is the default port of a node's API.
const defaultPort = "9776"

// DefaultAddress is the default address of a node's API.
const DefaultAddress = "http://127.0.0.1:" + defaultPort

const (
	// maxAnswer is the maximum size of a response in bytes. A run has up to 200,000 servers.
	maxAnswer = 1 << 30
	// microversion is the newest microversion that this client understands.
	microversion = "volume 3.70"
)

// UserAgent marks the requests of a [Client]. A node then names a slow Keystone before the client turns to the next.
const UserAgent = "lockstep"

// Options configure a [Client]. Zero values select the defaults.
type Options struct {
	// Project and User own the volumes that the client creates. Both default to "admin".
	Project, User string

	// Token authenticates the client. Without a token, the node must trust Project and
	// User.
	Token string

	// Reason is why the user makes the changes that this client asks for. The nodes record
	// it with each of them. It may be empty.
	Reason string

	// TLS configures HTTPS. If it is set, loopback addresses without a scheme use HTTPS too.
	// It does not apply to a custom HTTP client.
	TLS *tls.Config

	// HTTP sends the requests. The default is a new client that keeps connections open.
	HTTP *http.Client

	// Patience bounds how long a call retries while the deployment has no leader, or its
	// nodes stall. The context can end it earlier. The default is 10 s; a negative value
	// tries every node once.
	Patience time.Duration

	// Attempt bounds one node's answer to one request, on top of the wait of a blocking
	// read. After that the client tries the next node. A context with little time left
	// shortens it, so that every node gets a turn. It doubles with each round that
	// gets no answer, up to eight times, because commits may be slow. The default is 5 s.
	// A planned failover and its plan get at least 18 s, because the node may wait for a site.
	Attempt time.Duration
}

// Client sends requests to the nodes of a deployment. It is safe for concurrent use.
type Client struct {
	addrs     []string
	opts      Options
	preferred atomic.Int64 // index of the last address that answered
	answered  atomic.Bool  // whether any node has ever answered
	stale     bool         // reads need no leader
}

// New returns a client for the nodes at addrs, each a host:port or a base URL. Without
// addresses it uses [DefaultAddress]. A host:port uses HTTPS unless it is a loopback address,
// so that no token crosses the network unencrypted. New opens no connection.
func New(addrs []string, opts Options) (*Client, error) {
	if len(addrs) == 0 {
		addrs = []string{DefaultAddress}
	}

	c := &Client{opts: opts}
	for _, addr := range addrs {
		base, err := baseURL(addr, opts.TLS)
		if err != nil {
			return nil, err
		}
		c.addrs = append(c.addrs, base)
	}

	c.opts.Project = cmp.Or(c.opts.Project, "admin")
	c.opts.User = cmp.Or(c.opts.User, "admin")
	c.opts.Patience = cmp.Or(c.opts.Patience, 10*time.Second)
	c.opts.Attempt = cmp.Or(c.opts.Attempt, 5*time.Second)
	if c.opts.HTTP == nil {
		c.opts.HTTP = &http.Client{Transport: &http.Transport{
			MaxIdleConnsPerHost: 16, IdleConnTimeout: time.Minute, ResponseHeaderTimeout: 0,
			TLSClientConfig: opts.TLS,
		}}
	}
	return c, nil
}

// baseURL completes an address. Without a scheme and a port, the port is that of
// [DefaultAddress].
func baseURL(addr string, secure *tls.Config) (string, error) {
	full := strings.TrimSpace(addr)
	if !strings.Contains(full, "://") {
		u, err := url.Parse("http://" + full)
		if err == nil && u.Port() == "" && u.Path == "" && u.Host != "" {
			full += ":" + defaultPort
		}
		scheme := "https://"
		if err == nil && secure == nil && isLoopback(u.Hostname()) {
			scheme = "http://"
		}
		full = scheme + full
	}
	u, err := url.Parse(full)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return "", fmt.Errorf("address %q: must be host:port, http://host:port or https://host:port", addr)
	}
	return strings.TrimRight(full, "/"), nil
}

// isLoopback resolves no name, because a name may have another address by the time of a request.
func isLoopback(host string) bool {
	return host == "" || strings.EqualFold(host, "localhost") || net.ParseIP(host).IsLoopback()
}

// Stale returns a client that reads what the answering node knows, without a leader. Its
// answers may be old. It must not make changes.
func (c *Client) Stale() *Client {
	reader := &Client{addrs: c.addrs, opts: c.opts, stale: true}
	reader.preferred.Store(c.preferred.Load())
	return reader
}

// Address returns the base URL of the node that answered last.
func (c *Client) Address() string { return c.addrs[c.at(0)] }

func (c *Client) at(offset int) int {
	return (int(c.preferred.Load()) + offset) % len(c.addrs)
}

// prefer makes later requests start with the address at an index.
func (c *Client) prefer(at int) { c.preferred.Store(int64(at)) }

// request is one API call, which any node can answer.
type request struct {
	method string
	path   string // escaped
	query  url.Values
	body   any
	header http.Header
	key    string        // idempotency key of a change; empty for a new one
	wait   time.Duration // wait of a blocking read
	needs  time.Duration // how long a healthy node may take, so that a shorter attempt would be in vain
	silent int           // rounds so far in which a node ran out of time
}

// withKey gives a change an idempotency key, unless it has one.
func (r request) withKey() request {
	if r.key == "" && r.method != http.MethodGet {
		r.key = uuid.NewString()
	}
	return r
}

// do sends the request to one node after another until one answers. It decodes the
// response into out unless out is nil. It retries after a 503 until the context or the
// patience ends. It also retries if a node dropped the connection: the node may have
// carried out the request, but the idempotency key makes a retry safe. Nodes that stall or
// restart get [longestSilence].
func (c *Client) do(ctx context.Context, r request, out any) error {
	body, err := encode(r.body)
	if err != nil {
		return err
	}

	r = r.withKey()
	deadline := time.Now().Add(c.opts.Patience)
	var last error // the last error that came from a node
	sent := false
	ctx, life := watchLife(ctx)
	for {
		answer, err := c.round(ctx, r, body)
		if err == nil {
			return decode(answer, out)
		}

		sent = sent || lost(err)
		if errors.Is(err, errNoAnswer) {
			r.silent++
		}

		// Decide whether to retry, and after which pause. A negative pause ends the call.
		rest := time.Duration(-1)
		refused, ok := errors.AsType[*Error](err)
		switch {
		case !ok && ctx.Err() != nil && last != nil:
			return last
		case ok && refused.Temporary():
			rest, last = max(refused.RetryAfter, minPause), err
			life.seen()
		case ok:
			return err
		case sent: //mutant:lost-answer-is-the-end
			rest = networkPause
		case mayReturn(r, last, life):
			rest = networkPause
		}

		if rest < 0 || !time.Now().Add(rest).Before(deadline) || pause(ctx, rest) != nil {
			return err
		}
	}
}

// longestSilence is how long a call retries while no node takes a connection. It outlasts stalls and a
// restart, but a command that may wait for long still reports a wrong address soon.
const longestSilence = time.Minute

// mayReturn reports whether nodes that gave no answer may only stall or restart: one was silent,
// or one has refused this call before.
func mayReturn(r request, refusal error, life *signOfLife) bool {
	return (refusal != nil || r.silent > 0) && time.Since(*life.at.Load()) < longestSilence
}

// signOfLife is when a call began, or a node last refused it or took its connection. A node
// without a leader may hold a request for longer than an attempt lasts.
type signOfLife struct{ at atomic.Pointer[time.Time] }

func (s *signOfLife) seen() {
	now := time.Now()
	s.at.Store(&now)
}

func watchLife(ctx context.Context) (context.Context, *signOfLife) {
	life := &signOfLife{}
	life.seen()
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { life.seen() }}), life
}

// lost reports whether a node closed the connection before it answered. The node may or
// may not have carried out the request.
func lost(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

// Passing reports whether a retry may succeed, because no node answered or there was no
// leader.
func Passing(err error) bool {
	refused, ok := errors.AsType[*Error](err)
	_, unreachable := errors.AsType[*UnreachableError](err)
	return ok && refused.Temporary() || unreachable
}

// IdentityUnavailable reports whether a node could not check the token, because Keystone is slow or down.
func IdentityUnavailable(err error) bool {
	refused, ok := errors.AsType[*Error](err)
	return ok && refused.Code == CodeIdentity
}

// networkPause is the delay before the client retries nodes that did not answer.
const networkPause = 200 * time.Millisecond

// minPause keeps a client from retrying in a busy loop while there is no leader.
const minPause = 50 * time.Millisecond

func pause(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// round tries every node once, starting with the one that answered last. Any response
// except a 503 ends the round. If all fail, it returns a node's refusal rather than a
// network error.
func (c *Client) round(ctx context.Context, r request, body []byte) ([]byte, error) {
	var refusal, network error
	first := c.at(0)
	for i := range c.addrs {
		at := (first + i) % len(c.addrs)
		answer, err := c.attempt(ctx, c.addrs[at], c.limit(ctx, r, len(c.addrs)-i), body, r)
		refused, ok := errors.AsType[*Error](err)
		if err == nil || ok {
			c.answered.Store(true)
		}

		switch {
		case err == nil || ok && !refused.Temporary():
			c.prefer(at)
			return answer, err
		case ok:
			refusal = err
		default:
			network = errors.Join(network, err)
		}
		if ctx.Err() != nil {
			break
		}
	}

	if refusal != nil {
		return nil, refusal
	}
	return nil, &UnreachableError{Err: network}
}

// leastAttempt is the minimum time for one node, even if the context ends soon.
const leastAttempt = 500 * time.Millisecond

// limit returns how long one node may take, given the number of nodes left to try.
func (c *Client) limit(ctx context.Context, r request, left int) time.Duration {
	limit := c.opts.Attempt<<min(r.silent, 3) + r.wait
	end, ends := ctx.Deadline()
	if ends {
		limit = min(limit, max(time.Until(end)/time.Duration(left), leastAttempt))
	}
	if !ends || time.Until(end) > r.needs {
		limit = max(limit, r.needs)
	}
	return limit
}

func (c *Client) attempt(ctx context.Context, base string, limit time.Duration, body []byte, r request) ([]byte, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, limit, errNoAnswer)
	defer cancel()
	answer, err := c.open(ctx, base, body, r)
	if err != nil {
		return nil, err
	}
	defer answer.Close()
	return readAnswer(base, answer)
}

// open sends a request to one node, and returns the body of its answer. The caller must
// close it.
func (c *Client) open(ctx context.Context, base string, body []byte, r request) (io.ReadCloser, error) {
	req, err := c.newRequest(ctx, base, r, body)
	if err != nil {
		return nil, err
	}

	resp, err := c.opts.HTTP.Do(req)
	if err != nil {
		return nil, asked(base, err)
	}
	if resp.StatusCode < http.StatusBadRequest {
		return resp.Body, nil
	}

	defer resp.Body.Close()
	if ctx.Err() != nil { // a quick node may answer the hang-up itself, which refuses nothing
		return nil, asked(base, context.Cause(ctx))
	}
	answer, err := readAnswer(base, resp.Body)
	if err != nil {
		return nil, err
	}
	if wantsTLS(resp.StatusCode, answer) {
		return nil, fmt.Errorf("ask %s: %w", base, ErrWantsTLS)
	}
	return nil, newError(resp, answer)
}

func readAnswer(base string, body io.Reader) ([]byte, error) {
	answer, err := io.ReadAll(io.LimitReader(body, maxAnswer+1))
	if err != nil {
		return nil, fmt.Errorf("ask %s: %w", base, err)
	}
	if len(answer) > maxAnswer {
		return nil, fmt.Errorf("ask %s: the answer has more than %d bytes", base, maxAnswer)
	}
	return answer, nil
}

// errNoAnswer is the cause when a node exceeds its time limit.
var errNoAnswer = fmt.Errorf("no answer in time: %w", context.DeadlineExceeded)

// asked returns err with the node's address in place of the full URL.
func asked(base string, err error) error {
	if inner, ok := errors.AsType[*url.Error](err); ok {
		err = inner.Err
	}
	if errors.Is(err, http.ErrSchemeMismatch) {
		return fmt.Errorf("ask %s: %w: only an address with http:// is asked without TLS", base, err)
	}
	return fmt.Errorf("ask %s: %w", base, err)
}

// maxURL is the most bytes that a node reads of a request's header. It resets the connection of a longer request, which
// would look like a restart, so that the client would retry until its time is up.
const maxURL = 20 << 10

func (c *Client) newRequest(ctx context.Context, base string, r request, body []byte) (*http.Request, error) {
	target := base + r.path
	query := url.Values{}
	maps.Copy(query, r.query)
	if c.stale {
		query.Set("consistency", string(Stale))
	}
	if c.opts.Reason != "" && r.method != http.MethodGet {
		query.Set("reason", c.opts.Reason)
	}
	if len(query) > 0 {
		target += "?" + query.Encode()
	}
	if len(target) > maxURL {
		return nil, &Error{
			Status: http.StatusRequestURITooLong, Code: CodeInvalid,
			Message: fmt.Sprintf("a name or another value is too long: the request's URL has %d bytes, and may have %d; give a shorter one", len(target), maxURL),
		}
	}

	req, err := http.NewRequestWithContext(ctx, r.method, target, bytes.NewReader(body))
	if err != nil {
		return nil, fmt.Errorf("request: %w", err)
	}

	maps.Copy(req.Header, r.header)
	if r.key != "" {
		req.Header.Set("Idempotency-Key", r.key)
	}
	req.Header.Set("X-Auth-Token", cmp.Or(c.opts.Token, c.opts.User+":"+c.opts.Project))
	req.Header.Set("OpenStack-API-Version", microversion)
	req.Header.Set("User-Agent", UserAgent)
	if req.Header.Get("Accept") == "" {
		req.Header.Set("Accept", "application/json")
	}
	if len(body) > 0 {
		req.Header.Set("Content-Type", "application/json")
	}
	return req, nil
}

func encode(body any) ([]byte, error) {
	if body == nil {
		return nil, nil
	}
	encoded, err := json.Marshal(body)
	if err != nil {
		return nil, fmt.Errorf("encode request: %w", err)
	}
	return encoded, nil
}

func decode(answer []byte, out any) error {
	if out == nil {
		return nil
	}
	if err := json.Unmarshal(answer, out); err != nil {
		return fmt.Errorf("decode answer: %w", err)
	}
	return nil
}

// segment escapes a name for use as a path segment.
func segment(name string) string { return url.PathEscape(name) }

func retryAfter(h http.Header) time.Duration {
	seconds, err := strconv.ParseFloat(h.Get("Retry-After"), 64)
	if err != nil || !(seconds >= 0 && seconds <= 3600) { // also rejects NaN
		return 0
	}
	return time.Duration(seconds * float64(time.Second))
}
