package program_test

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/program"
	"github.com/lockstep-storage/lockstep/fsm"
)

func fence(t *testing.T, text string) program.Steps {
	t.Helper()
	path := filepath.Join(t.TempDir(), "fence")
	// While a file is open for writing, a fork in another test keeps it from being run.
	write := exec.CommandContext(t.Context(), "install", "/dev/stdin", path)
	write.Stdin = strings.NewReader("#!/bin/sh\n" + text + "\n")
	if err := write.Run(); err != nil {
		t.Fatal(err)
	}
	return program.Steps{Node: "n1", List: []config.Step{{Name: "power", When: "fence", Exec: path}}, State: fsm.NewState}
}

func TestOnlyLinesForLockstepAreKept(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		`printf 'hunter2\nfenced: a\r\nnot fenced: b\nfenced: a\nfenced:c'`: "{ [a c]} <nil>",
		`echo message: one; echo message: two; echo hunter2; exit 1`:        "{two []} exit status 1",
		`head -c 1048576 /dev/zero; echo fenced: a; echo fenced: b`:         "{ [b]} <nil>",
		`echo fenced: a failed`:                 `{ []} the program has printed "a failed"`,
		`echo fenced:`:                          `{ []} the program has printed ""`,
		`seq -f 'fenced: h%g' 1001`:             "h1000]} the program has fenced more than 1000 hosts",
		`read -r line && echo "message: $line"`: `"lost_hosts":[],"volumes":[],"attachments":[]}`,
	} {
		got := fmt.Sprint(fence(t, text).Run(t.Context(), fsm.StepTask{Name: "power", Kind: fsm.StepFence}))
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestOnlyTheConfigurationNamesPrograms(t *testing.T) {
	t.Parallel()
	for _, task := range []fsm.StepTask{{Name: "/bin/true", Kind: fsm.StepFence}, {Name: "power", Kind: fsm.StepBefore}} {
		if _, err := fence(t, "").Run(t.Context(), task); !strings.Contains(fmt.Sprint(err), "n1 no longer has this step") {
			t.Errorf("%v: got %v", task, err)
		}
	}
}

func TestAMissingProgramIsNamed(t *testing.T) {
	t.Parallel()
	s := fence(t, "")
	s.List = append(s.List, config.Step{Name: "dns", When: "after", Exec: s.List[0].Exec + ".gone"})
	want := []fsm.StepOffer{{Name: "power", Kind: fsm.StepFence}, {Name: "dns", Kind: fsm.StepAfter, Missing: true}}
	if got, err := s.Offer(), program.Check(s.List); !slices.Equal(got, want) || !strings.HasPrefix(fmt.Sprint(err), "steps[1].exec: ") {
		t.Errorf("got %v and %v", got, err)
	}
}
