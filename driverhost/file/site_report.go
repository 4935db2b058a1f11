package file

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// answerWithin is how long a site may take to answer a read.
const answerWithin = 2 * time.Second

// errForeign means that a site's directory holds other storage than the cluster is bound
// to. The driver does not use such a site.
var errForeign = errors.New("foreign storage")

// errNoAnswer means that a read of a site's directory hangs, as on a dead NFS mount. The
// site counts as lost.
var errNoAnswer = errors.New("the directory does not answer")

// storage is the directory behind a site: the identity that it must have, and whether it
// answers. The sites of replication groups share the storage of the backend's site.
type storage struct {
	mu sync.Mutex
	id string // empty: any identity

	turn   chan struct{} // capacity one; the running read has taken its element
	silent atomic.Bool   // the running read has taken too long
	needed atomic.Int32  // running calls that cannot do without this storage
}

// need gives reads of some sites [driverhost.SlowSite] instead of answerWithin, until the caller
// calls done. It skips unknown ids.
func (d *Driver) need(ids ...string) (done func()) {
	add := func(calls int32) {
		for _, id := range ids {
			if s, ok := d.sites[id]; ok {
				s.storage.needed.Add(calls)
			}
		}
	}
	add(1)
	return func() { add(-1) }
}

// await reports whether a read has ended in time. A stall of this process does not count: the
// read has stalled with it.
func (s *storage) await(ended <-chan struct{}) bool {
	const step = answerWithin / 4
	for waited := time.Duration(0); waited < answerWithin || s.needed.Load() > 0 && waited < driverhost.SlowSite; waited += step { //mutant:hung-site-is-waited-for
		select {
		case <-ended:
			return true
		case <-time.After(step):
		}
	}
	return false
}

func newStorage() *storage {
	s := &storage{turn: make(chan struct{}, 1)}
	s.turn <- struct{}{}
	return s
}

// ask returns what read returns, or errNoAnswer if that takes too long. A read that hangs
// keeps one goroutine until the kernel releases it. Meanwhile, further reads fail at
// once, unless the storage is needed.
func (s *storage) ask(read func() (siteState, error)) (st siteState, err error) {
	select {
	case <-s.turn:
	default:
		if s.silent.Load() && s.needed.Load() == 0 || !s.await(s.turn) {
			return st, errNoAnswer
		}
	}
	answered := make(chan struct{})
	var got siteState
	var failure error
	go func() {
		got, failure = read()
		s.silent.Store(false)
		s.turn <- struct{}{}
		close(answered)
	}()
	if !s.await(answered) {
		s.silent.Store(true)
		return st, errNoAnswer
	}
	return got, failure
}

func (s *storage) bind(identity string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.id = identity
}

func (s *storage) identity() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.id
}

// own rejects a directory that holds other storage than this site is bound to. A volume
// created there would be lost with the next failover. The sites of replication groups
// have ids of their own, so own checks the directory that contains them.
func (s *site) own(st siteState) error {
	want := s.storage.identity()
	if want == "" {
		return nil
	}
	if s.root != nil {
		_, err := s.root.stateNow()
		return err
	}
	if st.ID != want {
		return fmt.Errorf("site %s: %s holds storage %s, but the cluster has storage %s there: %w", s.id, s.dir, st.ID, want, errForeign)
	}
	return nil
}

// siteReader reads sites for reports. A directory that hangs, as on a dead NFS mount, blocks
// one goroutine until the kernel releases it, but no report.
type siteReader struct {
	mu   sync.Mutex
	busy map[string]*siteRead // running reads, by directory
}

// siteRead is one read of a site. Every caller that asks for the site meanwhile gets its
// report.
type siteRead struct {
	began  time.Time
	ended  chan struct{}
	report driverhost.SiteReport // valid once ended is closed
}

func newSiteReader() *siteReader { return &siteReader{busy: map[string]*siteRead{}} }

// read returns reports on sites, in the order of ids.
func (l *siteReader) read(ctx context.Context, sites map[string]*site, ids []string) []driverhost.SiteReport {
	reports := make([]driverhost.SiteReport, len(ids))
	begun := make([]*siteRead, len(ids))
	for i, id := range ids {
		begun[i] = l.begin(sites[id])
	}
	for i, id := range ids {
		if begun[i].answers(ctx, id) {
			reports[i] = begun[i].report
		} else {
			reports[i] = driverhost.SiteReport{BackendID: id, Error: fmt.Sprintf("site %s: %s does not answer", id, sites[id].dir)}
		}
	}
	return reports
}

// begin starts to read a site, or returns an earlier read that is still running.
func (l *siteReader) begin(s *site) *siteRead {
	l.mu.Lock()
	defer l.mu.Unlock()
	if earlier, busy := l.busy[s.dir]; busy {
		return earlier
	}
	k := &siteRead{began: time.Now(), ended: make(chan struct{})}
	l.busy[s.dir] = k
	go func() {
		k.report = s.report()
		l.mu.Lock()
		delete(l.busy, s.dir)
		l.mu.Unlock()
		close(k.ended)
	}()
	return k
}

// answers reports whether the read of a site ends in time. After a timeout, it does not wait for
// the same read again, because an executor must claim its attempt soon. An awaited site is
// the exception.
func (k *siteRead) answers(ctx context.Context, site string) bool {
	latest := k.began.Add(answerWithin)
	if slices.Contains(driverhost.Awaited(ctx), site) {
		latest = time.Now().Add(driverhost.SlowSite)
	}
	ctx, cancel := context.WithDeadline(ctx, latest)
	defer cancel()
	select {
	case <-k.ended:
		return true
	case <-ctx.Done():
	}
	select {
	case <-k.ended:
		return true
	default:
		return false
	}
}

// report returns what is known about the site, even if it is foreign storage.
func (s *site) report() driverhost.SiteReport {
	r := driverhost.SiteReport{BackendID: s.id}
	st, err := s.readState()
	if err == nil {
		r.Token, r.Volumes, err = s.most(st)
	}
	var aside []string
	if err == nil {
		aside, err = s.aside()
	}
	if errors.Is(err, fs.ErrNotExist) {
		err = s.notSetUp(err)
	}
	if err != nil {
		return driverhost.SiteReport{BackendID: s.id, Error: err.Error()}
	}
	r.Identity, r.InUse, r.Aside = st.ID, st.opened(), s.describeAside(aside)
	if r.InUse {
		r.Since = st.Opened
	}
	if err := s.writable(); err != nil {
		r.Error = err.Error()
	}
	return r
}

// most returns the greatest token of the site and its groups, and how many volumes they
// have.
func (s *site) most(st siteState) (token driverhost.Token, volumes uint64, err error) {
	token = st.Token
	names, err := listNames(s.file("volumes"), isName)
	if err != nil {
		return token, 0, err
	}
	volumes = uint64(len(names))
	groups, err := listNames(s.file(groupsDir), validID)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return token, volumes, err
	}
	for _, id := range groups {
		group := &site{id: s.id, dir: s.file(groupsDir, id)}
		st, err := group.readState()
		if errors.Is(err, fs.ErrNotExist) {
			continue // the group's site is being created
		}
		if err != nil {
			return token, volumes, err
		}
		if token.Less(st.Token) {
			token = st.Token
		}
		names, err := listNames(group.file("volumes"), isName)
		if err != nil {
			return token, volumes, err
		}
		volumes += uint64(len(names))
	}
	return token, volumes, nil
}

// Sites implements [driverhost.Driver].
func (d *Driver) Sites(ctx context.Context) ([]driverhost.SiteReport, error) {
	return d.reader.read(ctx, d.sites, d.cfg.siteIDs()), nil
}

// NewReader returns a function that reads the sites of a backend without a driver. A
// process needs only one. With more, a directory that hangs would block more goroutines.
func NewReader() func(ctx context.Context, cfg Config) ([]driverhost.SiteReport, error) {
	all := newSiteReader()
	return func(ctx context.Context, cfg Config) ([]driverhost.SiteReport, error) {
		if err := cfg.Validate(); err != nil {
			return nil, err
		}
		return all.read(ctx, newSites(cfg), cfg.siteIDs()), nil
	}
}
