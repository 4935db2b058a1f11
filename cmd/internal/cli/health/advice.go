package health

import (
	"context"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// askQuorum returns the voters as the answering node sees them.
func askQuorum(ctx context.Context, c *client.Client) (advice.Quorum, error) {
	peers, err := c.Peers(ctx)
	if err != nil {
		return advice.Quorum{}, err
	}
	status, _ := c.Status(ctx) // a policy may allow only the peers, and they decide the count
	return advice.QuorumOf(status, peers), nil
}

// printVoters prints a sentence about the quorum, and why each missing voter cannot vote.
func printVoters(w *term.Screen, s advice.Sentence, q advice.Quorum) {
	w.Say(s.Text)
	if s.More != "" {
		w.Say(s.More)
	}
	for _, m := range q.Missing {
		w.Line("  " + m.Why)
	}
}

// PrintSteps prints each problem with its remedy. It never breaks a command, which the user will copy.
func PrintSteps(w *term.Screen, steps []advice.Step) {
	const narrow = 80 // columns
	for _, s := range steps {
		if s.Problem() != "" {
			w.Say(s.Problem())
		}
		switch next := "next: " + s.String(); {
		case s.String() == "":
		case s.Command() == "":
			w.Say(next)
		case s.Action != "" && len(next) > narrow && w.IsTerminal():
			w.Say("next: " + s.Action + ":")
			w.Line("  " + s.Command())
		default:
			w.Line(next)
		}
	}
}

// printAgenda prints a paragraph for each problem.
func printAgenda(w *term.Screen, steps []advice.Step) {
	for i, s := range steps {
		if !s.Continuation {
			w.Blank()
		}
		PrintSteps(w, steps[i:i+1])
	}
}

// PrintOldSites prints what is due at the sites that failovers have left.
func PrintOldSites(w *term.Screen, clusters ...client.Cluster) {
	for _, cl := range clusters {
		for _, s := range advice.OldSites(cl) {
			if s.Level == advice.Bad {
				s.Text = "ALARM: " + s.Text
			}
			w.Say(s.Text)
		}
	}
}

// PrintPromise prints what a cluster promises, and what the drills of its sites have shown.
func PrintPromise(w *term.Screen, naming client.Naming, p *client.Promise) {
	if p == nil {
		return
	}
	w.Say("rpo: " + advice.Terms(p.Terms))
	for _, site := range p.Sites {
		said := advice.Drilled(site)
		w.Say(naming.SiteLabel(site.BackendID) + ": " + term.WithReason(said.Text, said.More))
	}
}
