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
			cmd, rest, err := Commands().Find(strings.Fields(command))
			if err == nil {
				err = cmd.ParseFlags(rest)
			}
			if err != nil || cmd.Flags().NArg() > 0 {
				t.Errorf("%s suggests %q, which is not a command: %v", guess, command, err)
			}
		}
	}
}
