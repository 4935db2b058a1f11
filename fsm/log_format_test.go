package fsm_test

import (
	"errors"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// fieldList lists every command and every field that the log can hold, each with the
// format that added it.
const fieldList = "testdata/fields.txt"

// fieldsOf returns a line for each field of t, and for those of its fields.
func fieldsOf(t reflect.Type, path, since string) (lines []string) {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct {
		return nil
	}
	for field := range t.Fields() {
		at, added := path+"."+field.Name, max(since, field.Tag.Get("since"))
		key, _, _ := strings.Cut(field.Tag.Get("cbor"), ",")
		lines = append(lines, fmt.Sprintf("%s %s %s %s", added, at, key, field.Type.Kind()))
		if field.Name != "Cause" { // has the fields of the refusal around it
			lines = append(lines, fieldsOf(field.Type, at, added)...)
		}
	}
	return lines
}

// A release reads the log of every later one until an operator finalizes a newer format.
// So a new command or field must say which format adds it, and an old one never changes.
func TestEveryFieldSaysWhichFormatAddsIt(t *testing.T) {
	t.Parallel()
	var now []string
	for _, cmd := range commands() {
		entry, err := fsm.Encode(fsm.Meta{}, cmd)
		if err != nil {
			t.Fatal(err)
		}
		name, since := reflect.TypeOf(cmd).Name(), fmt.Sprint(entry[0])
		now = append(now, fmt.Sprintf("%s %s %d command", since, name, entry[1]))
		now = append(now, fieldsOf(reflect.TypeOf(cmd), name, since)...)
	}
	content, err := os.ReadFile(fieldList)
	if err != nil {
		t.Fatal(err)
	}
	before := strings.Split(strings.TrimSpace(string(content)), "\n")
	compare := func(lines, others []string, change string) {
		for _, line := range lines {
			var format int
			switch _, err := fmt.Sscan(line, &format); {
			case slices.Contains(others, line):
			case err != nil || format <= closedFormat:
				t.Errorf("%q is %s, but %s", line, change, openNext)
			case !*update:
				t.Errorf("%q is %s: run this test with -update", line, change)
			}
		}
	}
	compare(now, before, "new")
	compare(before, now, "gone")
	if *update && !t.Failed() {
		if err := os.WriteFile(fieldList, []byte(strings.Join(now, "\n")+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func TestNewerFormatsWaitForTheirFinalization(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	l.do(fsm.RegisterNode{Node: fsm.Node{ID: "node1"}})
	leader, wish := fsm.Proposer{Node: "node1", Leads: true}, fsm.SetVote{Node: "node1", Vote: fsm.VoteNever, Reason: "disk swap"}
	err := l.s.MayPropose(leader, wish)
	if says := explain.Error(err); !errors.Is(err, fsm.ErrNotFinalized) || facts(t, err).Field != "reason" || !strings.Contains(says, "reason needs log format 2") || !strings.Contains(says, "lockstep upgrade finalize") {
		t.Errorf("a field of format 2 in a log of format 1: %v, %q", err, says)
	}
	if err := l.s.MayPropose(leader, fsm.SetVote{Node: "node1", Vote: fsm.VoteNever}); err != nil {
		t.Errorf("the same command without the field: %v", err)
	}
	if err := l.s.MayPropose(fsm.Proposer{Node: "node2"}, fsm.FinalizeFormat{Format: 2}); !errors.Is(err, fsm.ErrInvalid) {
		t.Errorf("a follower finalizes a format: %v", err)
	}
	if err := l.s.MayPropose(leader, fsm.FinalizeFormat{Format: 2}); err != nil {
		t.Error(err)
	}
	l.do(fsm.FinalizeFormat{Format: 2})
	equal(t, "format", l.s.Format(), 2)
	equal(t, "format after a snapshot", restored(t, l.s).Format(), 2)
	if err := l.s.MayPropose(leader, wish); err != nil {
		t.Error(err)
	}
	l.do(wish)
	for _, format := range []uint8{1, 2} {
		l.refused(fsm.FinalizeFormat{Format: format}, fsm.ErrStale)
	}
}

// An earlier release ignores fields that it does not know. If an entry of its format has
// them all the same, this one must ignore them, too, or the replicas would differ.
func TestFieldsThatAnEntrysFormatLacksAreIgnored(t *testing.T) {
	t.Parallel()
	entry, err := fsm.Encode(fsm.Meta{}, fsm.SetVote{Node: "n", Vote: fsm.VoteNever, Reason: "x"})
	if err != nil || entry[0] != 2 {
		t.Fatalf("got %x, %v, want an entry of format 2", entry, err)
	}
	entry[0] = 1
	if _, cmd, err := fsm.Decode(entry); err != nil || cmd != (fsm.SetVote{Node: "n", Vote: fsm.VoteNever}) {
		t.Errorf("got %+v, %v", cmd, err)
	}
	entry, err = fsm.Encode(fsm.Meta{}, fsm.FinalizeFormat{Format: 2})
	if err != nil {
		t.Fatal(err)
	}
	entry[len(entry)-1] = 3
	if _, cmd, err := fsm.Decode(entry); !errors.Is(err, fsm.ErrInvalid) {
		t.Errorf("an entry of format 2 finalizes format 3: %+v, %v", cmd, err)
	}
}
