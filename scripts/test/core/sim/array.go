package sim

import (
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Behaviour is how the array answers a promotion.
type Behaviour int

// The behaviours.
const (
	Succeed    Behaviour = iota // succeeds after the usual time
	Refuse                      // UnableToFailOver: nothing is promoted
	Invalid                     // InvalidReplicationTarget: nothing is promoted
	Break                       // returns an error after promoting the target
	Hang                        // runs until it is cancelled
	LateButYes                  // promotes although its caller has given up
	SomeFail                    // promotes, but reports that about half of the volumes failed
	NotBegin                    // NotBegun: this call changed nothing
	behaviours
)

// String returns the name of a behaviour for the coverage report.
func (b Behaviour) String() string {
	names := [...]string{"succeed", "refuse", "invalid", "break", "hang", "succeed late", "some fail", "not begin"}
	return names[b]
}

// Array is the storage that all drivers of a cluster share. It is also the judge: it
// records calls that should never have reached it. To see them, it remembers tokens but
// does not fence, except after another log has used it (see ahead.go).
type Array struct {
	leases    *leases
	stats     *Coverage
	processes sync.WaitGroup // goroutines that keep driver processes running

	// touch returns since when a node has been in contact with all others, if it is.
	touch func(node string) (since time.Duration, in bool)

	name       string // name of the cluster, used in the identities of its sites
	exclusive  bool   // its driver lacks active/active support
	mu         sync.Mutex
	lastOpener string      // the last service to open an exclusive driver
	rnd        *rand.Rand  // random outcomes; nil: volume calls take opTime and succeed
	next       []Behaviour // behaviour of the next promotions; later ones succeed
	slow       time.Duration
	opTime     time.Duration
	letGo      time.Duration     // time from the end of a call's context until the array returns
	promoted   string            // the site that accepts writes
	groups     map[string]string // the site that accepts writes for each group promoted alone; other groups use promoted
	groupsIn   uint64            // the incarnation that has promoted groups
	groupCalls map[string]string // by host: site of the last call for a volume in a group
	promoteTo  map[uint64]uint64 // by incarnation: epoch of the latest promotion that began and was not refused
	inFlight   map[*call]struct{}
	violations []string
	promotions int
	switches   map[string]uint64 // epoch that each service's running driver was told
	sites      map[string]string // site that each service's running driver uses
	drivers    map[string]*driver
	failed     map[uint64][]string // by claim: volumes that the promotion reported as failed
	calls      int
	refuse     map[string]error // by host: error that FailoverCompleted returns
	freezes    []string         // freeze and thaw calls, in order
	stuck      map[string]bool  // hosts whose calls do not end by themselves
	unopened   map[string]bool  // hosts whose driver cannot open
	tokens     tokens
	old        oldSites
	contents   contents
	copies     map[string]bool // of drills; nil if the drivers cannot drill

	usesLocks   bool
	lockHolders map[*driver]bool
}

// callKind is the kind of a driver call.
type callKind string

const (
	promoteCall callKind = "promotion" // includes demotion, which also changes the site that accepts writes
	volumeCall  callKind = "volume call"
	switchCall  callKind = "failover completed"
	freezeCall  callKind = "freeze"
	siteCall    callKind = "call for an old site"
)

type call struct {
	driver *driver
	host   string
	kind   callKind
	epoch  uint64
	claim  uint64
	work   string // work that only one member may do at a time; empty: no restriction
	group  string // group of the volume
	site   string // site in the request for a volume in a group
	slept  int    // number of suspensions of the machine when the call began
	survey bool   // a promotion that repeats the last one, to learn where the volumes are
	fenced bool   // another member has promoted meanwhile, so storage with fencing tokens would reject this call
}

// active reports whether a call may be changing the storage. A call from a suspended
// machine does not.
func (c *call) active() bool { return !c.driver.agent.machineStopped() }

func newArray(name string, l *leases, stats *Coverage) *Array {
	return &Array{
		name:   name,
		leases: l, stats: stats, promoteTo: map[uint64]uint64{}, lockHolders: map[*driver]bool{},
		touch:    func(string) (time.Duration, bool) { return 0, true },
		promoted: fsm.DefaultBackendID, slow: 300 * time.Millisecond, opTime: 20 * time.Millisecond, letGo: 200 * time.Millisecond,
		groups: map[string]string{}, groupCalls: map[string]string{},
		inFlight: map[*call]struct{}{}, switches: map[string]uint64{}, sites: map[string]string{}, drivers: map[string]*driver{},
		failed: map[uint64][]string{}, refuse: map[string]error{}, stuck: map[string]bool{}, unopened: map[string]bool{},
		tokens: tokens{seen: map[string]driverhost.Token{}, since: map[string]driverhost.Token{}, shown: map[uint64]driverhost.Token{}, ahead: map[driverhost.Token]bool{}},
		old:    newOldSites(), contents: contents{data: map[string]string{}, destroyed: map[string]bool{}},
	}
}

// Violations returns descriptions of the violated guarantees.
func (a *Array) Violations() []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.violations)
}

// Promotions returns the number of promotion calls.
func (a *Array) Promotions() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.promotions
}

// Calls returns the number of volume calls.
func (a *Array) Calls() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.calls
}

// Freezes returns the freeze and thaw calls, in order.
func (a *Array) Freezes() []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.freezes)
}

// Next sets the behaviour of the next promotions.
func (a *Array) Next(b ...Behaviour) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.next = b
}

// Moody makes volume calls randomly slow, fail, hang, or succeed after their caller gave
// up.
func (a *Array) Moody(rnd *rand.Rand, letGo time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.rnd, a.letGo = rnd, letGo
}

// RefuseSwitch makes FailoverCompleted return err for a host. A nil error ends that.
func (a *Array) RefuseSwitch(host string, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.refuse[host] = err
}

// Stick makes a host's volume calls run until they are cancelled, and its
// FailoverCompleted until the next Stick with false.
func (a *Array) Stick(host string, stuck bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.stuck[host] = stuck
}

// Heal ends all configured misbehaviour.
func (a *Array) Heal() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.next, a.rnd, a.old.away = nil, nil, false
	clear(a.refuse)
	clear(a.stuck)
}

func (a *Array) isStuck(host string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.stuck[host]
}

// Promoted returns the site that accepts writes.
func (a *Array) Promoted() string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.promoted
}

func (a *Array) promoting() string {
	a.mu.Lock()
	defer a.mu.Unlock()
	for c := range a.inFlight {
		if c.kind == promoteCall {
			return c.host
		}
	}
	return ""
}

// Busy reports whether a volume call from host is running.
func (a *Array) Busy(host string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	for c := range a.inFlight {
		if c.host == host && c.kind == volumeCall {
			return true
		}
	}
	return false
}

func (a *Array) toldEpoch(host string) uint64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.switches[host]
}

func (a *Array) site(host string) string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.sites[host]
}

// failedUnder returns the volumes that the promotion under a claim reported as failed,
// sorted.
func (a *Array) failedUnder(claim uint64) []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.failed[claim])
}

// enter records the start of a call, and checks whether the call is allowed. The checks do
// not rely on the product's own state. They use the leases that the network has seen
// granted, and the sites that the array was told to promote.
func (a *Array) enter(c *call) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.g4LeasedCall(c)
	if a.fences(c) {
		return driverhost.ErrFenced
	}
	a.leftBehindIsFenced(c)
	a.g3SingleSite(c)
	a.g10ToldBeforeServing(c)
	a.g16OnePromotion(c)
	a.g16OneWorker(c)
	switch c.kind {
	case promoteCall:
		a.promotions++
		a.promoteTo[c.in().number] = c.epoch
	case volumeCall:
		a.calls++
	case switchCall, freezeCall, siteCall:
	}
	a.stats.Add("driver: "+string(c.kind), 1)
	a.inFlight[c] = struct{}{}
	a.see(c)
	return nil
}

func (a *Array) leave(c *call) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.inFlight, c)
	a.g4CallsEnd(c)
}

func (a *Array) behaviour() (Behaviour, time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	b := Succeed
	if len(a.next) > 0 {
		b, a.next = a.next[0], a.next[1:]
	}
	a.stats.Add("promotion: "+b.String(), 1)
	return b, a.slow
}

// promote makes the target accept writes, for one group or for the whole backend.
func (a *Array) promote(c *call, req driverhost.FailoverRequest) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.fences(c) {
		return driverhost.ErrFenced
	}
	a.leftBehindIsFenced(c)
	a.tokens.show(c)
	if req.Group == "" {
		if in := c.in().number; in != a.groupsIn { // a recovered log may not know the groups
			clear(a.groups)
			a.groupsIn = in
		}
		a.plannedToProtected(req)
		a.leaveFor(req)
		a.promoted, a.tokens.since[req.Target] = req.Target, req.Token
	}
	for _, m := range req.Groups {
		a.groups[m.ID] = m.Target
	}
	return nil
}

// reportFailed records the volumes that the promotion under a claim reports as failed.
func (a *Array) reportFailed(claim uint64, volumes []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.failed[claim] = slices.Sorted(slices.Values(volumes))
}
