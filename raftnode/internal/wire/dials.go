package wire

import (
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/raftnode/internal/identity"
)

// dialFailureShown is how long the status shows a failed dial. Followers rarely dial, so
// an older failure may be out of date.
const dialFailureShown = 30 * time.Second

// dials chooses the address at which Raft dials each peer, and records the result of the
// last attempt. It prefers the newest address that the peer has proved. While that
// address fails, attempts alternate with the one in the Raft configuration, which may be
// newer if this node was away. A wrong address is harmless, because only the peer itself
// passes the handshake.
type dials struct {
	verified func(node string) (address string, ok bool)

	mu   sync.Mutex
	last map[string]attempt // by node; Raft dials only members
}

// attempt is the last attempt to dial a peer.
type attempt struct {
	address  string
	verified string // the proved address at that time
	failure  string // empty if the peer answered
	at       time.Time
}

func newDials(verified func(node string) (address string, ok bool)) *dials {
	return &dials{verified: verified, last: make(map[string]attempt)}
}

// address returns the address at which to dial a peer next. The configured address is the
// one in the Raft configuration.
func (d *dials) address(node, configured string) string {
	verified, ok := d.verified(node)
	if !ok || verified == configured {
		return configured
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	last := d.last[node]
	if last.verified != verified {
		return verified // the peer has reported a new address since the last attempt
	}
	configuredWorked := last.address == configured && last.failure == ""
	verifiedFailed := last.address == verified && last.failure != ""
	if configuredWorked || verifiedFailed {
		return configured
	}
	return verified
}

// record records the result of an attempt.
func (d *dials) record(node, address string, err error, now time.Time) {
	verified, _ := d.verified(node)
	a := attempt{address: address, verified: verified, at: now}
	if err != nil {
		a.failure = identity.FailureText(err)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.last[node] = a
}

// failure returns why the last attempt to dial a peer failed, if it was recent.
func (d *dials) failure(node string, now time.Time) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	last := d.last[node]
	if now.Sub(last.at) > dialFailureShown {
		return ""
	}
	return last.failure
}
