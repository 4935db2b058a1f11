package preflight

import "github.com/lockstep-storage/lockstep/fsm"

// KeyReport says for which encrypted volumes a node has got no key from Barbican. The promotion needs
// none, but a server does when it starts on another host.
type KeyReport struct {
	Node      string
	AtTarget  bool // the node stands at the target
	Volumes   int
	Lacking   []fsm.Straggler
	Unchecked []string // the volumes for which the time has not sufficed
	More      int      // further volumes of both lists, which a message has no room for
}

func (k KeyReport) warns() bool { return len(k.Lacking)+len(k.Unchecked) > 0 }

func (KeyReport) fingerprint() string { return "" } // how many it finds depends on Barbican's speed

func (s subject) checkKeys() Finding {
	if s.Keys.Volumes == 0 {
		return nil
	}
	return s.Keys
}

// NeedKeys returns the encrypted volumes that a failover of a cluster or a group would promote.
func NeedKeys(state *fsm.State, cluster, group string) (volumes []fsm.Volume) {
	for v := range state.EncryptedVolumes() {
		if v.ClusterName() == cluster && v.Follows() && (group == "" || v.ReplicaGroup == group) {
			volumes = append(volumes, v)
		}
	}
	return volumes
}
