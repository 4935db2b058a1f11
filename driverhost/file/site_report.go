package file

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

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
	groups, err := listOptional(s.file(groupsDir), validID)
	if err != nil {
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
