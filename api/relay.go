package api

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/ui"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// headerRelayed names the node that has passed a user's request on.
const headerRelayed = "X-Lockstep-Relayed"

// relay forwards a user's change request to the leader if an operator has demoted this node.
// The leader rejects commands that a demoted node proposes for users, so it must get the
// original request, with the user's token. A request under /ui is not relayed, but the API
// requests that the web UI makes for it are.
func (s *Server) relay(x *web.Exchange) (relayed bool, err error) {
	if s.cfg.Peers == nil || ui.Owns(x.Request.URL.Path) {
		return false, nil
	}
	s.node.View(func(state *fsm.State) { err = state.SpeaksForUsers(fsm.Proposer{Node: s.cfg.Peers.node}) })
	if err == nil || s.node.Status().Leader == s.cfg.Peers.node { // a recovery can make such a node lead //mutant:demoted-leader-locks-users-out
		return false, nil
	}

	// A request is relayed at most once, so that it cannot loop between nodes.
	if from := x.Request.Header.Get(headerRelayed); from != "" {
		return true, fmt.Errorf("node %s took this node for the leader: %w", from, fsm.ErrNoLeader)
	}

	if err := s.node.Linearize(x.Context()); err != nil { // waits for a leader
		return true, err
	}
	body, err := x.Read()
	if err != nil {
		return true, err
	}

	var leader fsm.Node
	name := s.node.Status().Leader
	s.node.View(func(state *fsm.State) { leader, _ = state.Node(name) })
	answer, err := s.cfg.Peers.relay(x.Context(), leader, x, body)
	if err != nil {
		return true, fmt.Errorf("%w: %w", fsm.ErrNoLeader, err)
	}
	defer func() { _ = answer.Body.Close() }()

	maps.Copy(x.Header(), withoutHops(answer.Header))
	x.LimitWrite()
	x.WriteHeader(answer.StatusCode)
	_, _ = io.Copy(x, answer.Body) // after an error, one of the two connections has ended
	return true, nil
}

// relay sends a user's request to a node, and returns its answer.
func (c *PeerClient) relay(ctx context.Context, to fsm.Node, x *web.Exchange, body []byte) (*http.Response, error) {
	target, err := url.ParseRequestURI(x.Request.RequestURI) // as the client sent it
	if err != nil {
		target = x.Request.URL // a page asks, without a connection
	}
	address := strings.TrimPrefix(to.API, "http://") // which every registered address has, even with TLS
	req, err := http.NewRequestWithContext(ctx, x.Request.Method, c.base(address)+target.RequestURI(), bytes.NewReader(body))
	if err != nil {
		return nil, fmt.Errorf("relay to %s: %w", to.ID, err)
	}

	req.Host = x.Request.Host // the links in the answer begin with it
	req.Header = withoutHops(x.Request.Header)
	req.Header.Del("Authorization")
	req.Header.Del("Cookie")
	req.Header.Set("X-Auth-Token", x.RelayCredential())
	req.Header.Set(headerRelayed, c.node)
	req.Header.Set(headerNode, c.node)
	x.Forward(req.Header)

	answer, err := c.client(to.ID, "apply").Do(req)
	if err != nil {
		return nil, fmt.Errorf("relay to %s: %w", to.ID, err)
	}
	if err := c.isNode(to.ID, answer); err != nil {
		_ = answer.Body.Close()
		return nil, fmt.Errorf("relay to %s: %w", to.ID, err)
	}
	return answer, nil
}

// wasRelayed reports whether a node has passed a user's request on to this one.
func (s *Server) wasRelayed(r *http.Request) bool {
	if r.Header.Get(headerRelayed) == "" {
		return false
	}
	_, err := s.peerOf(r)
	return err == nil
}

// withoutHops returns the headers that concern more than one connection (RFC 9110, section
// 7.6.1).
func withoutHops(h http.Header) http.Header {
	h = h.Clone()
	for _, list := range h.Values("Connection") {
		for name := range strings.SplitSeq(list, ",") {
			h.Del(strings.TrimSpace(name))
		}
	}
	for _, name := range []string{"Connection", "Keep-Alive", "Proxy-Connection", "Te", "Trailer", "Transfer-Encoding", "Upgrade"} {
		h.Del(name)
	}
	return h
}
