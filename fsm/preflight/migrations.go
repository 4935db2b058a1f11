package preflight

import "github.com/lockstep-storage/lockstep/fsm"

// Migrations counts the volume migrations that a failover would disturb.
type Migrations struct {
	Failing int      // they would end, and leave their volumes as they were
	Doubted []string // volumes that Nova has copied here, and whose replicas may lack a part of that
}

func (m Migrations) warns() bool { return m.Failing+len(m.Doubted) > 0 }

func (Migrations) fingerprint() string { return "" } // every source is kept

func (s subject) checkMigrations() Finding {
	if s.Group != "" {
		return nil
	}
	var found Migrations
	for mg := range s.state.Migrations() {
		arrives := mg.To.Cluster == s.Cluster
		readsSource := mg.From.Cluster == s.Cluster && mg.Phase != fsm.MigrationReplicating
		switch {
		case arrives && mg.Connected && s.Mode == fsm.Forced:
			found.Doubted = append(found.Doubted, mg.VolumeID)
		case !mg.Switched && (arrives || readsSource):
			found.Failing++
		}
	}
	return onlyIfWarning(found)
}
