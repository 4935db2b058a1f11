//go:build disaster

package disaster_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

// readmeCommands returns the first block of commands below a heading of the README. It moves
// the nodes to other addresses, since a reader's own may be running.
func readmeCommands(t *testing.T, heading string) []string {
	t.Helper()
	page, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n## "+heading+"\n")
	block := regexp.MustCompile(`(\n    .+)+`).FindString(section)
	if block == "" {
		t.Fatalf("the README has no commands below %q", heading)
	}
	return strings.Split(strings.ReplaceAll(block, "127.0.0.", "127.0.78."), "\n    ")[1:]
}

func TestTheReadmeLeadsToAFailoverAndBack(t *testing.T) {
	t.Parallel()
	pace := devcluster.Pace{Every: 200 * time.Millisecond, For: devcluster.Patience}
	d := &deployment{Deployment: &devcluster.Deployment{TB: t, Dir: devcluster.TestDir(t), Pace: pace}}
	shell := fmt.Sprintf("umask 022; cd %q; PATH=%q:$PATH\n", d.Dir, filepath.Dir(*binary))
	awaitMembers := func(epoch int) {
		d.Await("three members are current", func() error {
			_, out := d.enter(step{command: shell + "lockstep cluster show " + cluster + " -o json"})
			if strings.Count(out, `"state": "current"`) != 3 || !strings.Contains(out, fmt.Sprintf(`"epoch": %d`, epoch)) {
				return fmt.Errorf("want epoch %d:\n%s", epoch, out)
			}
			return nil
		})
	}
	for _, command := range append(readmeCommands(t, "Run three nodes"), readmeCommands(t, "Fail over and back")...) {
		switch {
		case strings.Contains(command, "lockstep agent"):
			script := shell + command + "\ntrap 'kill $(jobs -p); wait' TERM; wait"
			agents, err := devcluster.StartProcess(t.Context(), []string{"bash", "-c", script}, d.Path("shell.log"))
			d.Must(err)
			t.Cleanup(func() { d.Must(agents.End()) })
		case strings.HasPrefix(command, ". "):
			d.follow(step{command: shell + "stat -c %a" + command[1:], prints: []string{"600"}}) // it holds a token
			shell += command + "\n"
			awaitMembers(1)
		case strings.HasSuffix(command, "to confirm"):
			d.follow(step{command: shell + command, prints: []string{"...Type " + cluster + " to continue: " + cluster}})
		default:
			d.follow(step{command: shell + command})
		}
	}
	awaitMembers(3)
}
