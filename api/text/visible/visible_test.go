package visible_test

import (
	"bytes"
	"encoding/json"
	"testing"

	"github.com/lockstep-storage/lockstep/api/text/visible"
)

func TestOnlyWhatSteersAScreenIsEscaped(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		`Zürich "東京" C:\new`:    `Zürich "東京" C:\new`,
		"a\u200db\ufffd\n":      "a\u200db\ufffd" + `\n`,
		"\x1b[2J\r\t\x00\x7f":   `\x1b[2J\r\t\x00\x7f`,
		"\u009b2J\u0085\u2028":  `\u009b2J\u0085\u2028`,
		"\u202egnp\u2066\u200f": `\u202egnp\u2066\u200f`,
		"\x9b\xff":              `\x9b\xff`,
	} {
		if got := visible.Text(text); got != want || visible.Text(got) != want {
			t.Errorf("%q: got %q and then %q, want %q", text, got, visible.Text(got), want)
		}
	}
}

func TestTheLinesOfAnErrorAreJoined(t *testing.T) {
	t.Parallel()
	if got, want := visible.Line("no copy\r\nno \x1bspace\n"), `no copy; no \x1bspace`; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestJSONKeepsItsValuesAndCanBeUndone(t *testing.T) {
	t.Parallel()
	const text = "\x1b\x7f\u009b\u2028<é\\u202e\\\u202e"
	encoded, err := json.Marshal(text)
	if err != nil {
		t.Fatal(err)
	}
	shown, got := visible.JSON(encoded), ""
	if err := json.Unmarshal(shown, &got); err != nil || got != text || visible.Text(string(shown)) != string(shown) {
		t.Errorf("%q reads as %q: %v", shown, got, err)
	}
	if got := visible.OriginalJSON(shown); !bytes.Equal(got, encoded) {
		t.Errorf("got %q, want %q", got, encoded)
	}
}
