//go:build move

package back_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/dump"
)

func header(file []byte) dump.Header {
	return must(dump.Read(bytes.NewReader(file), func(string, dump.Row) error { return nil }))
}

func (db *database) testDump(t *testing.T) {
	db.exec(t, "CREATE TABLE `a vendor's 100%` (data BLOB); INSERT INTO `a vendor's 100%` VALUES (X'ff00');"+
		"ALTER TABLE quotas ADD price DECIMAL(4,2) DEFAULT 1.5;")
	db.write(t, "cinder.dump", "") // for all to read
	file := db.read(t)
	h := header(file)
	t.Log("schema", h.Schema)
	if want := []dump.Unknown{{Table: "a vendor's 100%", Rows: 1}, {Table: "quotas", Column: "price", Rows: 1}}; !slices.Equal(h.Unknown, want) {
		t.Errorf("unknown: got %v, want %v", h.Unknown, want)
	}
	got := fmt.Sprintln(must(os.Stat(db.path("cinder.dump"))).Mode(), h.Dialect, h.Rows["volumes"], h.Config["DEFAULT"]["quota_groups"],
		h.Config["ceph"]["volume_backend_name"], h.Config["ceph"]["replication_device"], moveIn(t, file).volume("used").Name)
	if want := "-rw------- " + db.dialect + " 3 12 p-12 b Größe 日本\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if bytes.Contains(file, []byte(password)) {
		t.Error("the dump has a password of cinder.conf")
	}
}

func (db *database) testRefusals(t *testing.T) {
	before := db.read(t)
	refuses := func(conf, output, want string) {
		t.Helper()
		out, err := run(t, "", db.reader(conf, output)...)
		if err == nil || !strings.Contains(out, want) || strings.Contains(out, "hunter") {
			t.Errorf("got %v, %q, want %q", err, out, want)
		}
		if !bytes.Equal(must(os.ReadFile(db.path("cinder.dump"))), before) || len(must(filepath.Glob(db.path(".read*")))) > 0 {
			t.Errorf("%s: the files have changed", want)
		}
	}
	place := "@localhost/cinder?unix_socket=" + db.path("socket")
	for want, line := range map[string]map[string]string{
		dump.MariaDB: {
			"Access denied": "connection = mysql://reader:hunter" + place,
			"refers with $": "connection = mysql://reader:a$hunter" + place,
			"not the URL":   "connection = reader:hunter" + place,
		},
		dump.SQLite: {"cannot parse": "hunter", "is not set": "", "unable to open": "connection = sqlite:///" + db.path("missing")},
	}[db.dialect] {
		db.write(t, "bad.conf", "[database]\n"+line+"\n")
		refuses("bad.conf", "cinder.dump", want)
	}
	refuses("cinder.conf", "cinder.conf", "is not a dump")
	db.exec(t, "UPDATE alembic_version SET version_num = 'future';")
	refuses("cinder.conf", "cinder.dump", "unknown schema 'future'")
	db.exec(t, "UPDATE alembic_version SET version_num = '"+header(before).Schema+"';")
}

// A lock holds the reader up halfway, and a row is added to a table that it has yet to read.
func (db *database) testOneMoment(t *testing.T) {
	locker := exec.CommandContext(t.Context(), db.client[0], db.client[1:]...)
	input := must(locker.StdinPipe())
	must(io.WriteString(input, "LOCK TABLES backups WRITE;\n"))
	if err := locker.Start(); err != nil {
		t.Fatal(err)
	}
	await(t, "the lock", func() bool { return db.exec(t, "SHOW OPEN TABLES WHERE `Table` = 'backups' AND In_use > 0;") != "" })
	command := db.reader("cinder.conf", "moment.dump")
	reader := exec.CommandContext(t.Context(), command[0], command[1:]...)
	if err := reader.Start(); err != nil {
		t.Fatal(err)
	}
	await(t, "the reader", func() bool { return strings.Contains(db.exec(t, "SHOW PROCESSLIST;"), "Waiting for table") })
	db.exec(t, inserts(rowOf("snapshot_metadata", "snapshot_id", "s", "key", "late", "value", "1")))
	if err := errors.Join(input.Close(), locker.Wait(), reader.Wait()); err != nil {
		t.Fatal(err)
	}
	if header(must(os.ReadFile(db.path("moment.dump")))).Rows["snapshot_metadata"] != 0 {
		t.Error("the dump has a row that was added after it began")
	}
}
