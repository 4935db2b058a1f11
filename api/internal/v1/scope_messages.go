package v1

import (
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// Nothing can find a tenant's name in free text, so the messages that may have one are only for operators. This file
// gives a caller with one project sentences in their place, which it builds from codes.

// rebuildMessages replaces the hidden messages of a restricted row by sentences that are built from codes.
func (s *scope) rebuildMessages(row any) {
	switch v := row.(type) {
	case *client.Run:
		v.Causes = nil // each may describe instances of several projects
		s.rebuildRun(v)
	case *client.Failover:
		if f, ok := findFailover(s.state, v.ID); ok && v.Error != "" {
			run, _ := s.state.RunOnRecord(v.ID)
			v.Error = explain.NamedRefusal(s.redact(f.Error, f.Cluster, &run), v.Naming)
		}
	case *client.Standing:
		if run, ok := s.state.Run(v.Passed); ok {
			drill, _ := s.restrict(runView(s.state, &run).Drill).(*client.Drill)
			v.Caveat = advice.Caveat(drill)
		}
	case *client.ServerNote:
		note := instances.Note{Code: v.Code}
		v.Message = note.GenericMessage()
		v.Remedy = note.Remedy()
	case *client.SharedCause:
		v.Detail = "" // it describes one volume or instance, of any project
	}
}

// rebuildRun gives the view of a run the sentences of its errors. The output of a step has no code, and stays hidden.
func (s *scope) rebuildRun(v *client.Run) {
	run, ok := s.state.RunOnRecord(v.ID)
	if !ok {
		return
	}
	generic := runView(s.state, s.redactRun(run))
	if len(generic.Steps) != len(v.Steps) {
		return
	}

	// The state may be newer than the view, so replace only the messages that both have.
	replace := func(hidden *string, sentence string) {
		if *hidden != "" && sentence != "" {
			*hidden = sentence
		}
	}
	replace(&v.Error, generic.Error)
	if v.Drill != nil {
		replace(&v.Drill.CleanUpError, generic.Drill.CleanUpError)
	}
	for i, from := range generic.Steps {
		step := &v.Steps[i]
		replace(&step.Message, from.Message)
		replace(&step.WaitsFor, from.WaitsFor)
		for j := range min(len(step.Attempts), len(from.Attempts)) {
			replace(&step.Attempts[j].Error, from.Attempts[j].Error)
		}
	}
}

// redactRun returns a copy of a run without the output of its steps, and with redacted errors.
func (s *scope) redactRun(run fsm.Run) *fsm.Run {
	run.Error = s.redact(run.Error, run.Cluster, &run)
	run.Steps = slices.Clone(run.Steps)
	for i := range run.Steps {
		step := &run.Steps[i]
		step.Message = ""
		step.Error = s.redact(step.Error, run.Cluster, &run)
		step.Fault = s.redact(step.Fault, run.Cluster, &run)
		step.Attempts = slices.Clone(step.Attempts)
		for j := range step.Attempts {
			step.Attempts[j].Error = s.redact(step.Attempts[j].Error, run.Cluster, &run)
		}
	}
	return &run
}

// redact hides each fact of an error, unless the whole fact identifies a part of the deployment or a record of the
// caller. The run may be empty.
func (s *scope) redact(why *fsm.Refusal, cluster string, run *fsm.Run) *fsm.Refusal {
	return explain.Redact(why, func(fact string) string {
		_, isPolicy := s.state.AutoPolicy(fact)
		isStep := slices.ContainsFunc(run.Steps, func(step fsm.Step) bool { return step.Name == fact })
		isSite := slices.Contains(s.state.BackendIDs(cluster), fact)
		isRun := uuidInText.FindString(fact) == fact && s.isOfDeployment(fact)
		_, isCluster := s.state.Cluster(fact)
		isOutcome := fact == string(fsm.Failed) || fact == string(fsm.Aborted)
		if isCluster || isOutcome || fact == run.ID || isPolicy || isStep || isSite || isRun {
			return fact
		}

		// The view adds an instance's name to its ID, so the run's own record decides whose instance it is.
		project, _ := s.projectOf(fact)
		if server, ok := run.Server(fact); ok {
			project = server.Project
		}
		if s.sees(project) {
			return fact
		}
		return unknownOwner
	})
}
