//go:build move

package back_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/dump"
)

var root = flag.String("root", "", "use the Cinder of this newer Debian; see scripts/testenv/debian-run")

const (
	checkout = "../../../../.."
	password = "only-for-select"
)

// database is a real one, with the tables that Cinder's migrations make.
type database struct {
	dialect string
	dir     string
	client  []string // stops at the first error
	dogged  []string // continues
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func run(t *testing.T, input string, command ...string) (string, error) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	return strings.TrimSuffix(string(out), "\n"), err
}

func succeed(t *testing.T, input string, command ...string) string {
	t.Helper()
	out, err := run(t, input, command...)
	if err != nil {
		t.Fatalf("%v: %v\n%s", command, err, out)
	}
	return out
}

func python(args ...string) []string {
	command := append([]string{"/usr/bin/python3", "-Wignore"}, args...)
	if *root != "" {
		return append([]string{checkout + "/scripts/testenv/debian-run", *root}, command...)
	}
	return command
}

func workDir(t *testing.T) string {
	if *root != "" { // which sees only the checkout
		bin := must(filepath.Abs(checkout + "/bin"))
		succeed(t, "", "mkdir", "-p", bin)
		t.Setenv("TMPDIR", bin)
	}
	return t.TempDir()
}

func newDatabase(t *testing.T, dialect string) *database {
	db := &database{dialect: dialect, dir: workDir(t)}
	owner := "sqlite:///$state_path/cinder.sqlite"
	reader := owner
	db.client, db.dogged = []string{"sqlite3", "-bail", db.path("cinder.sqlite")}, []string{"sqlite3", db.path("cinder.sqlite")}
	if dialect == dump.MariaDB {
		db.startMariaDB(t)
		const place = "@localhost/cinder?charset=utf8&unix_socket=$state_path/socket"
		owner, reader = "mysql+pymysql://cinder"+place, "mysql+pymysql://reader:"+password+place
	}
	db.write(t, "cinder.conf", "[DEFAULT]\nstate_path = "+db.dir+"\nenabled_backends = ceph\n[database]\nconnection = "+owner+"\n"+
		"[ceph]\nvolume_driver = cinder.volume.drivers.rbd.RBDDriver\nrbd_pool = p\nvolume_backend_name = $rbd_pool-$most\n"+
		"san_password = "+password+"\nreplication_device = backend_id:b,key:"+password+"\n")
	db.write(t, "cinder.conf.d/reader.conf", "[DEFAULT]\nmost = 12\nquota_groups = $most\n[database]\nconnection = "+reader+"\n")
	db.write(t, "read-cinder.py", dump.Script())
	db.cinder(t, "migrate")
	db.exec(t, inserts(cinderRows()...))
	return db
}

func (db *database) startMariaDB(t *testing.T) {
	options := []string{"--no-defaults", "--datadir=" + db.path("data"), "--user=" + must(user.Current()).Username, "--innodb-log-file-size=8M", "--innodb-flush-method=nosync"}
	succeed(t, "", slices.Concat([]string{"mariadb-install-db"}, options, []string{"--auth-root-authentication-method=normal", "--skip-test-db"})...)
	socket := "--socket=" + db.path("socket")
	// The reader and the SQL must not rely on the server's defaults.
	server := exec.CommandContext(t.Context(), "/usr/sbin/mariadbd", append(options, socket, "--skip-networking", "--transaction-isolation=READ-COMMITTED", "--sql-mode=")...)
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Wait() }) // the context kills it
	client := []string{"mariadb", "--no-defaults", socket, "--skip-column-names", "--default-character-set=utf8mb4"}
	admin := append(slices.Clone(client), "--user=root")
	await(t, "MariaDB", func() bool {
		_, err := run(t, "", admin...)
		return err == nil
	})
	succeed(t, "CREATE DATABASE cinder CHARACTER SET utf8; CREATE USER cinder@localhost, reader@localhost IDENTIFIED BY '"+password+"';"+
		"GRANT ALL ON cinder.* TO cinder@localhost; GRANT SELECT ON cinder.* TO reader@localhost; GRANT PROCESS ON *.* TO cinder@localhost;", admin...)
	db.client = slices.Concat(client, []string{"--user=cinder", "cinder"})
	db.dogged = slices.Concat(db.client, []string{"--force"})
}

func await(t *testing.T, what string, done func() bool) {
	t.Helper()
	for deadline := time.Now().Add(2 * time.Minute); !done(); time.Sleep(100 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("waited in vain for", what)
		}
	}
}

func inserts(rows ...tableRow) string {
	var sql strings.Builder
	for _, r := range rows {
		var names, texts []string
		for name, value := range r.values {
			names, texts = append(names, name), append(texts, fmt.Sprint(value))
		}
		fmt.Fprintf(&sql, "INSERT INTO `%s` (`%s`) VALUES ('%s');\n", r.table, strings.Join(names, "`,`"), strings.Join(texts, "','"))
	}
	return sql.String()
}

func (db *database) path(name string) string { return filepath.Join(db.dir, name) }

func (db *database) write(t *testing.T, name, text string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(db.path(name)), 0o700), os.WriteFile(db.path(name), []byte(text), 0o644)); err != nil {
		t.Fatal(err)
	}
}

func (db *database) cinder(t *testing.T, step string) {
	t.Helper()
	succeed(t, "", python("testdata/judge.py", db.path("cinder.conf"), step)...)
}

func (db *database) exec(t *testing.T, sql string) string {
	t.Helper()
	return strings.NewReplacer("\t", "|", "NULL", "").Replace(succeed(t, sql, db.client...))
}

func (db *database) expect(t *testing.T, query, want string) {
	t.Helper()
	if got := db.exec(t, query+";"); got != want {
		t.Errorf("%s: got %q, want %q", query, got, want)
	}
}

func (db *database) reader(conf, output string) []string {
	return python(db.path("read-cinder.py"), "--config-file", db.path(conf), "--output", db.path(output))
}

func (db *database) read(t *testing.T) []byte {
	t.Helper()
	succeed(t, "", db.reader("cinder.conf", "cinder.dump")...)
	return must(os.ReadFile(db.path("cinder.dump")))
}

// Migrating takes seconds, so each step continues with the database of the one before.
func TestReal(t *testing.T) {
	for _, dialect := range []string{dump.SQLite, dump.MariaDB} {
		t.Run(dialect, func(t *testing.T) {
			db := newDatabase(t, dialect)
			t.Run("the dump is private and has what Cinder has", db.testDump)
			t.Run("a reader that fails tells no password and leaves no file", db.testRefusals)
			if dialect == dump.MariaDB { // SQLite admits no writer meanwhile
				t.Run("the reader sees one moment", db.testOneMoment)
			}
			t.Run("the SQL changes all or nothing", db.testAllOrNothing)
			t.Run("all that users did comes back", db.testWork)
			t.Run("rows follow a failover and a failback", db.testSites)
			t.Run("what was dropped fits", db.testDrops)
			t.Run("each kind of record can be deleted", db.testDeletions)
		})
	}
}
