// Package agenttest lets a simulation run an agent's real steps and drills, without its processes
// and sockets. Go keeps the packages below cmd/internal from scripts, so they get these names.
package agenttest

import (
	"github.com/lockstep-storage/lockstep/cmd/internal/drills"
	"github.com/lockstep-storage/lockstep/cmd/internal/steps"
)

type (
	// StepMember is the loop that claims and executes the steps of runs.
	StepMember = steps.Member
	// StepResult is the result of one attempt at a step.
	StepResult = steps.Result
	// DrillRunner executes the steps of a drill.
	DrillRunner = drills.Runner
	// DrillCopy is a drill's copy of a replica.
	DrillCopy = drills.Copy
)
