package cli_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func helpOf(t *testing.T, args ...string) string {
	t.Helper()
	var out strings.Builder
	if code := cli.Main(t.Context(), cli.Process{Args: append([]string{}, args...), Out: &out, Err: &out}); code != 0 {
		t.Fatalf("%v: exit code %d: %s", args, code, &out)
	}
	return out.String()
}

func TestTheHelpFitsOneScreen(t *testing.T) {
	t.Parallel()
	screen := helpOf(t, "--help")
	if strings.Count(screen, "\n") > 23 || regexp.MustCompile(`.{81}`).MatchString(screen) {
		t.Errorf("more than 23 lines of 80 columns:\n%s", screen)
	}
	if screen != helpOf(t) || screen != helpOf(t, "help") {
		t.Error("the forms of asking for help differ")
	}
}

func TestTheCommandsOfTheHelpCanBeTyped(t *testing.T) {
	t.Parallel()
	lines := regexp.MustCompile(`(?m)^  lockstep (.*?)  `).FindAllStringSubmatch(helpOf(t), -1)
	if len(lines) < 10 {
		t.Fatalf("only %d commands", len(lines))
	}
	for _, line := range lines {
		root := cli.Commands()
		root.InitDefaultHelpCmd()
		cmd, rest, err := root.Find(strings.Fields(line[1]))
		if err == nil {
			err = cmd.ParseFlags(rest)
		}
		if err == nil {
			err = cmd.ValidateArgs(cmd.Flags().Args())
		}
		if err != nil {
			t.Errorf("lockstep %s: %v", line[1], err)
		}
	}
}

func TestEveryCommandIsOneStepAway(t *testing.T) {
	t.Parallel()
	all := helpOf(t, "help", "all")
	for _, cmd := range cli.Commands().Commands() {
		if cmd.IsAvailableCommand() && !strings.Contains(all, "\n  "+cmd.Name()+" ") {
			t.Errorf("help all lacks %s", cmd.Name())
		}
	}
}

func TestTheEverydayCommandsAreTwelve(t *testing.T) {
	t.Parallel()
	var got []string
	for _, cmd := range cli.Commands().Commands() {
		if cmd.GroupID == term.GroupEveryday {
			got = append(got, cmd.Name())
		}
	}
	const want = "auto drill failback failover history instances protection reprotect rpo status switchover volume"
	if strings.Join(got, " ") != want {
		t.Errorf("got %v, want %s", got, want)
	}
}
