package members

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api/auth/session"
)

func TestSessionsAndLogoutsOutliveARestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		path := filepath.Join(dir, sessionsFile)
		start := func() *session.Store {
			m := &Members{node: "this", process: withOtherNode{}, logger: hclog.NewNullLogger(), handlers: map[string]handler{}}
			return m.OpenSessions(dir)
		}
		must := func(err error) {
			if err != nil {
				t.Fatal(err)
			}
		}

		must(os.WriteFile(path, []byte("damaged"), 0o600))
		store := start()
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { _ = store.Run(ctx) })
		kept, err := store.Begin(ctx, "ann", "token")
		must(err)
		ended, err := store.Begin(ctx, "ann", "token")
		must(err)
		s, err := store.Open(ctx, ended)
		must(err)
		if left := store.End(ctx, s); left.Unsaved || len(left.Unreached) != 1 {
			t.Errorf("the logout has left %+v", left)
		}
		stop()
		running.Wait()

		info, err := os.Stat(path)
		must(err)
		if info.Mode().Perm() != 0o600 {
			t.Errorf("the file has the mode %v", info.Mode())
		}
		restarted := start()
		_, err = restarted.Open(t.Context(), kept)
		must(err)
		if _, err := restarted.Open(t.Context(), ended); !errors.Is(err, session.ErrEnded) {
			t.Errorf("got %v for a session that has ended", err)
		}
	})
}

// The code of 0.7.0 wrote this file and the cookies of two sessions, of which the second has ended.
func TestReleasedSessionsOpen(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		if err := os.CopyFS(dir, os.DirFS("testdata/84f3403d")); err != nil {
			t.Fatal(err)
		}
		text, err := os.ReadFile(filepath.Join(dir, "cookies.txt"))
		if err != nil {
			t.Fatal(err)
		}
		cookies := strings.Fields(string(text))

		m := &Members{node: "this", process: withOtherNode{}, logger: hclog.NewNullLogger(), handlers: map[string]handler{}}
		store := m.OpenSessions(dir)
		if _, err := store.Open(t.Context(), cookies[0]); err != nil {
			t.Errorf("got %v for an open session", err)
		}
		if _, err := store.Open(t.Context(), cookies[1]); !errors.Is(err, session.ErrEnded) {
			t.Errorf("got %v for a session that has ended", err)
		}
	})
}
