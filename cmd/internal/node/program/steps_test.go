package program_test

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/program"
	"github.com/lockstep-storage/lockstep/fsm"
)

func install(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "fence")
	// While a file is open for writing, a fork in another test keeps it from being run.
	write := exec.CommandContext(t.Context(), "install", "/dev/stdin", path)
	write.Stdin = strings.NewReader(content)
	if err := write.Run(); err != nil {
		t.Fatal(err)
	}
	return path
}

func fence(t *testing.T, text string) program.Steps {
	t.Helper()
	path := install(t, "#!/bin/sh\n"+text+"\n")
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

func TestG18_NearlyFencedIsUnderstoodOrReported(t *testing.T) {
	t.Parallel()
	for want, outputs := range map[string][]string{
		"{ [c1]} <nil>":                 {"Fenced: c1", ` \tFENCED : c1 `, "\ufefffenced:\u00a0c1", `\033[1;32mfenced:\033(B\033[m c1\033[0m`, `fenced: "c1"`},
		"{ [c1 c12]} <nil>":             {"fenced: c1 c12", "fenced: c1, c12", "Fenced: c1;c12"},
		"{ []} <nil>":                   {"not fenced: b", `\033[31mNOT\033[0m Fenced: b`, `not \rfenced: b`, "unfenced: b", "Message: hunter2"},
		"{ []} the program has printed": {"fenced: c1, failed", "fenced: c1 1", "fenced: [c1]", "fenced: c1" + strings.Repeat(" ", 5000) + "failed"},
		"{ []} line 1 of": {
			"fenced hunter2", "fenced=c1", "hunter2 fenced: c1", `{"fenced": "c1"}`, "Fenced: c1 hunter2", "fence: c1", "c1 fenced",
			"never fenced: b", `fenced: c1\rhunter2`, "Fenced: a, not fenced: b", `f\0e\0n\0c\0e\0d\0:\0c\0`,
		},
		"{line 2 of":                      {`fenced: c1\nfenced hunter2`},
		"for each host; done [c1]} <nil>": {`fenced: c1\nfenced c2\nmessage: done`},
	} {
		for _, output := range outputs {
			got := fmt.Sprint(fence(t, "printf '"+output+"'").Run(t.Context(), fsm.StepTask{Name: "power", Kind: fsm.StepFence}))
			if !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
				t.Errorf("%.50q: got %s, want %s", output, got, want)
			}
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
	if got, err := s.Offers(hclog.NewNullLogger())(), program.Check(s.List); !slices.Equal(got, want) || !strings.HasPrefix(fmt.Sprint(err), "hooks[1].exec: hook dns ") {
		t.Errorf("got %v and %v", got, err)
	}
}
