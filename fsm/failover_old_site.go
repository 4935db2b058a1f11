package fsm

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// OldSite is a former primary: a site that a failover has left, and that does not replicate
// again yet. Until it is demoted (closed) it may accept writes, beside the active site. After that
// it has data that no other site has, so only an operator may have it resynchronised.
type OldSite struct {
	Cluster   string       `cbor:"1,keyasint"`
	BackendID string       `cbor:"2,keyasint"`
	State     OldSiteState `cbor:"3,keyasint"`
	Owner     string       `cbor:"4,keyasint,omitempty"` // member that works on the site; the first member if this one has left
	LeftAt    Time         `cbor:"5,keyasint,omitempty"` // time of the switch to another site
	AskedIn   uint64       `cbor:"6,keyasint,omitempty"` // log index of the operator's request to resynchronise the site; 0 without one
	AskedBy   string       `cbor:"7,keyasint,omitempty"`
	Remaining uint64       `cbor:"8,keyasint,omitempty"` // volumes that do not follow yet; counts while resyncing, after the first report
	Note      string       `cbor:"9,keyasint,omitempty"` // what the driver is waiting for

	// DamageRisk is about the volumes that have replaced those of the site.
	DamageRisk DamageRisk `cbor:"10,keyasint,omitzero" json:",omitzero" since:"6"`
}

// OldSiteState says what is due at an old site.
type OldSiteState string

// The states of an old site.
const (
	OldSiteUnreachable OldSiteState = "unreachable" // may accept writes when it returns: must be closed
	OldSiteOpen        OldSiteState = "open"        // accepts writes: must be closed
	OldSiteClosed      OldSiteState = "closed"      // rejects writes: waits for an operator
	OldSiteResyncing   OldSiteState = "resyncing"   // follows the active site again, as an operator asked
	OldSiteForgotten   OldSiteState = "forgotten"   // its storage was replaced or given up: see [ForgetSite]

	// OldSiteProtected says that the old site follows the active one already. No record
	// has this state.
	OldSiteProtected OldSiteState = "protected"
)

type oldSiteTable struct {
	oldSites tree.Map[string, *OldSite] // cluster/backend id
}

func (t *oldSiteTable) copyFrom(s *State) { t.oldSites = tree.Copy(s.oldSites) }

func (t *oldSiteTable) sections(s *State) []section {
	return []section{sectionOf(19, t.oldSites, s.restoreOldSite)}
}

// OldSites yields the old sites of a cluster, by backend id. It yields none if the
// cluster's storage closes and resynchronises its sites by itself.
func (s *State) OldSites(cluster string) iter.Seq[OldSite] {
	return func(yield func(OldSite) bool) {
		tree.EachChild(s.oldSites, cluster, func(_ string, old *OldSite) bool { return yield(*old) })
	}
}

// IsReprotected reports whether replication has resumed to every site that a cluster has left.
func (s *State) IsReprotected(cluster string) bool {
	for range s.OldSites(cluster) {
		return false
	}
	return true
}

func (s *State) oldSite(cluster, backendID string) (*OldSite, bool) {
	return s.oldSites.Get(tree.ChildKey(cluster, backendID))
}

// putOldSite stores a changed copy. The cluster counts as changed too, because its
// readers see the site with it.
func (s *State) putOldSite(old *OldSite, m Meta) {
	s.restoreOldSite(old)
	s.touchCluster(old.Cluster, m)
}

func (s *State) restoreOldSite(old *OldSite) {
	s.oldSites.Set(tree.ChildKey(old.Cluster, old.BackendID), old)
}

// recordOldSites records which sites a cluster failover has left, and in which state the
// executor found the previous one. The state is empty for a storage that closes and
// resynchronises its sites by itself. The new active site needs neither any more.
func (s *State) recordOldSites(f *Failover, was *Cluster, state OldSiteState, m Meta) {
	s.oldSites.Delete(tree.ChildKey(f.Cluster, f.Target)) //mutant:active-site-closed
	if f.Mode == Forced {                                 //mutant:resync-outlives-its-source
		s.endResyncs(f.Cluster, m)
	}
	if state == "" {
		return
	}
	if was.Held {
		s.recordUncertainSites(f, was, m)
	}
	if f.From != f.Target {
		s.recordReportedOldSite(f, f.From, state, m)
	}
}

// recordReportedOldSite records a site in the state in which the executor of f has left it.
func (s *State) recordReportedOldSite(f *Failover, backendID string, state OldSiteState, m Meta) {
	if state == "" || state == OldSiteProtected {
		return
	}
	if state != OldSiteClosed && state != OldSiteOpen { // a later release may know more states
		state = OldSiteUnreachable
	}
	s.addOldSite(f, backendID, state, m)
}

// endResyncs ends the requests to resynchronise old sites after a forced failover or an adoption. The
// operators accepted what is lost compared with the previous site. An old site may now
// have data of that site which the new one lacks.
func (s *State) endResyncs(cluster string, m Meta) {
	for _, old := range slices.Collect(s.OldSites(cluster)) {
		if old.State == OldSiteResyncing {
			s.resetOldSite(&old, OldSiteClosed, old.Owner, m)
		}
	}
}

// recordUncertainSites records the sites that earlier failovers may have promoted. The gates
// were closed since then, and f has decided for another site.
func (s *State) recordUncertainSites(f *Failover, was *Cluster, m Meta) {
	sites := was.uncertainSites()
	if !s.has(recordsSites) {
		sites = s.uncertainInHistory(f.Cluster)
	}
	for _, site := range sites {
		if site != f.Target { //mutant:old-site-not-left
			s.addOldSite(f, site, OldSiteUnreachable, m)
		}
	}
}

// markTargetUncertain records that f may have promoted its target. The cluster must be a copy.
func (s *State) markTargetUncertain(cl *Cluster, f *Failover) {
	if s.has(recordsSites) && f.Group == "" {
		cl.addUncertainSite(f.Target) //mutant:uncertain-site-forgotten
	}
}

func (c *Cluster) addUncertainSite(site string) {
	if !slices.Contains(c.uncertainSites(), site) {
		c.Uncertain = strings.Join(append(c.uncertainSites(), site), "\n")
	}
}

func (c *Cluster) uncertainSites() []string {
	return strings.FieldsFunc(c.Uncertain, func(r rune) bool { return r == '\n' })
}

// addOldSite records a site that f has left. The executor of f becomes responsible for the site.
func (s *State) addOldSite(f *Failover, backendID string, state OldSiteState, m Meta) {
	s.expectClosed(f.Cluster, backendID)
	old := &OldSite{Cluster: f.Cluster, BackendID: intern(backendID), State: state, Owner: f.Executor, LeftAt: m.At}
	old.DamageRisk = f.DamageRisk

	// A completion concerns only a few of the volumes that the site still has.
	if earlier, ok := s.oldSite(f.Cluster, backendID); ok && earlier.State != OldSiteResyncing {
		old.DamageRisk = cmp.Or(earlier.DamageRisk, f.DamageRisk)
	}
	s.putOldSite(old, m)
}

// resetOldSite sets the state and the owner of an old site, and drops any resync request and its progress.
func (s *State) resetOldSite(old *OldSite, state OldSiteState, owner string, m Meta) {
	next := &OldSite{Cluster: old.Cluster, BackendID: old.BackendID, State: state, Owner: owner, LeftAt: old.LeftAt}
	next.DamageRisk = old.DamageRisk
	s.putOldSite(next, m)
}

// expectClosed records the site as not in use. Members report only what has changed, so a member that finds the
// site accepting writes will then report it again.
func (s *State) expectClosed(cluster, backendID string) {
	key := tree.ChildKey(cluster, backendID)
	if site, ok := s.sites.Get(key); ok && site.Seen.InUse { //mutant:opened-again-unnoticed
		next := new(*site)
		next.Seen.InUse = false
		s.sites.Set(key, next)
	}
}

// markOldSiteOpen records that a member found an old site accepting writes. That member can reach the site, so it
// must demote it. A request to resynchronise the site ends, because the site may have new data that the operator
// did not know of.
func (s *State) markOldSiteOpen(cluster, backendID, host string, m Meta) {
	old, ok := s.oldSite(cluster, backendID)
	if !ok || old.State == OldSiteOpen {
		return
	}
	s.resetOldSite(old, OldSiteOpen, host, m)
}

// rediscoverOldSite records that a member found storage at a site that an operator had forgotten.
// It may be the old storage, which may accept writes. So that member closes it.
func (s *State) rediscoverOldSite(cluster, backendID, host string, m Meta) {
	old, ok := s.oldSite(cluster, backendID)
	if !ok || old.State != OldSiteForgotten {
		return
	}
	s.resetOldSite(old, OldSiteUnreachable, host, m)
}

// SiteTask is the work that a member owes at an old site: to resynchronise it if AskedIn
// is set, else to close it. Tasks are comparable.
type SiteTask struct {
	Cluster   string
	BackendID string
	State     OldSiteState // a change is a reason to try again at once
	AskedIn   uint64
}

// OwedSites returns what a member owes at old sites, by backend id. Nothing is owed at a
// closed site before an operator asks, or at a forgotten one.
func (s *State) OwedSites(host string) (tasks []SiteTask) {
	svc, ok := s.services.Get(host)
	if !ok {
		return nil
	}
	for old := range s.OldSites(svc.ClusterName()) {
		if (old.needsDemotion() || old.State == OldSiteResyncing) && s.memberOr(old.Cluster, old.Owner) == host {
			tasks = append(tasks, SiteTask{Cluster: old.Cluster, BackendID: old.BackendID, State: old.State, AskedIn: old.AskedIn})
		}
	}
	return tasks
}

// reassignOldSites hands the work at old sites to another member.
func (s *State) reassignOldSites(from, to string, m Meta) {
	for _, task := range s.OwedSites(from) {
		old, _ := s.oldSite(task.Cluster, task.BackendID)
		next := new(*old)
		next.Owner = to
		s.putOldSite(next, m)
	}
}

// owedSite returns a copy of an old site if host still owes work there, and the epoch is
// the committed one. Otherwise a report about the site is void: the site may be the
// active one by now, or may have been left again.
func (s *State) owedSite(host, backendID string, epoch uint64, due func(*OldSite) bool) (*OldSite, error) {
	svc, ok := s.services.Get(host)
	if !ok {
		return nil, serviceNotFound(host)
	}
	cl, ok := s.clusters.Get(svc.ClusterName())
	if !ok || cl.Epoch != epoch { //mutant:old-site-report-of-another-epoch
		return nil, refuse(ErrStale, EpochNotCommitted, epoch)
	}
	old, ok := s.oldSite(cl.Name, backendID)
	if !ok || !due(old) || s.memberOr(cl.Name, old.Owner) != host {
		return nil, refuse(ErrStale, SiteNotOwed, host, backendID)
	}
	return new(*old), nil
}

// SiteClosed reports that a driver has closed an old site. Epoch is the epoch under which
// the call began.
type SiteClosed struct {
	Host      string `cbor:"1,keyasint"`
	BackendID string `cbor:"2,keyasint"`
	Epoch     uint64 `cbor:"3,keyasint"`
}

func (c SiteClosed) service() string { return c.Host }

func (c SiteClosed) apply(s *State, m Meta) error {
	old, err := s.owedSite(c.Host, c.BackendID, c.Epoch, (*OldSite).needsDemotion)
	if err != nil {
		return err
	}
	s.expectClosed(old.Cluster, old.BackendID)
	old.State = OldSiteClosed
	old.Note = ""
	s.putOldSite(old, m)
	return nil
}

// needsDemotion reports whether the site must still be closed.
func (o *OldSite) needsDemotion() bool {
	return o.State == OldSiteOpen || o.State == OldSiteUnreachable
}

// SiteFailed reports that a driver keeps failing at an old site, and why. Another member
// may reach the site, so the work moves on.
type SiteFailed struct {
	Host      string `cbor:"1,keyasint"`
	BackendID string `cbor:"2,keyasint"`
	Epoch     uint64 `cbor:"3,keyasint"` // epoch under which the driver's call began
	Error     string `cbor:"4,keyasint,omitempty" chars:"4096"`
}

func (c SiteFailed) service() string { return c.Host }

func (c SiteFailed) apply(s *State, m Meta) error {
	old, err := s.owedSite(c.Host, c.BackendID, c.Epoch, func(old *OldSite) bool {
		return old.State == OldSiteOpen || old.State == OldSiteResyncing
	})
	if err != nil {
		return err
	}
	if old.State == OldSiteOpen { // the member that finds it open next reaches it, see markOldSiteOpen
		old.State = OldSiteUnreachable
		s.expectClosed(old.Cluster, old.BackendID)
	}
	old.Owner = s.memberAfter(old.Cluster, c.Host)
	old.Note = c.Error
	s.putOldSite(old, m)
	return nil
}

// SiteResynced reports the progress of an old site's resync. After a report without remaining volumes, the site
// is a replication target like any other.
type SiteResynced struct {
	Host      string `cbor:"1,keyasint"`
	BackendID string `cbor:"2,keyasint"`
	Epoch     uint64 `cbor:"3,keyasint"` // epoch under which the driver's call began
	AskedIn   uint64 `cbor:"4,keyasint"` // see [OldSite]
	Remaining uint64 `cbor:"5,keyasint,omitempty"`
	Note      string `cbor:"6,keyasint,omitempty" chars:"4096"`
}

func (c SiteResynced) service() string { return c.Host }

func (c SiteResynced) apply(s *State, m Meta) error {
	old, err := s.owedSite(c.Host, c.BackendID, c.Epoch, func(old *OldSite) bool {
		return old.State == OldSiteResyncing && old.AskedIn == c.AskedIn
	})
	if err != nil {
		return err
	}
	if c.Remaining == 0 {
		s.oldSites.Delete(tree.ChildKey(old.Cluster, old.BackendID))
		s.touchCluster(old.Cluster, m)
		return nil
	}
	old.Remaining = c.Remaining
	old.Note = c.Note
	s.putOldSite(old, m)
	return nil
}

// ResyncShown reports whether the state already shows a report on a resync.
func (s *State) ResyncShown(c SiteResynced) bool {
	svc, ok := s.services.Get(c.Host)
	if !ok {
		return false
	}
	old, ok := s.oldSite(svc.ClusterName(), c.BackendID)
	return ok && c.Remaining != 0 && old.Remaining == c.Remaining && old.Note == c.Note
}

// ReprotectSite requests that replication to a demoted old site resumes. That discards the site's unreplicated
// writes, so nothing but this request starts it.
type ReprotectSite struct {
	Cluster   string `cbor:"1,keyasint"`
	BackendID string `cbor:"2,keyasint,omitempty"` // empty selects the only old site
	AskedBy   string `cbor:"3,keyasint,omitempty"`

	Epoch uint64 `cbor:"4,keyasint,omitempty" json:",omitempty" since:"7"` // as in [RequestFailover]
}

func (c ReprotectSite) apply(s *State, m Meta) error {
	cl, ok := s.clusters.Get(c.Cluster)
	if !ok {
		return clusterNotFound(c.Cluster)
	}
	if err := cl.checkEpoch(c.Epoch); err != nil {
		return err
	}
	if f, ok := s.unfinished(c.Cluster); ok && f.Phase != Switching {
		return failingOver(f)
	}

	old, err := c.selectOldSite(s, cl)
	if err != nil {
		return err
	}
	switch {
	case old.State == OldSiteResyncing:
		return nil
	case old.State != OldSiteClosed: //mutant:open-site-resynchronised
		return old.unprotectedReason()
	}

	// The resync overwrites the site, so it must not destroy data that are still needed.
	if err := cmp.Or(s.refuseRescuing(c.Cluster, old.BackendID), s.refuseOverwritingIntact(c.Cluster, old.BackendID)); err != nil {
		return err
	}

	s.forgetIntactCopies(c.Cluster, old.BackendID) // those of retained volumes
	next := new(*old)
	next.State = OldSiteResyncing
	next.AskedIn = m.Index
	next.AskedBy = c.AskedBy
	s.putOldSite(next, m)
	return nil
}

// selectOldSite returns the old site that the request names or, if it names none, the only one.
func (c ReprotectSite) selectOldSite(s *State, cl *Cluster) (*OldSite, error) {
	var sites []string
	for old := range s.OldSites(cl.Name) {
		sites = append(sites, old.BackendID)
	}

	name := c.BackendID
	if name == "" && len(sites) == 1 {
		name = sites[0]
	}

	old, ok := s.oldSite(cl.Name, name)
	switch {
	case ok:
		return old, nil
	case name == cl.ActiveBackendID:
		return nil, refuseField(ErrConflict, SiteActive, "backend_id", name, cl.Name).allowing(sites...)
	case len(sites) == 0:
		return nil, refuseField(ErrConflict, SitesProtected, "cluster", cl.Name)
	case name == "":
		return nil, refuseField(ErrInvalid, OldSiteNotNamed, "backend_id", name, cl.Name, len(sites)).allowing(sites...)
	}
	return nil, refuseField(ErrConflict, SiteProtected, "backend_id", name, cl.Name).allowing(sites...)
}

// unprotectedReason returns why a planned failover cannot lead to the site, and what to do.
func (o *OldSite) unprotectedReason() *Refusal {
	switch o.State {
	case OldSiteClosed:
		return refuseField(ErrConflict, SiteUnprotected, "backend_id", o.BackendID, o.Cluster)
	case OldSiteResyncing:
		return refuseField(ErrConflict, SiteResyncing, "backend_id", o.BackendID, o.Cluster)
	case OldSiteForgotten:
		return refuseField(ErrConflict, SiteForgotten, "backend_id", o.BackendID, o.Cluster)
	case OldSiteOpen, OldSiteUnreachable, OldSiteProtected:
	}
	return refuseField(ErrConflict, SiteNotClosed, "backend_id", o.BackendID, o.Cluster, o.State)
}

// checkProtected rejects a failover to an old site that does not follow the active one. A
// planned one would lose data. A forced one is possible for the whole cluster, because
// the active site may be lost. A group alone would open a site that must stay closed.
func (c RequestFailover) checkProtected(s *State, target string) error {
	old, ok := s.oldSite(c.Cluster, target)
	if !ok || (c.Mode == Forced && c.Group == "") { //mutant:planned-to-an-old-site
		return nil
	}
	return old.unprotectedReason()
}

// forgetOldSites forgets the old sites of a cluster that is being removed.
func (s *State) forgetOldSites(cluster string) {
	for _, old := range slices.Collect(s.OldSites(cluster)) {
		s.oldSites.Delete(tree.ChildKey(cluster, old.BackendID))
	}
}
