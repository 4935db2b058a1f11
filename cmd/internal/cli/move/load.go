package move

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/convert"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/plan"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// loaded is a dump that was found whole, as records.
type loaded struct{ *convert.Cloud }

func load(path string, drop []string) (*loaded, error) {
	known := convert.Droppable()
	for _, name := range drop {
		if !slices.Contains(known, name) {
			return nil, term.Usage("--drop %q is unknown: use %s", name, strings.Join(known, ", "))
		}
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("read the dump: %w", err)
	}
	defer func() { _ = file.Close() }() // only read
	cloud, err := convert.Read(file, drop)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return &loaded{cloud}, nil
}

// refuseImport prints what stops a pass, and returns an error if anything does.
func (l *loaded) refuseImport(a *term.App) error { return l.refuse(a, plan.StopsImport) }

// refuseFinish is refuseImport for the last pass.
func (l *loaded) refuseFinish(a *term.App) error {
	return l.refuse(a, plan.StopsImport, plan.StopsFinish)
}

func (l *loaded) refuse(a *term.App, effects ...plan.Effect) error {
	obstacles := l.Plan.With(effects...)
	if len(obstacles) == 0 {
		for _, f := range l.Plan.With(plan.Dropped) {
			a.Err.Printf("Left behind by --drop %s: %s (%d)\n", f.Drop, f.What, f.Count)
		}
		return nil
	}
	return errors.Join(a.Show(l.Plan, func(w *term.Screen) { printFindings(w, obstacles) }), obstructed(obstacles))
}

// obstructed returns the error of a command that obstacles stop. It returns nil for an empty list.
func obstructed(obstacles []plan.Finding) error {
	if len(obstacles) == 0 {
		return nil
	}
	return term.Exit(term.ExitRefused, fmt.Errorf("the migration has %s (%s), and nothing has changed: follow each remedy, then make a new dump",
		explain.Count(len(obstacles), "blocker"), codesOf(obstacles)))
}

func codesOf(findings []plan.Finding) string {
	var codes []string
	for _, f := range findings {
		codes = append(codes, string(f.Code))
	}
	return strings.Join(codes, ", ")
}
