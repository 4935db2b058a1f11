package cinderconf_test

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/cinderconf"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
)

// head begins a file whose further lines are options of the backend a.
const head = "[DEFAULT]\nenabled_backends = a\n[a]\n"

func files(texts ...string) (all []cinderconf.File) {
	for _, text := range texts {
		all = append(all, cinderconf.File{Path: "cinder.conf", Content: []byte(text)})
	}
	return all
}

func convert(t *testing.T, texts ...string) cinderconf.Result {
	t.Helper()
	got, err := cinderconf.Convert(files(texts...), "/d", "/s", nil)
	if err != nil {
		t.Fatal(err)
	}
	return got
}

// printed returns the output, after it has checked that a node reads the same options from it.
func printed(t *testing.T, r cinderconf.Result) string {
	t.Helper()
	out, err := r.YAML()
	if err != nil {
		t.Fatal(err)
	}
	cfg, err := config.Parse("lockstep.yaml", append([]byte("node: n\ndeployment: d\ndata_dir: /d\nbootstrap_expect: 1\n"), out...))
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for i, b := range cfg.Backends {
		got, err := b.Options.JSON(nil)
		want, errWant := json.Marshal(r.Backends[i].Options)
		if err != nil || errWant != nil || string(got) != string(want) || b.Name != r.Backends[i].Name {
			t.Errorf("a node reads %s, %v; want %s, %v\n%s", got, err, want, errWant, out)
		}
	}
	return string(out)
}

func TestAPasswordIsReadAsCinderReadsIt(t *testing.T) {
	t.Parallel()
	for lines, want := range map[string]string{
		"password = old\npassword = new":                "new",
		"password = old\n[A]\npassword: new":            "new",
		"password = end\\\nlogin = x":                   `end\`,
		`password = "begin`:                             `"begin`,
		`password = """a"""`:                            `""a""`,
		"password = `a`":                                "`a`",
		`password = ' a\"b '`:                           ` a\"b `,
		"password = a # b ; c":                          "a # b ; c",
		"password = a\n\tb\n\n[b]":                      "a\nb",
		`password = a$$b\$c$1$`:                         "a$b$c$1$",
		"password = $pwd\npwd = a$$b":                   "a$b",
		"password = ${b.x}$y\n[b]\nx=1\n[DEFAULT]\ny=2": "12",
		"password = pa$word":                            "pa$word",
		"[backend_defaults]\npassword = all":            "all",
		"[a.b]\npassword = other":                       "",
	} {
		if got := convert(t, head+lines).Files["/s/a-password"]; got != want {
			t.Errorf("%q: got %q, want %q", lines, got, want)
		}
	}
}

func TestAnyTextSurvivesTheOutput(t *testing.T) {
	t.Parallel()
	texts := []string{
		"", "007", "1e3", "0x1f", "true", "No", "null", "~", ".inf", "2001-01-01", "12:30", "a: b", "a:", "a #b", "- a", "? a", "*a", "&a", "!a", "|", ">", "%a", "@a", "[a,b]", "{a}",
		" a ", "a\tb", `a\nb`, `a\`, `"`, "'", "---", "<<", "ü\u00a0\u2028\x1f\x7f🔑.", "http://a:1/b", "192.0.2.1",
	}
	lines := []string{"007 = a", "true = b", "list =\n a,\n b", "replication_device = backend_id:007,1:2"}
	for i, text := range texts {
		lines = append(lines, fmt.Sprintf(`o%d = "%s"`, i, text))
	}
	got := convert(t, head+strings.Join(lines, "\n"))
	printed(t, got)
	for i, want := range texts {
		if text := got.Backends[0].Options[fmt.Sprint("o", i)]; text != want {
			t.Errorf("got %q, want %q", text, want)
		}
	}
}

func inUTF16(text string, order binary.AppendByteOrder) string {
	var content []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
		content = order.AppendUint16(content, unit)
	}
	return string(content)
}

func TestAFileSavedOtherwiseGivesTheSameResult(t *testing.T) {
	t.Parallel()
	const text = conf + "remark = grün\n"
	want := convert(t, text)
	for name, saved := range map[string]string{
		"CRLF":            strings.ReplaceAll(text, "\n", "\r\n"),
		"CR":              strings.ReplaceAll(text, "\n", "\r"),
		"no last end":     strings.TrimSuffix(text, "\n"),
		"byte order mark": "\ufeff" + text,
		"UTF-16LE":        inUTF16(strings.ReplaceAll(text, "\n", "\r\n"), binary.LittleEndian),
		"UTF-16BE":        inUTF16(text, binary.BigEndian),
		"Latin-1 comment": strings.ReplaceAll(text, "unused", "gr\xfcn"),
		"no spaces":       strings.ReplaceAll(text, " = ", "="),
		"more spaces":     strings.NewReplacer(" = ", "\t= \u00a0", "\n", " \t\n", ",", " , ", "_id:", "_id : ").Replace(text),
		"capitals":        strings.NewReplacer("[ceph]", "[Ceph]", "[backend_defaults]", "[BACKEND_DEFAULTS]", "[keystone_", "[Keystone_").Replace(text),
	} {
		if got := convert(t, saved); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, want %+v", name, got, want)
		}
	}
}

// folder returns a new directory with the given files.
func folder(t *testing.T, contents map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range contents {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestFilesAreReadInCindersOrder(t *testing.T) {
	t.Parallel()
	dir := folder(t, map[string]string{
		"cinder.conf": "1", "cinder.conf.d/10.conf": "2", "cinder.conf.d/9.conf": "3", "cinder.conf.d/.a.conf": "x", "cinder.conf.d/a.conf.old": "x",
		"cinder-volume.conf": "4", "other/a.conf": "5",
	})
	for _, c := range []struct{ names, want, note string }{
		{"cinder.conf", "123", "cinder-volume.conf is not read"},
		{"cinder.conf cinder-volume.conf", "1423", "cinder.conf.d are read too"},
		{".", "41", "cinder.conf.d is not read: add it to the arguments"},
		{". cinder.conf.d", "4123", ""},
		{"other cinder.conf", "51", "cinder.conf.d is not read"},
	} {
		var paths []string
		for name := range strings.FieldsSeq(c.names) {
			paths = append(paths, filepath.Join(dir, name))
		}
		read, notes, err := cinderconf.Read(paths)
		var got []byte
		for _, file := range read {
			got = append(got, file.Content...)
		}
		if err != nil || string(got) != c.want || !strings.Contains(strings.Join(notes, "\n"), c.note) {
			t.Errorf("%s: got %s, %q, %v; want %s, %s", c.names, got, notes, err, c.want, c.note)
		}
	}
}

func TestTheSizeOfAllFilesIsLimited(t *testing.T) {
	t.Parallel()
	dir := folder(t, map[string]string{"full": strings.Repeat("#", cinderconf.MaxSize), "more": "#"})
	full := filepath.Join(dir, "full")
	if _, _, err := cinderconf.Read([]string{full}); err != nil {
		t.Error(err)
	}
	for _, paths := range [][]string{{"/dev/zero"}, {full, filepath.Join(dir, "more")}} {
		if _, _, err := cinderconf.Read(paths); err == nil || !strings.Contains(err.Error(), "4 MiB") {
			t.Errorf("%s: got %v", paths, err)
		}
	}
}

// Whatever converts gives an output that a node reads back, and files only in their directory.
func FuzzConvert(f *testing.F) {
	f.Add([]byte(conf))
	f.Add([]byte(inUTF16(conf, binary.BigEndian)))
	f.Add([]byte(head + "x = '\n y\nz = ${a.x}$$\\$ $state_path\rreplication_device = backend_id:b,c,d:e,pwd:$x\n[b]\ntoken = t"))
	f.Fuzz(func(t *testing.T, content []byte) {
		got, err := cinderconf.Convert(files(string(content)), "/d", "/s", nil)
		if err != nil {
			return
		}
		for path, text := range got.Files {
			if filepath.Dir(path) != "/s" || strings.Trim(text, "\r\n") == "" {
				t.Errorf("the file %q has %q", path, text)
			}
		}
		if _, err := got.YAML(); err == nil || !strings.Contains(err.Error(), "larger than") {
			printed(t, got)
		}
	})
}
