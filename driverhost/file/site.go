package file

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// site is one directory. It caches nothing in memory, because other processes work on the
// directory at the same time.
type site struct {
	disk

	id    string
	dir   string
	queue chan struct{} // lets one goroutine of this driver at a time try for the lock
	peers []string      // ids of the other sites

	storage *storage // the storage that the directory must be
	root    *site    // for the site of a replication group: the backend's site that contains it
}

func newSites(cfg Config) map[string]*site {
	sites := make(map[string]*site, len(cfg.Sites))
	for _, id := range cfg.siteIDs() {
		peers := slices.DeleteFunc(cfg.siteIDs(), func(other string) bool { return other == id })
		sites[id] = &site{disk: disk{(*os.File).Sync}, id: id, dir: cfg.Sites[id], queue: make(chan struct{}, 1), peers: peers, storage: newStorage()}
	}
	return sites
}

// makeDir creates a directory in the site. It fails if the site has just been unmounted.
func (s *site) makeDir(dir string) error { return s.makeDirBelow(cmp.Or(s.root, s).file(), dir) }

// sitesIn returns the sites in the directory sub of each of the backend's sites.
func sitesIn(backend map[string]*site, sub string) map[string]*site {
	sites := make(map[string]*site, len(backend))
	for id, s := range backend {
		sites[id] = &site{disk: s.disk, id: id, dir: filepath.Join(s.dir, sub), queue: make(chan struct{}, 1), peers: s.peers, storage: s.storage, root: s}
	}
	return sites
}

func (s *site) file(elem ...string) string { return filepath.Join(append([]string{s.dir}, elem...)...) }

const (
	volumePrefix   = "volume-"
	snapshotPrefix = "snapshot-"
	deltaSuffix    = ".delta" // marks a committed delta
)

// place returns the path of a volume or snapshot while the site is active.
func (s *site) place(name string) string {
	if strings.HasPrefix(name, snapshotPrefix) {
		return s.file("snapshots", name)
	}
	return s.file("volumes", name)
}

func (s *site) replica(name string) string { return s.file("replicas", name) }
func (s *site) delta(name string) string   { return s.file("staging", name+deltaSuffix) }
func (s *site) blockMap(name string) string {
	return s.file("maps", name)
}

// isName reports whether a file name is that of a volume or a snapshot.
func isName(name string) bool {
	id, ok := strings.CutPrefix(name, volumePrefix)
	if !ok {
		id, ok = strings.CutPrefix(name, snapshotPrefix)
	}
	return ok && validID(id)
}

// exclusive calls fn under the site's lock. It returns an error if the lease has ended by
// then, because the wait for the lock may be long. A mutating call checks its token and
// takes effect within one fn. No such call can therefore be under way when a promotion
// raises the token.
func (s *site) exclusive(ctx context.Context, fn func(st siteState) error) (err error) {
	select {
	case s.queue <- struct{}{}:
		defer func() { <-s.queue }()
	case <-ctx.Done():
		return fmt.Errorf("site %s: %w", s.id, ctx.Err())
	}

	l, err := waitLock(ctx, s.file("lock"))
	if err != nil {
		return fmt.Errorf("site %s: %w", s.id, err)
	}
	defer func() { err = errors.Join(err, l.unlock()) }()

	st, err := s.stateNow()
	if err != nil {
		return err
	}
	// Once the lease has ended, another member may have made this call, and a server may have
	// written since. The token cannot tell, because the epoch is the same.
	if err := driverhost.Allowed(ctx); err != nil { //mutant:late-rewrite-replaces-a-volume
		return fmt.Errorf("site %s: %w", s.id, err)
	}
	return fn(st)
}

// prepareSites creates new sites in directories. It never creates the site of a backend
// again that was in use before: an empty directory there means that the storage is gone.
// Missing directories are created only for a backend without any site. Only the primary
// of such a backend starts as the active site.
func prepareSites(ctx context.Context, sites map[string]*site, ids []string) error {
	known := slices.ContainsFunc(ids, func(id string) bool {
		if sites[id].storage.identity() != "" {
			return true
		}
		_, err := sites[id].state()
		return err == nil || errors.Is(err, errNewer)
	})
	if !known {
		for _, id := range ids {
			if err := sites[id].makeDirBelow("", sites[id].dir); err != nil {
				return fmt.Errorf("new backend: site %s: %w", id, err)
			}
		}
	}

	// The primary comes first, because it cannot be created once another site exists.
	if err := sites[Primary].prepare(ctx, sites); err != nil && !known {
		return fmt.Errorf("new backend: site %s: %w", Primary, err)
	}
	for _, id := range ids {
		if err := sites[id].prepare(ctx, sites); err != nil && !known {
			return fmt.Errorf("new backend: site %s: %w", id, err)
		}
	}
	return nil
}

// prepare creates a site in an existing directory without one. It never creates a site
// again that the cluster knows, or that this driver has found before. If the directory of
// such a site is empty, its file system is not mounted.
func (s *site) prepare(ctx context.Context, sites map[string]*site) error {
	if s.storage.identity() != "" {
		return nil
	}
	st, err := s.state()
	if errors.Is(err, fs.ErrNotExist) {
		st, err = s.setUp(ctx, sites)
	}
	if err == nil && s.root == nil { //mutant:found-site-made-again
		s.storage.bind(st.ID)
	}
	return err
}

func (s *site) setUp(ctx context.Context, sites map[string]*site) (st siteState, err error) {
	if _, err := lstat(s.dir); err != nil {
		return st, err
	}

	f, err := openFile(s.file("lock"), os.O_RDWR|os.O_CREATE, 0o600)
	if err := s.closeCreated(f, err); err != nil {
		return st, err
	}
	l, err := waitLock(ctx, s.file("lock"))
	if err != nil {
		return st, err
	}
	defer func() { err = errors.Join(err, l.unlock()) }()

	st, err = s.state()
	if !errors.Is(err, fs.ErrNotExist) {
		return st, err // another process was faster
	}

	// Only the primary of a backend without other sites starts as the active site.
	role := roleSecondary
	if s.id == Primary {
		alone, err := s.alone(sites)
		if err != nil {
			return st, err
		}
		if alone {
			role = roleActive
		}
	}
	if err := s.create(role); err != nil {
		return st, err
	}
	return s.state()
}

// create makes a directory a site, under its lock. It writes the token last, so a
// site with a token is complete.
func (s *site) create(r role) error {
	if err := s.makeDirs(); err != nil {
		return err
	}
	s.refill()
	return s.writeState(siteState{ID: rand.Text(), Role: r})
}

// alone reports whether no other site of the backend exists. A site that does not answer
// may exist.
func (s *site) alone(sites map[string]*site) (bool, error) {
	for _, id := range s.peers {
		if _, err := sites[id].state(); err == nil || errors.Is(err, errNoAnswer) || errors.Is(err, errNewer) { //mutant:hung-site-taken-for-none
			return false, err
		}
	}
	return true, nil
}

func (s *site) makeDirs() error {
	for _, dir := range []string{"volumes", "snapshots", "meta", "replicas", "maps", "staging", importDir, adoptingDir} {
		if err := s.makeDir(s.file(dir)); err != nil {
			return err
		}
	}
	f, err := openFile(s.file("replication"), os.O_RDWR|os.O_CREATE, 0o600)
	if err := s.closeCreated(f, err); err != nil {
		return err
	}
	return s.syncDir(s.dir) //mutant:token-before-the-directories-of-its-site
}

// setMode sets the file mode of all volumes in place, replicated or not. A link is not a
// volume, and must not stop a failover.
func (s *site) setMode(mode fs.FileMode) error {
	names, err := listNames(s.file("volumes"), isName)
	if err != nil {
		return err
	}
	for _, name := range names {
		if err := chmod(s.file("volumes", name), mode); err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, errLink) { //mutant:link-stops-a-promotion
			return err
		}
	}
	return s.syncDir(s.file("volumes"))
}

const (
	modeWritable fs.FileMode = 0o600
	modeReadOnly fs.FileMode = 0o400
)

// notSetUp says what to do about a directory without a site. The driver does not create the
// directory of a site that is added to a backend: it cannot tell it from a missing mount.
func (s *site) notSetUp(err error) error {
	if _, missing := lstat(s.dir); errors.Is(missing, fs.ErrNotExist) {
		return fmt.Errorf("%w: no site is set up in %s, which does not exist: mount its file system, or create the directory if the site is new", err, s.dir)
	}
	return fmt.Errorf("%w: no site is set up in %s: mount its file system or, if its storage was replaced, "+
		"see docs/runbooks.md#when-storage-and-log-do-not-match", err, s.dir)
}

// isEmpty reports whether the site's directory exists, but holds no site.
func (s *site) isEmpty() bool {
	if s.storage.isHanging() {
		return false
	}
	if _, err := s.state(); !errors.Is(err, fs.ErrNotExist) {
		return false
	}
	_, err := lstat(s.dir)
	return err == nil
}
