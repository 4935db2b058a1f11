package cli

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func TestTheEverydayCommandsAreTwelve(t *testing.T) {
	t.Parallel()
	var got []string
	for _, cmd := range Commands().Commands() {
		if cmd.GroupID == term.GroupEveryday {
			got = append(got, cmd.Name())
		}
	}
	want := strings.Fields("auto drill failback failover history instances protection reprotect rpo status switchover volume")
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestAFormerNameIsHiddenAndHasTheSameFlags(t *testing.T) {
	t.Parallel()
	root := Commands()
	find := func(path string) *cobra.Command {
		cmd, rest, err := root.Find(strings.Fields(path))
		if err != nil || len(rest) > 0 {
			t.Fatalf("%s is no command: %v", path, err)
		}
		return cmd
	}
	for former, now := range formerNames() {
		alias := find(former)
		current := find(now)
		if !alias.Hidden || isFormer(current) {
			t.Errorf("%s must be hidden, and %s must not", former, now)
		}
		current.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if alias.Flag(f.Name) != f {
				t.Errorf("%s does not share --%s with %s", former, f.Name, now)
			}
		})
	}
}

// isFormer reports whether the path of a command has a hidden name.
func isFormer(cmd *cobra.Command) bool {
	return cmd != nil && (cmd.Hidden || isFormer(cmd.Parent()))
}
