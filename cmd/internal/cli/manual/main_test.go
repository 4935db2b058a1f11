package main

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli"
)

// TestEveryCommandHasAPage looks for each command of 'lockstep --help' and its subcommands.
func TestEveryCommandHasAPage(t *testing.T) {
	t.Parallel()
	all := pages(cli.Commands(), "v1", "2026-12-01")
	var look func(page string, cmd *cobra.Command)
	look = func(page string, cmd *cobra.Command) {
		if !strings.Contains(page, escape(cmd.Short)) {
			t.Errorf("no page describes %q", cmd.CommandPath())
		}
		for _, sub := range listed(cmd) {
			look(page, sub)
		}
	}
	for _, cmd := range listed(cli.Commands()) {
		look(all["lockstep-"+cmd.Name()+".1"], cmd)
	}
	if len(all) < 20 {
		t.Errorf("there are only %d pages", len(all))
	}
}

// TestTextSurvivesRoff has the characters that roff would take for its own.
func TestTextSurvivesRoff(t *testing.T) {
	t.Parallel()
	p := &page{}
	p.text("It's C:\\dir\n.yaml --wait\n\n  a\n  b")
	if got, want := p.String(), "It's C:\\edir\n\\&.yaml \\-\\-wait\n.PP\n.nf\n  a\n  b\n.fi\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
