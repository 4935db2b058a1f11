//go:build terminal

package terminal_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
)

// The operator knows no runbook, and only ever does what the first step of the status says. The
// first loss ends with a promise, so the second one happens under it. Only then does the operator
// choose the guided failback over the single commands.
func TestTheFirstStepLeadsFromALostSiteToProtectedAtHome(t *testing.T) {
	d := found(t)
	d.lockstep("volume type create mirrored --replicated")
	d.lockstep("volume type create local")
	db := d.fileOf("volume create --size 1 --type mirrored --name db --wait")
	d.lockstep("volume create --size 1 --type local --name scratch --wait")
	d.await("db has a replica", func() error { _, err := d.output("drill " + d.Name + " --yes --wait"); return err })
	const loss = "failover, the site returns, "
	for round, want := range []string{
		loss + "lost-writes list, lost-writes rescue, reprotect, failback, rpo set",
		loss + "failback, interrupted, lost-writes rescue, failback",
	} {
		o := operator{deployment: d, back: d.away("default"), write: fmt.Sprint("the last write ", round), prefersGuide: round > 0}
		f, err := os.OpenFile(filepath.Join(d.Sites["default"]+".away", db), os.O_WRONLY, 0)
		if err == nil {
			_, err = f.WriteString(o.write)
		}
		if err := errors.Join(err, f.Close()); err != nil {
			t.Fatal(err)
		}
		d.await("the status notices", func() error { return expect(d.lockstep("status"), "The primary site is down. Fail over to site-b.") })
		for more := true; more && len(o.did) < 20; {
			more = o.follow()
		}
		if got := strings.Join(o.did, ", "); got != want {
			t.Fatalf("round %d:\n got %s\nwant %s", round, got, want)
		}
		cl := d.whole().cluster
		if site := cl.Promise.Sites[0]; cl.ActiveBackendID != "default" || cl.Disabled || cl.OutOfReach > 0 || site.Passed != cl.Drill.ID || len(site.Breaches) > 0 {
			t.Fatalf("round %d: the status advises nothing for %+v, with %+v", round, cl, site)
		}
	}
	d.provesItsDrills()
}

func TestAForcedFailoverFromAHealthySiteOffersASwitchover(t *testing.T) {
	d := found(t)
	d.await("a switchover is possible", func() error {
		_, err := d.output("switchover " + d.Name + " site-b --dry-run")
		return err
	})
	d.await("site-b replicates", func() error { return expect(d.lockstep("cluster show "+d.Name), "following") })
	for command, offer := range map[string]string{"site-b": d.Name + " site-b", "--site default --to site-b": "--site default --to site-b"} {
		d.screen.enter("lockstep failover " + command)
		d.await("the command asks", func() error {
			text := d.screen.text()
			return errors.Join(expect(text, "The primary site is healthy"), expect(text, "lockstep switchover "+offer), expect(text, "to continue:"))
		})
		d.screen.tmux("send-keys", "C-c")
		d.await("the command ends", func() error { return expect(d.screen.text(), "nothing was done") })
	}
	d.screen.enter("lockstep failover typo@files")
	d.await("an unknown name needs no confirmation", func() error { return expect(d.screen.text(), "could not be found") })
}

// provesItsDrills exports all drills, and compares them with the audit files of a node.
func (d *deployment) provesItsDrills() {
	page := d.lockstep("history drills export --since 2020-01-01")
	file := filepath.Join(d.TempDir(), "drills.md")
	d.Log(page)
	if strings.Contains(page, "| default | failed") {
		d.Error("the promise has drilled the site that was lost")
	}
	verify := func(page string) error {
		err := os.WriteFile(file, []byte(page), 0o600)
		if err == nil {
			_, err = d.output("security audit verify " + filepath.Join(d.Nodes[0].Dir, "data", "audit") + " --export " + file)
		}
		return err
	}
	d.await("the export is proved", func() error { return verify(page) })
	if err := expect(fmt.Sprint(verify(strings.Replace(page, `"tested":1`, `"tested":9`, 1))), "was changed"); err != nil {
		d.Error(err)
	}
}

// operator follows the status through one loss of the primary site.
type operator struct {
	*deployment

	back  func() // nil once the site is back
	write string // only the lost site has it
	did   []string

	prefersGuide bool
}

var advisedCommand = regexp.MustCompile(`(?m)^next: .*?(lockstep ([a-z -]+) [^,\n]+)`)

// follow does the first step that asks for more than patience. It reports false if none is left.
func (o *operator) follow() bool {
	var steps []string
	o.await("the status has something to do, or nothing", func() error {
		status := o.lockstep("status")
		steps = nil
		for paragraph := range strings.SplitSeq(status, "\n\n") {
			if strings.Contains("\n"+paragraph, "\nnext: ") {
				steps = append(steps, paragraph)
			}
		}
		if strings.Contains(status, "\nfailover of ") || (len(steps) > 0 && o.waits(steps[0])) {
			return errors.New(status)
		}
		return nil
	})
	if len(steps) == 0 {
		return false
	}
	o.Logf("the status advises:\n%s", strings.Join(steps, "\n\n"))
	if strings.Contains(steps[0], "next: make the primary site reachable again") {
		if len(steps) > 1 {
			o.Errorf("%d steps for one lost site", len(steps))
		}
		o.back()
		// A member reports what is set aside a moment after its measurement. No person is that quick.
		o.await("the status notices", func() error { return expect(o.lockstep("status"), "has quarantined") })
		o.back, o.did = nil, append(o.did, "the site returns")
		return true
	}
	commands := advisedCommand.FindAllStringSubmatch(steps[0], -1)
	if commands == nil {
		o.Fatal("the first step has no command")
	}
	if last := len(commands) - 1; last > 0 && strings.HasSuffix(commands[last][1], "--guided") {
		if o.prefersGuide {
			o.interruptsToRescue(commands[last][1])
			commands = commands[last:]
		} else {
			commands = commands[:last]
		}
	}
	for _, found := range commands {
		o.types(found[1], found[2])
	}
	return true
}

// waits reports whether a step asks only to wait or to watch, or for what the operator has just done.
func (o *operator) waits(step string) bool {
	return regexp.MustCompile(`next: (wait |lockstep history drills watch |see whether )`).MatchString(step) || (o.back == nil && strings.Contains(step, "reachable again"))
}

// types runs a command at the terminal, and confirms it. Of lost writes, it rescues db as the list advises.
func (o *operator) types(command, name string) {
	o.did = append(o.did, name)
	end := fmt.Sprintf("%s, command %d: code ", o.write, len(o.did))
	answered := ""
	o.screen.enter(command + "; echo " + end + "$?")
	o.await(command+" ends", func() error {
		text := o.screen.text()
		for question, answer := range map[string]string{"continue:": o.Name, "[y/N]:": "y"} {
			if text != answered && strings.HasSuffix(text, question) {
				o.screen.answer(answer)
				answered = text
			}
		}
		return expect(text, end+"0")
	})
	o.Logf("the screen shows:\n%s", o.screen.text())
	if name == "lost-writes list" {
		o.rescues()
	}
}

// interruptsToRescue leaves a guided failback at its question about unreplicated writes.
func (o *operator) interruptsToRescue(command string) {
	o.screen.enter(command)
	o.await("the guide asks", func() error { return expect(o.screen.text(), "Type "+o.Name+" to continue:") })
	o.screen.tmux("send-keys", "C-c")
	o.await("the guide ends", func() error { return expect(o.screen.text(), "to continue with step 2, resolve that and repeat") })
	o.Logf("the screen shows:\n%s", o.screen.text())
	o.did = append(o.did, "failback", "interrupted")
	o.rescues()
}

// rescues saves db as the screen advises, and checks that the new volume has the lost write.
func (o *operator) rescues() {
	rescue := strings.NewReplacer("lockstep ", "", "NAME", "db").Replace(o.screen.advised("next:"))
	f, err := os.Open(filepath.Join(o.Sites["site-b"], o.fileOf(rescue)))
	start, errRead := io.ReadAll(io.LimitReader(f, int64(len(o.write))))
	if err := errors.Join(err, errRead, f.Close(), expect(string(start), o.write)); err != nil {
		o.Fatal(err)
	}
	o.did = append(o.did, "lost-writes rescue")
}

func expect(text, want string) error {
	if !strings.Contains(text, want) {
		return fmt.Errorf("want %q in:\n%s", want, text)
	}
	return nil
}

// output runs a command without a terminal, which would break its lines.
func (d *deployment) output(line string) (string, error) {
	var stderr strings.Builder
	cmd := exec.CommandContext(d.Context(), *binary, strings.Fields(line)...)
	cmd.Env, cmd.Stderr = append(os.Environ(), "LOCKSTEP_ADDR="+strings.Join(d.Addrs(""), ",")), &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("lockstep %s: %w\n%s%s", line, err, out, &stderr)
	}
	return string(out), nil
}

func (d *deployment) lockstep(line string) string {
	d.Helper()
	out, err := d.output(line)
	if err != nil {
		d.Fatal(err)
	}
	return out
}

// fileOf runs a command that makes a volume, and returns the path of its file within a site.
func (d *deployment) fileOf(line string) string {
	d.Helper()
	var v client.Volume
	if err := json.Unmarshal([]byte(d.lockstep(line+" -o json")), &v); err != nil {
		d.Fatal(err)
	}
	return "volumes/volume-" + v.ID
}
