package backups_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/ceph"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/chunked"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/directory"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/s3"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/swift"
	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
)

// brief is the stall timeout for a store that never answers.
const brief = 50 * time.Millisecond

const secret = "hush-hush"

var small = chunked.Format{Compression: chunked.None, ChunkSize: 64 * kib}

func secretFile(t testing.TB) string {
	t.Helper()
	dir := t.TempDir()
	must(t, os.Chmod(dir, 0o700))
	write(t, filepath.Join(dir, "secret"), []byte(secret+"\n"))
	return filepath.Join(dir, "secret")
}

func serve(t *testing.T, handler http.HandlerFunc) string {
	t.Helper()
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL
}

// remoteStores returns a Swift and an S3 at an address.
func remoteStores(t *testing.T, address string, stallTimeout time.Duration) []store {
	t.Helper()
	accounts, err := swift.New(swift.Config{URL: address + "/v1/AUTH_{project}"}, stallTimeout)
	must(t, err)
	buckets, err := s3.New(s3.Config{URL: address, AccessKey: "id", SecretKeyFile: secretFile(t)}, stallTimeout)
	must(t, err)
	return []store{{chunked.New(accounts, small), t, ""}, {chunked.New(buckets, small), t, ""}}
}

func TestAFailingServerIsNamedWithoutItsAddressOrASecret(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		status       int // zero: no answer
		stallTimeout time.Duration
		check        func(testing.TB, error, string)
		want         string
	}{
		{http.StatusInsufficientStorage, time.Minute, refused, "the store is full"},
		{http.StatusForbidden, time.Minute, refused, "403 Forbidden"},
		{http.StatusServiceUnavailable, time.Minute, away, "503"},
		{0, brief, away, "no answer in time"},
	} {
		address := serve(t, func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			switch {
			case r.Method == http.MethodHead:
			case r.Method == http.MethodGet:
				http.NotFound(w, r)
			case c.status == 0:
				<-r.Context().Done()
			default:
				http.Error(w, secret, c.status)
			}
		})
		for _, s := range remoteStores(t, address, c.stallTimeout) {
			d := newDisk(kib)
			err := s.trySave(s.locate(describe(1, d, nil)), d, anew())
			c.check(t, err, c.want)
			if text := fmt.Sprint(err); strings.Contains(text, secret) || strings.Contains(text, "127.0.0.1") {
				t.Errorf("the error tells too much: %v", err)
			}
		}
	}
}

func TestADownloadContinuesAfterALostConnection(t *testing.T) {
	t.Parallel()
	local, d := smallStore(t, chunked.None), newDisk(2*kib)
	saved := local.save(1, d, nil)
	files, nested := local.files(), regexp.MustCompile(`(volume_.*_backup_.{36})(.*)`)
	address := serve(t, func(w http.ResponseWriter, r *http.Request) {
		name, whole := nested.FindStringSubmatch(r.URL.Path), httptest.NewRecorder()
		http.ServeContent(whole, r, "", saved.Time, strings.NewReader(strings.ReplaceAll(files[saved.Key+name[2]], saved.Key, name[1])))
		maps.Copy(w.Header(), whole.Header())
		w.WriteHeader(whole.Code)
		_, _ = w.Write(whole.Body.Next(300))
	})
	for _, s := range remoteStores(t, address, time.Minute) {
		s.holds(s.locate(describe(1, d, nil)), d.data)
	}
}

func TestNoContainerOrAccountLeavesARemoteStore(t *testing.T) {
	t.Parallel()
	stores := remoteStores(t, serve(t, func(_ http.ResponseWriter, r *http.Request) { t.Errorf("got a request for %s", r.URL) }), time.Minute)
	for _, c := range []struct {
		store              store
		account, container string
	}{
		{stores[0], "", "c"}, {stores[0], "a/../AUTH_b", "c"}, {stores[0], "a", ".."}, {stores[0], "a", "c/d"}, {stores[1], "a", "payroll"},
	} {
		b := c.store.locate(describe(1, newDisk(kib), nil))
		b.Account, b.Container = c.account, c.container
		_, err := c.store.Locate(b)
		refused(t, err, "not allowed")
		refused(t, c.store.tryDescribe(b), "not allowed")
	}
}

func TestSwiftKeepsItsTokenUntilThatIsRejected(t *testing.T) {
	t.Parallel()
	var logins atomic.Int64
	address := serve(t, func(w http.ResponseWriter, r *http.Request) {
		switch body, _ := io.ReadAll(r.Body); {
		case r.URL.Path == "/v3/auth/tokens" && bytes.Contains(body, []byte(strconv.Quote(secret))):
			w.Header().Set("X-Subject-Token", strconv.FormatInt(logins.Add(1), 10))
			w.WriteHeader(http.StatusCreated)
			fmt.Fprint(w, `{"token": {"expires_at": "2200-01-01T00:00:00Z"}}`)
		case strings.HasPrefix(r.URL.Path, "/v1/AUTH_one/volumebackups/") && r.Header.Get("X-Auth-Token") == "2":
			http.NotFound(w, r)
		default:
			w.WriteHeader(http.StatusUnauthorized)
		}
	})
	opened, err := backups.Open(backups.Config{Swift: swift.Config{
		URL: address + "/v1/AUTH_one", Keystone: swift.Keystone{URL: address, Username: "u", Project: "p", PasswordFile: secretFile(t)},
	}})
	must(t, err)
	s := store{opened, t, ""}
	b := s.locate(describe(1, newDisk(kib), nil))
	for range 2 {
		refused(t, s.tryDescribe(b), "missing")
	}
	if got := logins.Load(); got != 2 {
		t.Errorf("got %d logins, want 2", got)
	}
}

func TestAHangingOrUnmountedDirectoryIsAway(t *testing.T) {
	t.Parallel()
	s := smallStore(t, chunked.None)
	b := s.save(1, newDisk(kib), nil)
	name := s.file(b, "_metadata")
	must(t, os.Remove(name))
	must(t, syscall.Mkfifo(name, 0o600)) // opening it blocks in the kernel, as on a dead share
	_, err := chunked.New(directory.New(s.dir, brief), chunked.Format{Flat: true}).Describe(t.Context(), b)
	away(t, err, "no answer in time")
	wake, err := os.OpenFile(name, os.O_RDWR, 0)
	must(t, err)
	must(t, wake.Close())

	must(t, os.RemoveAll(s.dir))
	away(t, s.Delete(t.Context(), b), "directory does not exist")
}

// It is not parallel: a script cannot start while a forked process still has it open for writing.
func TestAProgramForCephThatHangsOrIsTooOldEndsTheCall(t *testing.T) {
	try := func(script string, stallTimeout time.Duration) error {
		program := filepath.Join(t.TempDir(), "program")
		must(t, os.WriteFile(program, []byte("#!/bin/sh\n"+script), 0o700))
		return ceph.New(ceph.Config{Program: program}, stallTimeout).Delete(t.Context(), describe(1, newDisk(kib), nil))
	}
	away(t, try("exec sleep 3600", brief), "no answer in time")
	refused(t, try("exit 1", time.Minute), "of this release")
}

func TestAForgedRecordReachesNoOtherPoolOrImage(t *testing.T) {
	t.Parallel()
	s := store{ceph.New(ceph.Config{Program: filepath.Join(t.TempDir(), "missing")}, time.Minute), t, ""}
	b := s.locate(describe(1, newDisk(kib), nil))
	for _, place := range []backupstore.BackupPlace{
		{Container: "volumes", Key: b.Key},
		{Key: `{"base": "volume-` + b.VolumeID + `"}`},
		{Key: `{"base": "volume-` + id(7) + `.backup.base"}`},
		{Key: `{"base": "volume-` + b.VolumeID + `.backup.base", "lockstep": "x"}`},
	} {
		b.BackupPlace = place
		refused(t, s.tryDescribe(b), "not allowed")
		if err := s.Delete(t.Context(), b); b.Container == "" {
			must(t, err)
		} else if !errors.Is(err, backupstore.ErrNotDeletable) {
			t.Errorf("got %v, want %v", err, backupstore.ErrNotDeletable)
		}
	}
}
