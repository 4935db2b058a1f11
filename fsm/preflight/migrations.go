package preflight

import "github.com/lockstep-storage/lockstep/fsm"

// Migrations counts those that a failover would disturb.
type Migrations struct {
	Failing int      // they would end, and leave their volumes as they were
	Doubted []string // volumes that Nova has copied here, and whose replicas may lack a part of that
}

func (m Migrations) warns() bool { return m.Failing+len(m.Doubted) > 0 }

func (Migrations) stake() string { return "" } // every source is kept

func (s subject) migrations() Finding { return migrationsOf(s.state, s.Request) }

func migrationsOf(state *fsm.State, r Request) (found Migrations) {
	for mg := range state.Migrations() {
		switch arrives := mg.To.Cluster == r.Cluster; {
		case r.Group != "":
		case arrives && mg.Connected && r.Mode == fsm.Forced:
			found.Doubted = append(found.Doubted, mg.VolumeID)
		case !mg.Switched && (arrives || mg.From.Cluster == r.Cluster && mg.Phase != fsm.MigrationReplicating):
			found.Failing++
		}
	}
	return found
}
