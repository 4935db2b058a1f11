//go:build attack

package attack_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

// hold opens connections with dial, to all nodes in turn. It keeps the newest ones open
// until its time is over. A rejected connection costs the attacker nothing.
func (d *deployment) hold(ctx context.Context, most int, dial func(ctx context.Context, to devcluster.Node) (io.Closer, error)) (out outcome, err error) {
	duration := lasts(15*time.Second, 3*time.Second)
	flood, stop := context.WithTimeout(ctx, duration)
	defer stop()
	var held []io.Closer
	defer func() {
		for _, c := range held {
			_ = c.Close() // an attacker ignores errors
		}
	}()
	for i := 0; flood.Err() == nil; i++ {
		c, err := dial(flood, d.cluster.Nodes[i%len(d.cluster.Nodes)])
		out.tries++
		if err != nil {
			out.refused = err.Error()
			continue
		}
		held = append(held, c)
		if len(held) > most {
			_ = held[0].Close()
			held = held[1:]
		}
	}
	if out.refused == "" {
		out.refused = fmt.Sprintf("held at most %d connections at a time", len(held))
	}
	return out, ctx.Err()
}

// elsewhere returns a dialer with another source address than the administrator's.
func elsewhere() *net.Dialer {
	return &net.Dialer{Timeout: time.Second, LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 66)}}
}

// silentTCP opens connections to a port and sends nothing.
func silentTCP(offset int) func(context.Context, *deployment) (outcome, error) {
	return func(ctx context.Context, d *deployment) (outcome, error) {
		return d.hold(ctx, 3000, func(ctx context.Context, to devcluster.Node) (io.Closer, error) {
			return elsewhere().DialContext(ctx, "tcp", port(to, offset))
		})
	}
}

// halfTLS sends the first bytes of a TLS handshake, then nothing.
func halfTLS(offset int) func(context.Context, *deployment) (outcome, error) {
	return func(ctx context.Context, d *deployment) (outcome, error) {
		return d.hold(ctx, 3000, func(ctx context.Context, to devcluster.Node) (io.Closer, error) {
			conn, err := elsewhere().DialContext(ctx, "tcp", port(to, offset))
			if err != nil {
				return nil, err
			}
			_, err = conn.Write([]byte{0x16, 3, 1, 2, 0, 1, 0, 1, 0xfc, 3, 3})
			return conn, err
		})
	}
}

// slowBodies sends the headers of requests with a body, then nothing.
func slowBodies(ctx context.Context, d *deployment) (outcome, error) {
	return d.hold(ctx, 1000, func(ctx context.Context, to devcluster.Node) (io.Closer, error) {
		dialer := &tls.Dialer{NetDialer: elsewhere(), Config: &tls.Config{RootCAs: d.roots, MinVersion: tls.VersionTLS13}}
		conn, err := dialer.DialContext(ctx, "tcp", port(to, 0))
		if err != nil {
			return nil, err
		}
		_, err = fmt.Fprintf(conn, "POST /v3/volumes HTTP/1.1\r\nHost: node\r\nX-Auth-Token: %s\r\nContent-Type: application/json\r\nContent-Length: 100000\r\n\r\n{", d.tokens[alice])
		return conn, err
	})
}

// longHeaders sends one node requests without credentials that have thousands of headers,
// but for their end.
func longHeaders(ctx context.Context, d *deployment) (outcome, error) {
	const count, atOnce = 450, 16 // fewer than the port takes
	request := []byte("GET /livez HTTP/1.1\r\nHost: node\r\n")
	for i := 0; len(request) < 66<<10; i++ {
		request = append(strconv.AppendInt(request, int64(i), 36), ":\r\n"...)
	}
	dialer := &tls.Dialer{NetDialer: elsewhere(), Config: &tls.Config{RootCAs: d.roots, MinVersion: tls.VersionTLS13}}
	var all sync.WaitGroup
	var held [count]net.Conn
	for first := range atOnce {
		all.Go(func() {
			for i := first; i < count; i += atOnce {
				conn, err := dialer.DialContext(ctx, "tcp", port(d.cluster.Nodes[0], 0))
				if err != nil {
					continue
				}
				held[i] = conn
				_ = conn.SetDeadline(time.Now().Add(speakTimeout))
				_, _ = conn.Write(request) // it may be refused before its end
			}
		})
	}
	all.Wait()
	<-time.After(time.Second) // the node reads what has arrived
	for _, conn := range held {
		if conn != nil {
			_ = conn.Close() // an attacker does not care
		}
	}
	return outcome{tries: count, refused: "the node closed them"}, ctx.Err()
}

// questions sends the requests that nodes send each other, without any authentication.
func questions(ctx context.Context, d *deployment) (out outcome, err error) {
	c := &http.Client{Transport: &http.Transport{DialContext: elsewhere().DialContext, TLSClientConfig: &tls.Config{RootCAs: d.roots, MinVersion: tls.VersionTLS13}}}
	defer c.CloseIdleConnections()
	flood, stop := context.WithTimeout(ctx, lasts(15*time.Second, 3*time.Second))
	defer stop()
	for i := 0; flood.Err() == nil; i++ {
		req, err := http.NewRequestWithContext(flood, http.MethodPost, d.cluster.Nodes[i%len(d.cluster.Nodes)].API+"/internal/v1/presence", http.NoBody)
		if err != nil {
			return out, err
		}
		resp, err := c.Do(req)
		out.tries++
		if err != nil {
			continue
		}
		out.refused = resp.Status
		if resp.StatusCode == http.StatusOK {
			out.fault = "a node answered an unauthenticated question"
		}
		_ = resp.Body.Close()
	}
	return out, ctx.Err()
}

// longQuestions sends unauthenticated requests with a long body, except for its last byte,
// from many addresses.
func longQuestions(ctx context.Context, d *deployment) (outcome, error) {
	const length = 2_000_000
	body := make([]byte, length-1)
	from := byte(0)
	return d.hold(ctx, 200, func(ctx context.Context, to devcluster.Node) (io.Closer, error) {
		from = (from + 1) % 8
		dialer := &tls.Dialer{
			NetDialer: &net.Dialer{Timeout: time.Second, LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 66+from)}},
			Config:    &tls.Config{RootCAs: d.roots, MinVersion: tls.VersionTLS13},
		}
		conn, err := dialer.DialContext(ctx, "tcp", port(to, 0))
		if err != nil {
			return nil, err
		}
		if err := conn.SetDeadline(time.Now().Add(30 * time.Second)); err != nil {
			return conn, err
		}
		if _, err = fmt.Fprintf(conn, "POST /internal/v1/apply HTTP/1.1\r\nHost: node\r\nIdempotency-Key: k\r\nContent-Length: %d\r\n\r\n", length); err == nil {
			_, _ = conn.Write(body) // the node may close the connection early
		}
		return conn, err
	})
}

// streams opens event streams for many clients at once.
func streams(ctx context.Context, d *deployment) (outcome, error) {
	c := &http.Client{Transport: &http.Transport{DialContext: elsewhere().DialContext, TLSClientConfig: &tls.Config{RootCAs: d.roots, MinVersion: tls.VersionTLS13}}}
	defer c.CloseIdleConnections()
	return d.hold(ctx, 2000, func(ctx context.Context, to devcluster.Node) (io.Closer, error) {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, to.API+"/v1/events", http.NoBody)
		if err != nil {
			return nil, err
		}
		req.Header.Set("X-Auth-Token", d.tokens[rita])
		resp, err := c.Do(req)
		if err != nil {
			return nil, err
		}
		if resp.StatusCode != http.StatusOK {
			said, _ := io.ReadAll(io.LimitReader(resp.Body, 1024)) // the body explains the status
			return nil, fmt.Errorf("%d %s", resp.StatusCode, strings.TrimSpace(string(said)))
		}
		return resp.Body, nil
	})
}

// attacks returns all attacks, in the order of execution.
func attacks() []attack {
	return []attack{
		{"raft messages from a non-member", "node never a member", false, speakRaft},
		{"raft messages from a removed node", "node removed", false, speakRemoved},
		{"raft messages for another voter", "voter", false, speakForAnother},
		{"proposals from a non-member", "node never a member", false, proposePeer},
		{"false reports of emptied voters", "gossip key", false, gossipLostDirectory},
		{"false reports of moved voters", "gossip key", false, gossipMoved},
		{"false reports of dead voters", "gossip key", false, gossipDead},
		{"hundreds of joins", "gossip key", false, gossipJoins},
		{"compressed gossip", "gossip key", false, gossipPacked},
		{"fields far too long", "member", false, fillLog},
		{"small writes without end", "member", false, writeStorm},
		{"silent connections, API", "network", false, silentTCP(0)},
		{"silent connections, Raft", "network", false, silentTCP(raftPort)},
		{"silent connections, gossip", "network", false, silentTCP(gossipPort)},
		{"half of a TLS handshake, API", "network", true, halfTLS(0)},
		{"half of a TLS handshake, Raft", "network", true, halfTLS(raftPort)},
		{"messages without an end, Raft", "voter", false, endlessMessages},
		{"stalled snapshots, Raft", "voter", false, stalledSnapshots},
		{"unauthenticated questions", "network", false, questions},
		{"long unauthenticated questions", "network", false, longQuestions},
		{"long unauthenticated headers", "network", false, longHeaders},
		{"request bodies that never arrive", "member", false, slowBodies},
		{"event streams", "reader", false, streams},
	}
}
