package sim

import (
	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
)

// earlier returns a node of an incarnation that runs a release which does not read a log
// format, or "".
func (c *Cluster) earlier(o *oracle, format uint8) string {
	for _, m := range c.everyone() {
		if p := c.process(m); p != nil && p.in.oracle == o && m.format.Load() < uint32(format) {
			return m.ID
		}
	}
	return ""
}

// readByAll checks that no entry is newer than the log format that is finalized, that no deployment
// works in an outdated format, and that a format is finalized only when every member reads it.
func (o *oracle) readByAll(s *step, e *raft.Log) {
	finalizes, is := s.cmd.(fsm.FinalizeFormat)
	if !is {
		if s.before.Format() < fsm.PreviousFormat {
			o.violate("upgrade: entry %d (%T) is applied in log format %d", e.Index, s.cmd, s.before.Format())
		}
		if e.Data[0] > s.before.Format() {
			o.violate("upgrade: entry %d (%T) is of log format %d, and format %d is finalized", e.Index, s.cmd, e.Data[0], s.before.Format())
		}
		return
	}
	if node := o.earlier(o, finalizes.Format); node != "" {
		o.violate("upgrade: entry %d finalizes log format %d, which the release of %s does not read", e.Index, finalizes.Format, node)
	}
}
