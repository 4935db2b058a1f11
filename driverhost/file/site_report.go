package file

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// siteReader reads sites for reports. A directory that hangs, as on a dead NFS mount, blocks
// one goroutine until the kernel releases it, but no report.
type siteReader struct {
	mu   sync.Mutex
	busy map[string]*siteRead // running reads, by directory
	late map[string]time.Time // when each has last answered too late for its report
}

// siteRead is one read of a site. Every caller that asks for the site meanwhile gets its
// report.
type siteRead struct {
	began  time.Time
	ended  chan struct{}
	report driverhost.SiteReport // valid once ended is closed
}

func newSiteReader() *siteReader {
	return &siteReader{busy: map[string]*siteRead{}, late: map[string]time.Time{}}
}

// read returns reports on sites, in the order of the configuration.
func (l *siteReader) read(ctx context.Context, sites map[string]*site, cfg Config) []driverhost.SiteReport {
	ids := cfg.siteIDs()
	reports := make([]driverhost.SiteReport, len(ids))
	begun := make([]*siteRead, len(ids))
	for i, id := range ids {
		begun[i] = l.begin(sites[id])
	}
	for i, id := range ids {
		if begun[i].answers(ctx, id) {
			reports[i] = begun[i].report
			reports[i].PulseEvery = cfg.ReplicationInterval
		} else {
			reports[i] = driverhost.SiteReport{BackendID: id, Error: fmt.Sprintf("site %s: %s does not answer", id, sites[id].dir), Silent: !l.slow(sites[id])}
		}
	}
	return reports
}

// slow reports whether a site answers, although too late.
func (l *siteReader) slow(s *site) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Since(l.late[s.dir]) < driverhost.SlowSite
}

// unanswered reports whether an error is that of a file system that is not mounted, or whose server or disk is gone.
func unanswered(err error) bool {
	return slices.ContainsFunc([]error{fs.ErrNotExist, syscall.EIO, syscall.ETIMEDOUT, syscall.ENOTCONN, syscall.EHOSTDOWN}, func(gone error) bool { return errors.Is(err, gone) })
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
		if !k.report.Silent && time.Since(k.began) > answerWithin {
			l.late[s.dir] = time.Now()
		}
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
	silent := unanswered(err)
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
		return driverhost.SiteReport{BackendID: s.id, Error: err.Error(), Silent: silent}
	}

	r.Identity, r.InUse, r.Aside = st.ID, st.opened(), s.describeAside(aside)
	if last, err := s.lastSync(); err == nil && !last.Tried.IsZero() {
		r.Pulse = last.Tried.UTC().Format(time.RFC3339Nano) // even a failed round has read the source
	}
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
	return d.reader.read(ctx, d.sites, d.cfg), nil
}

// NewReader returns a function that reads the sites of a backend without a driver. A
// process needs only one. With more, a directory that hangs would block more goroutines.
func NewReader() func(ctx context.Context, cfg Config) ([]driverhost.SiteReport, error) {
	all := newSiteReader()
	return func(ctx context.Context, cfg Config) ([]driverhost.SiteReport, error) {
		if err := cfg.Validate(); err != nil {
			return nil, err
		}
		return all.read(ctx, newSites(cfg), cfg), nil
	}
}
