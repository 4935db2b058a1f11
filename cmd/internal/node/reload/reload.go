// Package reload reloads files when they change, or when the process gets a signal.
package reload

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"
)

// Interval is how often the watcher checks the files.
const Interval = 5 * time.Second

// Source is configuration that comes from files.
type Source struct {
	Name  string   // name in the log
	Files []string // files to watch, or directories of such files
	Load  func() error
}

// Watcher reloads a source when one of its files changes. If a reload fails, the source
// keeps its previous content, and the watcher logs the error once for each change.
type Watcher struct {
	interval time.Duration
	logger   hclog.Logger
	sources  []*watched
}

type watched struct {
	Source

	seen string // fingerprint of the files at the last attempt to load
}

// New returns a watcher for sources that the caller has just loaded.
func New(interval time.Duration, logger hclog.Logger, sources ...Source) *Watcher {
	w := &Watcher{interval: interval, logger: logger}
	for _, s := range sources {
		w.sources = append(w.sources, &watched{Source: s, seen: fingerprint(s.Files)})
	}
	return w
}

// Run checks the files until ctx ends. A signal from ask makes it reload every source,
// changed or not.
func (w *Watcher) Run(ctx context.Context, ask <-chan os.Signal) error {
	tick := time.NewTicker(w.interval)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			w.look(false)
		case <-ask:
			w.look(true)
		case <-ctx.Done():
			return nil
		}
	}
}

//nolint:revive // all is what was asked for
func (w *Watcher) look(all bool) {
	for _, s := range w.sources {
		// Take the fingerprint before the load, so that a concurrent change triggers
		// another reload.
		now := fingerprint(s.Files)
		if !all && now == s.seen {
			continue
		}
		s.seen = now
		if err := s.Load(); err != nil {
			w.logger.Error("reload failed, keeping previous files", "files", s.Name, "error", err)
			continue
		}
		w.logger.Info("read again", "files", s.Name)
	}
}

// fingerprint returns a string that changes when a file is edited or replaced.
func fingerprint(paths []string) string {
	var b strings.Builder
	for _, path := range paths {
		info, err := os.Stat(path)
		if err != nil {
			fmt.Fprintf(&b, "%v\n", err)
			continue
		}
		fmt.Fprintf(&b, "%d %d %v %v\n", info.Size(), info.ModTime().UnixNano(), info.Mode(), inode(info))
		if info.IsDir() {
			b.WriteString(fingerprint(filesIn(path)))
		}
	}
	return b.String()
}

// filesIn returns the paths in a directory, without those of directories.
func filesIn(dir string) (paths []string) {
	entries, _ := os.ReadDir(dir) // the load reports an error
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		if info, err := os.Stat(path); err != nil || !info.IsDir() {
			paths = append(paths, path)
		}
	}
	return paths
}

// inode returns the file's inode number, which changes when the file is replaced.
func inode(info fs.FileInfo) uint64 {
	if stat, ok := info.Sys().(*syscall.Stat_t); ok {
		return stat.Ino
	}
	return 0
}
