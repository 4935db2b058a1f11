package term

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"
)

func TestAskName(t *testing.T) {
	t.Parallel()
	for answer, want := range map[string]int{"dev@files\n": ExitDone, " dev@files": ExitDone, "yes\n": ExitUsage, "": ExitUsage} {
		var out bytes.Buffer
		err := askName(strings.NewReader(answer), NewScreen(&out), "dev@files", []string{"This is for good."})
		if got := ExitDone; err != nil {
			got = ExitCode(err)
			if got != want {
				t.Errorf("%q: got %v", answer, err)
			}
		} else if got != want {
			t.Errorf("%q counted as a confirmation", answer)
		}
		if !strings.Contains(out.String(), "Type dev@files to continue") {
			t.Errorf("the prompt is %q", out.String())
		}
	}
}

func TestOnlyAUserWhoAnswersYesIsToldToTypeTheName(t *testing.T) {
	t.Parallel()
	for answer, want := range map[string]bool{"y": true, "Yes": true, "n": false, "": false} {
		err := askName(strings.NewReader(answer), NewScreen(io.Discard), "dev@files", nil)
		if !errors.Is(err, errUnconfirmed) || strings.Contains(err.Error(), "type dev@files") != want {
			t.Errorf("%q: got %v", answer, err)
		}
	}
}

func TestAnInterruptAnswersNo(t *testing.T) {
	t.Parallel()
	in, keyboard := io.Pipe()
	defer keyboard.Close()
	interrupted := make(chan struct{})
	close(interrupted)
	if err := askName(untilInterrupted{in, interrupted}, NewScreen(io.Discard), "dev@files", nil); !errors.Is(err, errUnconfirmed) {
		t.Errorf("got %v", err)
	}
}
