package cli

import (
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func TestAGuessLeadsToTheRealCommands(t *testing.T) {
	t.Parallel()
	for guess, meant := range guesses() {
		for _, rest := range []string{"", " db", " db --name nightly"} {
			var out strings.Builder
			code := Main(t.Context(), Process{Args: strings.Fields(guess + rest), Out: &out, Err: &out})
			for _, command := range meant {
				if code != term.ExitUsage || !strings.Contains(out.String(), "'lockstep "+command+"'") {
					t.Errorf("%s%s: exit code %d, want a usage error that names %q: %s", guess, rest, code, command, &out)
				}
			}
		}
	}
}

func TestSuggestedCommandsExist(t *testing.T) {
	t.Parallel()
	for guess, meant := range guesses() {
		for _, command := range meant {
			cmd, rest, err := Commands().Find(strings.Fields(strings.TrimPrefix(command, "help ")))
			if err == nil {
				err = cmd.ParseFlags(rest)
			}
			if err != nil || cmd.Flags().NArg() > 0 || isHidden(cmd) {
				t.Errorf("%s suggests %q, which is not a command: %v", guess, command, err)
			}
			onlyLooks := strings.HasPrefix(command, "help ") || strings.HasSuffix(command, " --dry-run")
			if term.IsDestructive(cmd.Name()) && !onlyLooks && !strings.HasSuffix(guess, cmd.Name()) {
				t.Errorf("%s suggests %q, which is destructive", guess, command)
			}
		}
	}
}

func TestATypoNeverLeadsToADestructiveCommand(t *testing.T) {
	t.Parallel()
	for typo, want := range map[string]string{
		"volume undelet db":     "did you mean undelete?",
		"volume delte db":       "did you mean deleted?",
		"volume forgt db":       "see 'lockstep help volume forget'",
		"volume deleted pure x": "see 'lockstep help volume deleted purge'",
		"cluster remov x":       "see 'lockstep help cluster remove'",
		"reprotec":              "see 'lockstep help reprotect'",
		"failove":               "see 'lockstep help failover'",
		"statsu":                "did you mean state or status?",
	} {
		var out strings.Builder
		code := Main(t.Context(), Process{Args: strings.Fields(typo), Out: &out, Err: &out})
		message, _, _ := strings.Cut(out.String(), "\n")
		_, suggestion, _ := strings.Cut(message, `": `)
		if code != term.ExitUsage || suggestion != want {
			t.Errorf("%s: exit code %d, suggestion %q, want %q", typo, code, suggestion, want)
		}
	}
}

func TestAMistypedFlagGetsASuggestion(t *testing.T) {
	t.Parallel()
	for typo, want := range map[string]string{
		"volume create --szie 1": "unknown flag: --szie: did you mean --size?",
		"status --verbos":        "unknown flag: --verbos: did you mean --verbose?",
		"status --ouptut=json":   "unknown flag: --ouptut: did you mean --output?",
		"switchover --dryrun":    "unknown flag: --dryrun: did you mean --dry-run?",
		"switchover --dry":       "unknown flag: --dry: did you mean --dry-run?",
		"switchover --test":      "unknown flag: --test",
		"failover --plan":        "unknown flag: --plan: did you mean --dry-run?",
		"rpo set --max-loss 5m":  "unknown flag: --max-loss: did you mean --rpo?",
		"status --plan":          "unknown flag: --plan",
		"status --bogus":         "unknown flag: --bogus",
		"status -Z":              "unknown shorthand flag: 'Z' in -Z",
	} {
		var out strings.Builder
		code := Main(t.Context(), Process{Args: strings.Fields(typo), Out: &out, Err: &out})
		message, _, _ := strings.Cut(out.String(), "\n")
		if code != term.ExitUsage || !strings.HasSuffix(message, want) {
			t.Errorf("%s: exit code %d, message %q, want %q", typo, code, message, want)
		}
	}
}
