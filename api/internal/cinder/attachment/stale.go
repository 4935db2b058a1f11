package attachment

import (
	"context"
	"time"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/fsm"
)

// novaPatience leaves most of a request's time for its commit.
const novaPatience = 3 * time.Second

// staysStale reports whether a server keeps its old connection although the caller fetches a new
// one. Nova has its own copy of each, which only Nova replaces. In doubt, the server stays listed.
func staysStale(x *kit.Exchange, a *fsm.Attachment) bool {
	_, stale := x.State.Stale(a)
	if !stale || a.Instance == "" || x.NovaAttachment == nil || x.ByService() {
		return false
	}
	ctx, cancel := context.WithTimeout(x.Context(), novaPatience)
	defer cancel()
	used, err := x.NovaAttachment(ctx, x.Credential(), a.Instance, a.VolumeID)
	return err != nil || used != "" //mutant:new-connector-counts-as-followed
}
