package cli_test

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli"
)

// Readers type what the pages show. Each command there must exist, with its flags.
//
//race:skip It only computes, on one goroutine.
func TestTheCommandsOfThePagesExist(t *testing.T) {
	t.Parallel()
	pages, err := filepath.Glob("../../../docs/*.md")
	if err != nil {
		t.Fatal(err)
	}
	nested, err := filepath.Glob("../../../docs/*/*.md")
	if err != nil {
		t.Fatal(err)
	}
	pages = append(pages, nested...)
	typed := regexp.MustCompile("(?m)(?:^ {4,}|^\\w*[$] (?:sudo -u lockstep )?|&& |; do |`)lockstep ([a-z][^\n#;&|`]*)")
	found := 0
	checked := map[string]bool{}
	for _, path := range append(pages, "../../../README.md") {
		page, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, line := range typed.FindAllStringSubmatch(string(page), -1) {
			found++
			if checked[line[1]] {
				continue
			}
			checked[line[1]] = true
			root := cli.Commands() // parsing changes the flags
			root.InitDefaultHelpCmd()
			cmd, rest, err := root.Find(strings.Fields(line[1]))
			if err == nil {
				err = cmd.ParseFlags(rest)
			}
			if _, named := errors.AsType[*pflag.ValueRequiredError](err); named {
				continue // a sentence names the flag, without a value
			}
			if err != nil || cmd.HasSubCommands() && len(rest) > 0 && cmd.ValidateArgs(cmd.Flags().Args()) != nil {
				t.Errorf("%s: lockstep %s: no such command, or no such flag: %v", filepath.Base(path), line[1], err)
			}
		}
	}
	if found < 100 {
		t.Errorf("only %d commands found: does the pattern still match the pages?", found)
	}
}
