package web

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/connlimit"
)

// Limits on scarce resources, for all callers together and for each one.
const (
	maxBodies         = 64 << 20 // bytes of request bodies in progress
	maxBodiesOfOne    = 16 << 20
	maxBodyOfStranger = 16 << 10 // enough to log in
	maxWaiting        = 1024     // event streams and blocking reads
	maxWaitingOfOne   = 128
	bodyStep          = 512  // first allocation for a body in bytes; it doubles as data arrives
	maxPaced          = 4096 // projects whose write rate the node remembers
)

// CodeTooMany is the refusal code for exceeding a limit on requests or writes.
const CodeTooMany fsm.Code = "too_many_requests"

// Shares is a budget that callers share, with a limit for each.
type Shares struct {
	name       string // shown in refusals
	all, ofOne int64

	mu   sync.Mutex
	used int64
	by   map[string]int64
}

// NewShares returns a budget in all and for each caller.
func NewShares(name string, all, ofOne int64) *Shares {
	return &Shares{name: name, all: all, ofOne: ofOne, by: map[string]int64{}}
}

// BodyShares returns a budget for the bytes of request bodies.
func BodyShares(name string) *Shares { return NewShares(name, maxBodies, maxBodiesOfOne) }

// Take reserves n for a caller. It returns a refusal if that exceeds the caller's limit
// or the total.
func (s *Shares) Take(caller string, n int64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.by[caller]+n > s.ofOne:
		return tooMany(http.StatusTooManyRequests, "This caller has too many %s under way. Try again later.", s.name)
	case s.used+n > s.all:
		return tooMany(http.StatusServiceUnavailable, "This node has too many %s under way. Try again later.", s.name)
	}
	s.used += n
	s.by[caller] += n
	return nil
}

// Give returns n to the budget.
func (s *Shares) Give(caller string, n int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.used -= n
	s.by[caller] -= n
	if s.by[caller] == 0 {
		delete(s.by, caller)
	}
}

func tooMany(status int, format string, args ...any) error {
	return &Fault{Status: status, Code: CodeTooMany, Message: fmt.Sprintf(format, args...)}
}

// caller returns the key that budgets count by: user and project, or the address of an
// unauthenticated client.
func (x *Exchange) caller() string {
	if x.User != "" || x.Project != "" {
		return x.User + "\x00" + x.Project
	}
	return x.address()
}

// address returns the client's address prefix, which connection limits treat as one
// client.
func (x *Exchange) address() string {
	if !x.origin.client.IsValid() {
		return x.Request.RemoteAddr
	}
	return connlimit.PrefixOf(x.origin.client).String()
}

// Waiting returns the context for a question to the service that knows the users. That
// service bounds how many questions of one address wait.
func (x *Exchange) Waiting() context.Context { return auth.From(x.Context(), x.address()) }

// ChargeBodyTo makes the request's body count against another budget.
func (x *Exchange) ChargeBodyTo(s *Shares) { x.bodies = s }

// chooseBudget picks the budget for the body by the caller, unless the request has one.
func (x *Exchange) chooseBudget() {
	switch {
	case x.bodies != nil:
	case x.Operates(): //mutant:bodies-of-users-hold-up-operators
		x.bodies = x.mw.ofOperators
	case x.known:
		x.bodies = x.mw.ofUsers
	default:
		x.bodies, x.MaxBody = x.mw.ofStrangers, min(x.MaxBody, maxBodyOfStranger)
	}
}

// hold reserves n of a budget until the request ends.
func (x *Exchange) hold(of *Shares, n int64) error {
	caller := x.caller()
	if err := of.Take(caller, n); err != nil {
		return err
	}
	x.held = append(x.held, func() { of.Give(caller, n) })
	return nil
}

// Release returns everything that the request has reserved.
func (x *Exchange) Release() {
	for _, give := range x.held {
		give()
	}
	x.held = nil
}

// Pacer limits the write rate of each project.
type Pacer struct {
	rate  rate.Limit // 0 means no limit
	burst int

	mu sync.Mutex
	by map[string]*pace
}

type pace struct {
	limiter *rate.Limiter
	last    time.Time // time of the last write
}

// NewPacer returns a pacer. A rate of 0 means no limit.
func NewPacer(perSecond, burst int) *Pacer {
	return &Pacer{rate: rate.Limit(perSecond), burst: burst, by: map[string]*pace{}}
}

// Allow reports whether a project may write now. To bound memory, the pacer forgets the
// project whose last write is the oldest.
func (p *Pacer) Allow(project string, now time.Time) bool {
	if p.rate == 0 {
		return true
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	of, ok := p.by[project]
	if !ok {
		p.makeRoom()
		of = &pace{limiter: rate.NewLimiter(p.rate, p.burst)}
		p.by[project] = of
	}
	of.last = now
	return of.limiter.AllowN(now, 1) //mutant:writes-not-paced
}

func (p *Pacer) makeRoom() {
	if len(p.by) < maxPaced { //mutant:paces-without-bound
		return
	}
	oldest := ""
	for project, of := range p.by {
		if first, ok := p.by[oldest]; !ok || of.last.Before(first.last) {
			oldest = project
		}
	}
	delete(p.by, oldest)
}

// Operates reports whether the caller is an administrator or an operator. The limits on
// requests and writes do not apply to them.
func (x *Exchange) Operates() bool { return x.Admin || slices.Contains(x.roles, auth.RoleOperator) }
