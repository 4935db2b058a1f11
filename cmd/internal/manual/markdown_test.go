package main

import (
	"os"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli"
)

func TestTheReferenceIsCurrent(t *testing.T) {
	t.Parallel()
	committed, err := os.ReadFile("../../../docs/reference/cli.md")
	if err != nil {
		t.Fatal(err)
	}
	if string(committed) != reference(cli.Commands()) {
		t.Error("docs/reference/cli.md differs from the help texts: run make generate")
	}
}
