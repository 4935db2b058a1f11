package advice

import (
	"cmp"

	"github.com/lockstep-storage/lockstep/api/client"
)

// cinderMigrationStep returns the step for a cluster that is migrating from Cinder, or rolling back to Cinder.
func cinderMigrationStep(cl client.Cluster) Step {
	s := Step{Code: "migration", Level: Busy, Summary: cl.Name + " " + migrationPhrase(cl), Task: Task{Kind: taskFinishImport}}
	switch cl.Move {
	case client.MoveImporting:
		s.Action = "send its records with 'lockstep import FILE'; once it has stopped"
	case client.MoveChecking:
		s.Action = "see the result, and continue"
	default:
		s.Action = "stop the nodes, apply the export's SQL and start Cinder; or, to serve again instead"
		s.Task = Task{Kind: taskCancelExport}
	}
	return s
}

// migrationPhrase follows the name of such a cluster.
func migrationPhrase(cl client.Cluster) string {
	phrases := map[string]string{
		client.MoveImporting: "waits for the import from Cinder",
		client.MoveChecking:  "serves no user until its imported volumes have passed their check",
	}
	return cmp.Or(phrases[cl.Move], "is paused, so that Cinder can take over")
}

// duringCinderMigration returns a site that Cinder may be using. No driver measures it, and nothing fails over.
func (s Site) duringCinderMigration() Site {
	s.State = client.SiteUnknown
	if !s.InUse {
		s.Ready = say(Unknown, "not ready")
	}
	return s
}
