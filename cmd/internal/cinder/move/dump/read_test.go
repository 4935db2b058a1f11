package dump_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/dump"
)

type values = map[string]any

// file returns a dump with rows of one table.
func file(t testing.TB, h dump.Header, table string, rows ...values) string {
	t.Helper()
	var out strings.Builder
	w := dump.NewWriter(&out, h)
	for _, row := range rows {
		w.Add(table, row)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func read(text string) (h dump.Header, rows []dump.Row, err error) {
	h, err = dump.Read(strings.NewReader(text), func(_ string, row dump.Row) error {
		rows = append(rows, row)
		return nil
	})
	return h, rows, err
}

// edit replaces a text, and mends the hash.
func edit(text, old, replacement string) string {
	text = strings.ReplaceAll(text, old, replacement)
	sum := sha256.Sum256([]byte(text[:strings.LastIndex(text, `{"rows"`)]))
	return fmt.Sprintf("%s\"sha256\":\"%x\"}\n", text[:strings.LastIndex(text, `"sha256"`)], sum)
}

func TestValuesSurviveAnyWayOfCopying(t *testing.T) {
	const name = "\"a\",[b]\\\r\n\x00 日本 😀"
	at := time.Date(2026, 1, 2, 3, 4, 5, 6000, time.UTC)
	whole := file(t, dump.Header{}, "volumes", values{"display_name": name, "host": "", "size": 7, "bootable": 1, "created_at": at})
	for way, text := range map[string]string{
		"as it is":            whole,
		"as Python writes it": edit(whole, "😀", `\ud83d\ude00`),
		"through Windows":     "\ufeff" + strings.ReplaceAll(whole, "\n", "\r\n") + "\r\n",
		"no end of line":      strings.TrimSpace(whole),
	} {
		h, rows, err := read(text)
		if err != nil || len(rows) != 1 || h.Rows["volumes"] != 1 {
			t.Fatalf("%s: %d rows, %v", way, len(rows), err)
		}
		r := rows[0]
		got := []any{r.Text("display_name"), r.Int("size"), r.Bool("bootable"), r.Time("created_at"), r.Null("host"), r.Null("status"), r.Time("updated_at")}
		if want := []any{name, int64(7), true, at, false, true, time.Time{}}; !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", way, got, want)
		}
	}
}

func TestABadFileIsRefusedWithItsCause(t *testing.T) {
	whole := file(t, dump.Header{}, "volumes", values{"id": "v1", "size": 12345})
	for _, c := range []struct{ name, text, want string }{
		{"empty", "", "not a dump"},
		{"SQL", "-- MariaDB dump\n", "not a dump"},
		{"cut in the header", whole[:50], "damaged"},
		{"cut in a line", whole[:len(whole)/2], "cut short"},
		{"cut after a line", whole[:strings.Index(whole, `{"rows"`)], "cut short"},
		{"cut in the hash", whole[:len(whole)-9], "cut short"},
		{"changed value", strings.Replace(whole, "12345", "12346", 1), "damaged"},
		{"changed syntax", strings.Replace(whole, "12345", "12[45", 1), "damaged"},
		{"changed header", strings.Replace(whole, "mariadb", "sqlite", 1), "damaged"},
		{"changed count", strings.Replace(whole, `"volumes":1`, `"volumes":2`, 1), "damaged"},
		{"two in one", whole + whole, "damaged"},
		{"newer", `{"format":"lockstep-cinder-dump","version":3,"schema":{}}`, "version 3"},
		{"Yoga", edit(whole, "c92a3e68beed", "921e1a36b076"), `unknown schema "921e1a36b076"`},
		{"no table", edit(whole, `"backups"`, `"other"`), "lacks the table backups"},
		{"no column", edit(whole, `"_name_id"`, `"other"`), "lacks the column _name_id"},
		{"wrong type", edit(whole, "12345", `"secret"`), "line 3 of the dump: volumes.size"},
		{"long row", edit(whole, "12345", `1,"secret"`), "plain values"},
	} {
		if _, _, err := read(c.text); err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: got %v, want %q", c.name, err, c.want)
		}
	}
}

func TestErrorsOfTheDiskAndOfTheCallerComeBack(t *testing.T) {
	whole, want := file(t, dump.Header{}, "volumes", values{}), errors.New("failure")
	if _, err := dump.Read(strings.NewReader(whole), func(string, dump.Row) error { return want }); !errors.Is(err, want) {
		t.Errorf("of the caller: got %v", err)
	}
	if _, err := dump.Read(io.MultiReader(strings.NewReader(whole[:300]), iotest.ErrReader(want)), nil); !errors.Is(err, want) {
		t.Errorf("of the disk: got %v", err)
	}
}

func TestUnknownDataIsCounted(t *testing.T) {
	for table, want := range map[string]dump.Unknown{
		"volumes": {Table: "volumes", Column: "tier", Rows: 1},
		"vendor":  {Table: "vendor", Rows: 2},
	} {
		h, _, err := read(file(t, dump.Header{}, table, values{"tier": 1.5, "unused": nil}, values{}))
		if err != nil || !slices.Equal(h.Unknown, []dump.Unknown{want}) {
			t.Errorf("got %v, %v, want %v", h.Unknown, err, want)
		}
	}
}

func TestEachSchemaOfTheScriptIsKnown(t *testing.T) {
	for schema := range strings.FieldsSeq(regexp.MustCompile(`SCHEMAS = "(.+)"`).FindStringSubmatch(dump.Script())[1]) {
		if _, _, err := read(file(t, dump.Header{Schema: schema}, "")); err != nil {
			t.Error(err)
		}
	}
}

// No file causes a panic, and a value means what it means to encoding/json.
func FuzzRead(f *testing.F) {
	whole := file(f, dump.Header{}, "volumes", values{"display_name": "HERE"})
	for _, seed := range []string{whole, `"a,\"]\\"`, ` "\ud83d\ude00\/" `, `"\ud83d"`, "null", "[1]", "\"\xff\"", "1]\n["} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if h, _, err := read(text); err == nil && h.SHA256 == "" {
			t.Error("accepted without a hash")
		}
		var want string
		_, rows, err := read(edit(whole, `"HERE"`, text))
		if err == nil && json.Unmarshal([]byte(text), &want) == nil && rows[0].Text("display_name") != want {
			t.Errorf("got %q, want %q", rows[0].Text("display_name"), want)
		}
	})
}

func BenchmarkRead100000Volumes(b *testing.B) {
	const id = "ffb417bc-16c4-48b7-a3ed-2e7f02984487"
	now := time.Now()
	text := []byte(file(b, dump.Header{}, "volumes", slices.Repeat([]values{{
		"id": id, "project_id": id, "user_id": id, "volume_type_id": id, "service_uuid": id, "host": "vol1@ceph#ceph", "size": 20,
		"status": "in-use", "created_at": now, "updated_at": now, "launched_at": now, "replication_driver_data": `{"had_journaling":false}`,
	}}, 100_000)...))
	b.SetBytes(int64(len(text)))
	b.ReportAllocs()
	for b.Loop() {
		if _, err := dump.Read(bytes.NewReader(text), func(string, dump.Row) error { return nil }); err != nil {
			b.Fatal(err)
		}
	}
}
