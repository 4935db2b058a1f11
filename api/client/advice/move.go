package advice

import "github.com/lockstep-storage/lockstep/api/client"

// moving returns the step for a cluster that is on its way from Cinder, or back.
func moving(cl client.Cluster) Step {
	s := Step{Level: Busy, Command: "lockstep import finish FILE"}
	switch cl.Move {
	case client.MoveImporting:
		s.Problem, s.Action = cl.Name+" waits for the import from Cinder", "send its records with 'lockstep import FILE'; once it has stopped"
	case client.MoveChecking:
		s.Problem, s.Action = cl.Name+" serves no user until its imported volumes have passed their check", "see the result, and continue"
	default:
		s.Problem, s.Action = cl.Name+" is paused, so that Cinder can take over", "stop the nodes, apply the export's SQL and start Cinder; or, to serve again instead"
		s.Command = "lockstep export cancel"
	}
	return s
}

// duringMove returns a site that Cinder may be using. No driver measures it, and nothing fails over.
func (s Site) duringMove() Site {
	s.State = client.SiteUnknown
	if !s.InUse {
		s.Ready = say(Unknown, "not ready")
	}
	return s
}
