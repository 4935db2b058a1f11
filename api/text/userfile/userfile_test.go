package userfile_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/text/userfile"
)

func TestReadEndsAtTheLimit(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "f")
	if err := os.WriteFile(path, []byte("1234"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := userfile.Read(path, 4); err != nil || string(got) != "1234" {
		t.Errorf("a file at the limit: got %q, %v", got, err)
	}
	for _, path := range []string{path, "/dev/zero"} {
		if _, err := userfile.Read(path, 3); err == nil || !strings.Contains(err.Error(), path+": larger than 3 bytes") {
			t.Errorf("%s: got %v", path, err)
		}
	}
}

func TestTextIsTheSameHoweverItWasSaved(t *testing.T) {
	t.Parallel()
	for name, content := range map[string]string{
		"UTF-8":                 "ab\né\n",
		"mark":                  "\uFEFFab\né\n",
		"joined with marks":     "\uFEFFab\n\uFEFFé\n",
		"CRLF":                  "ab\r\né\r\n",
		"CR":                    "ab\ré\r",
		"UTF-16LE":              "\xff\xfea\x00b\x00\r\x00\n\x00\xe9\x00\n\x00",
		"UTF-16BE":              "\xfe\xff\x00a\x00b\x00\n\x00\xe9\x00\n",
		"UTF-16 with two marks": "\xff\xfe\xff\xfea\x00b\x00\n\x00\xe9\x00\n\x00",
	} {
		if got, err := userfile.Text([]byte(content)); err != nil || string(got) != "ab\né\n" {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
	}
}

func TestWhatIsNoTextIsNamed(t *testing.T) {
	t.Parallel()
	for content, want := range map[string]string{
		"\xff\xfe\x00\x00a\x00\x00\x00": "UTF-32",
		"\x00\x00\xfe\xff\x00\x00\x00a": "UTF-32",
		"a\x00b\x00":                    "without a byte order mark",
		"\xff\xfea\x00b":                "damaged",
		"\xff\xfe\x00\xd8":              "damaged",
		"abc\n\x00":                     "binary",
	} {
		if _, err := userfile.Text([]byte(content)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", content, err, want)
		}
	}
}

func TestDecodingReplacesNoByte(t *testing.T) {
	t.Parallel()
	for _, want := range []string{"", "a", "caf\xe9", "a\uFFFDb"} {
		for _, content := range []string{want, "\uFEFF" + want} {
			if got, err := userfile.UTF8([]byte(content)); err != nil || string(got) != want {
				t.Errorf("%q: got %q, %v", content, got, err)
			}
		}
	}
}

func FuzzText(f *testing.F) {
	f.Add([]byte("\xff\xfea\x00\r\x00"))
	f.Add([]byte("\uFEFFa\r\n\xe9"))
	f.Fuzz(func(t *testing.T, content []byte) {
		text, err := userfile.Text(content)
		if err == nil && (bytes.ContainsAny(text, "\r\x00") || bytes.HasPrefix(text, []byte("\uFEFF"))) {
			t.Errorf("got %q", text)
		}
	})
}

func TestAStreamIsReadUpToTheLimit(t *testing.T) {
	t.Parallel()
	if got, err := userfile.ReadStream("input", strings.NewReader("1234"), 4); err != nil || string(got) != "1234" {
		t.Errorf("got %q, %v", got, err)
	}
	long := strings.NewReader("123456789")
	if _, err := userfile.ReadStream("input", long, 4); err == nil || !strings.Contains(err.Error(), "input: larger than 4 bytes") || long.Len() != 4 {
		t.Errorf("got %v with %d bytes left", err, long.Len())
	}
}
