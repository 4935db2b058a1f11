package preflight

import (
	"fmt"

	"github.com/lockstep-storage/lockstep/fsm"
)

// BlockedVolumes are the volumes that the failover would promote, and block.
type BlockedVolumes []fsm.BlockedVolume

func (b BlockedVolumes) warns() bool { return len(b) > 0 }

func (b BlockedVolumes) fingerprint() string { return fmt.Sprint(len(b)) }

func (s subject) checkBlocked() Finding {
	f := &fsm.Failover{Cluster: s.Cluster, Group: s.Group, Target: s.To, Mode: s.Mode, Completes: s.Completes}
	return onlyIfWarning(BlockedVolumes(s.state.VolumesToBlock(f)))
}
