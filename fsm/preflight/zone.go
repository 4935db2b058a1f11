package preflight

import "github.com/lockstep-storage/lockstep/fsm"

// ZoneChange says that a failover moves volumes to another availability zone. Tools that have saved
// the old zone may then delete and recreate the volumes.
type ZoneChange struct {
	From, To  string
	Retention fsm.RetentionPolicy
}

func (ZoneChange) warns() bool         { return true }
func (ZoneChange) fingerprint() string { return "" }

func (s subject) checkZone() Finding {
	found := ZoneChange{
		From:      s.state.Zone(s.Cluster, s.From),
		To:        s.state.Zone(s.Cluster, s.To),
		Retention: s.state.RetentionPolicy(),
	}
	if found.From == found.To {
		return nil
	}
	return found
}
