package program

import (
	"testing"
	"testing/fstest"
)

func TestFormatsThatLinuxWasTaughtCount(t *testing.T) {
	t.Parallel()
	formats := fstest.MapFS{
		"status": {Data: []byte("enabled\n")},
		"magic":  {Data: []byte("enabled\ninterpreter /x\nflags: \noffset 1\nmagic 4142\nmask ffdf\n")},
		"name":   {Data: []byte("enabled\ninterpreter /x\nflags: \nextension .jar\n")},
		"off":    {Data: []byte("disabled\ninterpreter /x\nflags: \nextension .exe\n")},
	}
	for text, want := range map[string]bool{"-AB": true, "-Ab": true, "-aB": false, "-A": false, "a.jar": true, "a.exe": false} {
		if got := registered(formats, text, []byte(text)); got != want {
			t.Errorf("%q as name and content: got %t", text, got)
		}
	}
}
