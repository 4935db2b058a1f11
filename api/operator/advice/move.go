package advice

import "github.com/lockstep-storage/lockstep/api/client"

// cinderMigrationStep returns the step for a cluster that is migrating from Cinder, or rolling back to Cinder.
func cinderMigrationStep(cl client.Cluster) Step {
	s := Step{Code: "migration", Level: Busy, Task: Task{Kind: taskFinishImport}}
	switch cl.Move {
	case client.MoveImporting:
		s.Summary = cl.Name + " waits for the import from Cinder"
		s.Action = "send its records with 'lockstep import FILE'; once it has stopped"
	case client.MoveChecking:
		s.Summary = cl.Name + " serves no user until its imported volumes have passed their check"
		s.Action = "see the result, and continue"
	default:
		s.Summary = cl.Name + " is paused, so that Cinder can take over"
		s.Action = "stop the nodes, apply the export's SQL and start Cinder; or, to serve again instead"
		s.Task = Task{Kind: taskCancelExport}
	}
	return s
}

// duringCinderMigration returns a site that Cinder may be using. No driver measures it, and nothing fails over.
func (s Site) duringCinderMigration() Site {
	s.State = client.SiteUnknown
	if !s.InUse {
		s.Ready = say(Unknown, "not ready")
	}
	return s
}
