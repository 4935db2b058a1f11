package instances

import (
	"context"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// KeyChecker is a [Compute] whose cloud may have encrypted volumes. Nova reads a volume's key in the name of
// the account that moves the server. If that fails, a server that was running stays down.
type KeyChecker interface {
	// CheckKeys reads the keys of some volumes until the context ends.
	CheckKeys(ctx context.Context, volumes []fsm.Volume) preflight.KeyReport
}

// checkKeys finds the keys that some servers would lack, in whichever cluster their volumes are.
func (p *planner) checkKeys(ctx context.Context, servers map[string]bool) {
	var volumes []fsm.Volume
	users := map[string][]string{}
	for v := range p.state.EncryptedVolumes() {
		for _, a := range p.state.Attachments(v.ID) {
			if _, listed := servers[strings.ToLower(a.Instance)]; listed {
				users[v.ID] = append(users[v.ID], strings.ToLower(a.Instance))
			}
		}
		if users[v.ID] != nil {
			volumes = append(volumes, v)
		}
	}
	if checker, ok := p.nova.(KeyChecker); ok && len(volumes) > 0 {
		ctx, cancel := context.WithTimeout(ctx, p.reuse.timeout())
		defer cancel()
		p.recordKeyReport(checker.CheckKeys(ctx, volumes), users)
	}
}

func (p *planner) recordKeyReport(report preflight.KeyReport, users map[string][]string) {
	p.keyBlockers = map[string][]Note{}
	p.keyDoubts = map[string][]Note{}
	for _, v := range report.Lacking {
		for _, server := range users[v.ID] {
			p.keyBlockers[server] = []Note{{"key", "volume " + v.ID + " cannot be opened: " + v.Why}}
		}
	}
	for _, id := range report.Unchecked {
		for _, server := range users[id] {
			p.keyDoubts[server] = []Note{{"key", "Barbican has not answered in time for the key of volume " + id +
				": ask again"}}
		}
	}
}
