package fsm

import (
	"fmt"
	"iter"
	"slices"
	"strings"
	"unicode"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// Site is a site of a cluster as its members found it. It holds the identity of the
// storage to which the site is bound, and that storage's last report.
type Site struct {
	Cluster   string     `cbor:"1,keyasint"`
	BackendID string     `cbor:"2,keyasint"`
	Identity  string     `cbor:"3,keyasint"`
	Seen      SiteReport `cbor:"4,keyasint"`
	BoundBy   string     `cbor:"5,keyasint,omitempty"` // the member whose report bound it
	BoundAt   Time       `cbor:"6,keyasint,omitempty"`
	Reporter  string     `cbor:"7,keyasint,omitempty"` // the member that reported Seen
	SeenAt    Time       `cbor:"8,keyasint,omitempty"`
	Index     uint64     `cbor:"9,keyasint,omitempty"`            // log index of its last change
	Discard   bool       `cbor:"10,keyasint,omitempty" since:"3"` // an operator has given up what Seen says is set aside
}

// SiteReport is a driver's report on one site that it reaches.
type SiteReport struct {
	BackendID  string `cbor:"1,keyasint"`
	Identity   string `cbor:"2,keyasint"`           // permanent identity of the storage
	Epoch      uint64 `cbor:"3,keyasint,omitempty"` // with Claim: the greatest fencing token that the site has seen
	Claim      uint64 `cbor:"4,keyasint,omitempty"`
	InUse      bool   `cbor:"5,keyasint,omitempty"` // the site takes writes
	SinceEpoch uint64 `cbor:"6,keyasint,omitempty"` // with SinceClaim: the token under which it was last opened for writes
	SinceClaim uint64 `cbor:"7,keyasint,omitempty"`
	Volumes    uint64 `cbor:"8,keyasint,omitempty"` // volumes at the site
	Aside      Aside  `cbor:"9,keyasint,omitzero" since:"3"`
}

// SiteIdentity is the identity that a member found at a site.
type SiteIdentity struct {
	BackendID string `cbor:"1,keyasint"`
	Identity  string `cbor:"2,keyasint"`
}

// The bounds of a report of sites.
const (
	maxSites    = 64  // of one service, and of one cluster
	maxIdentity = 128 // bytes

	// maxEpochLead is how many epochs a storage may be ahead of the log. Each switch
	// raises the epoch by one, so a greater lead cannot be true. Without this bound, an
	// adoption could use up the last epoch, and the next switch would start again at
	// zero.
	maxEpochLead = 1 << 20
)

type siteTable struct {
	sites      tree.Map[string, *Site]  // cluster/backend id
	identities tree.Map[string, string] // identity of a storage -> key in sites
}

func (t *siteTable) copyFrom(s *State) {
	t.sites = tree.Copy(s.sites)
	t.identities = tree.Copy(s.identities)
}

func (t *siteTable) sections(s *State) []section {
	return []section{sectionOf(17, t.sites, s.restoreSite)}
}

// Sites yields the sites of a cluster that are bound to a storage, by backend id.
func (s *State) Sites(cluster string) iter.Seq[Site] {
	return func(yield func(Site) bool) {
		tree.EachChild(s.sites, cluster, func(_ string, site *Site) bool { return yield(*site) })
	}
}

// Site returns a site of a cluster, if it is bound to a storage.
func (s *State) Site(cluster, backendID string) (Site, bool) {
	return deref(s.sites.Get(tree.ChildKey(cluster, backendID)))
}

// ReportSites reports the storage identity of every site that a member reaches. The first
// report of a run replaces the member's earlier ones, and later reports add to it. The
// first identity that is reported for a site binds the site. If a member finds another
// identity there, [State.Foreign] explains why that member may not work on its storage, and
// the member binds no other site.
type ReportSites struct {
	Host  string       `cbor:"1,keyasint"`
	Sites []SiteReport `cbor:"2,keyasint,omitempty"` // sites that the member reaches, by backend id
	More  bool         `cbor:"3,keyasint,omitempty"` // add to the previous report
}

func (c ReportSites) service() string { return c.Host }

func (c ReportSites) apply(s *State, m Meta) error {
	old, ok := s.services.Get(c.Host)
	if !ok {
		return serviceNotFound(c.Host)
	}
	if err := c.check(); err != nil {
		return err
	}
	if err := c.checkEpochs(s, old.ClusterName()); err != nil {
		return err
	}

	svc := new(*old)
	svc.Sites = c.found(old)
	if len(svc.Sites) > maxSites {
		return tooManySites(len(svc.Sites))
	}
	s.putService(svc, m)

	// Handle the sites that are already bound first. They show whether the member has found the cluster's
	// storage, and only then may it bind the free sites.
	var free []SiteReport
	for _, r := range c.Sites {
		if _, bound := s.Site(svc.ClusterName(), r.BackendID); bound || !s.has(distrustsForeign) {
			s.bind(svc, r, m)
		} else {
			free = append(free, r)
		}
	}
	if s.Foreign(svc.Host) != nil { // its other sites are not the cluster's either //mutant:foreign-member-binds
		free = nil
	}
	for _, r := range free {
		s.bind(svc, r, m)
	}

	s.sitesReported(svc.ClusterName(), m)
	return nil
}

// screen bounds the sites of a cluster, because they stay bound after a later report.
func (c ReportSites) screen(s *State) error {
	svc, _ := s.Service(c.Host)
	count := len(slices.Collect(s.Sites(svc.ClusterName())))
	for _, r := range c.Sites {
		if _, bound := s.Site(svc.ClusterName(), r.BackendID); !bound {
			count++
		}
	}
	if count > maxSites { //mutant:sites-without-bound
		return tooManySites(count)
	}
	return nil
}

// found returns all identities that the member has found so far.
func (c ReportSites) found(old *Service) []SiteIdentity {
	all := map[string]bool{}
	var found []SiteIdentity
	for _, r := range c.Sites {
		all[r.BackendID] = true
		found = append(found, SiteIdentity{BackendID: intern(r.BackendID), Identity: intern(r.Identity)})
	}
	for _, id := range old.Sites {
		if c.More && !all[id.BackendID] {
			found = append(found, id)
		}
	}
	slices.SortFunc(found, func(a, b SiteIdentity) int { return strings.Compare(a.BackendID, b.BackendID) })
	return found
}

func tooManySites(n int) error {
	return refuseField(ErrTooLarge, TooManyItems, "sites", n, maxSites)
}

func (c ReportSites) check() error {
	if len(c.Sites) > maxSites {
		return tooManySites(len(c.Sites))
	}
	for i, r := range c.Sites {
		if err := checkName("backend_id", r.BackendID); err != nil {
			return err
		}
		if r.Identity == "" || len(r.Identity) > maxIdentity || strings.ContainsFunc(r.Identity, func(c rune) bool { return c == unicode.ReplacementChar || !unicode.IsGraphic(c) }) {
			return refuseField(ErrInvalid, SiteIdentityInvalid, "identity", r.Identity, r.BackendID, maxIdentity)
		}
		if i > 0 && c.Sites[i-1].BackendID >= r.BackendID {
			return refuseField(ErrInvalid, SitesNotSorted, "backend_id", r.BackendID)
		}
	}
	return nil
}

// checkEpochs rejects a report with a token that no switch can have produced.
func (c ReportSites) checkEpochs(s *State, cluster string) error {
	cl, ok := s.clusters.Get(cluster)
	if !ok {
		return nil
	}
	for _, r := range c.Sites {
		if most := cl.Epoch + maxEpochLead; max(r.Epoch, r.SinceEpoch) > most { //mutant:epochs-reported-without-bound
			return refuseField(ErrInvalid, SiteEpochInvalid, "epoch", max(r.Epoch, r.SinceEpoch), r.BackendID, cluster, cl.Epoch, maxEpochLead).allowing(fmt.Sprint("..", most))
		}
	}
	return nil
}

// bind binds a site to the storage that a member found there, or updates the storage's
// last report.
func (s *State) bind(svc *Service, r SiteReport, m Meta) {
	key := tree.ChildKey(svc.ClusterName(), r.BackendID)
	site := &Site{Cluster: svc.ClusterName(), BackendID: intern(r.BackendID), Identity: intern(r.Identity), BoundBy: svc.Host, BoundAt: m.At}

	if old, bound := s.sites.Get(key); bound {
		switch {
		case old.Identity == r.Identity:
			site = new(*old)
		case !s.outvoted(old, r.Identity): //mutant:site-bound-by-one-word
			return
		}
	}

	// One storage cannot be two sites.
	if other, taken := s.identities.Get(r.Identity); taken && other != key { //mutant:one-storage-two-sites
		return
	}

	s.unbind(key)

	// An operator's consent to discard quarantined copies ends when those copies change.
	site.Discard = site.Discard && site.Seen.Aside.Mark == r.Aside.Mark //mutant:consent-covers-later-data
	if site.Seen.InUse && !r.InUse && r.hasGreaterToken(site.Seen) {
		s.siteClosed(site, m)
	}

	site.Seen, site.Reporter, site.SeenAt, site.Index = r, svc.Host, m.At, m.Index
	s.restoreSite(site)
	s.siteFound(site, svc, m)
}

// outvoted reports whether more members found the given identity than the one to which
// the site is bound. It applies only to a cluster that has never stored anything. There
// the binding came from the member that started first, which may be wrong.
func (s *State) outvoted(site *Site, identity string) bool {
	cl, ok := s.clusters.Get(site.Cluster)
	if !ok || s.storesData(site.Cluster) || cl.Epoch != 1 || cl.Held || cl.Failover != "" {
		return false
	}
	votes := 0
	for svc := range s.Members(site.Cluster) {
		switch svc.found(site.BackendID) {
		case identity:
			votes++
		case site.Identity:
			votes--
		}
	}
	return votes > 0 //mutant:unbound-by-a-minority
}

// found returns the identity that a member found at a site. It is empty if the member did
// not reach the site.
func (v *Service) found(backendID string) string {
	for _, id := range v.Sites {
		if id.BackendID == backendID {
			return id.Identity
		}
	}
	return ""
}

func (s *State) restoreSite(site *Site) {
	key := tree.ChildKey(site.Cluster, site.BackendID)
	s.sites.Set(key, site)
	s.identities.Set(site.Identity, key)
}

func (s *State) unbind(key string) {
	if old, ok := s.sites.Delete(key); ok {
		s.identities.Delete(old.Identity)
	}
}

// unbindAll forgets the sites of a cluster that is being removed.
func (s *State) unbindAll(cluster string) {
	var keys []string
	tree.EachChild(s.sites, cluster, func(key string, _ *Site) bool {
		keys = append(keys, key)
		return true
	})
	for _, key := range keys {
		s.unbind(key)
	}
}

// Foreign returns why a service may not work on the storage that its member found: the
// storage belongs to another site or cluster, or the site is bound to another storage. It
// returns nil if the service may.
func (s *State) Foreign(host string) *Refusal {
	svc, ok := s.services.Get(host)
	if !ok {
		return nil
	}
	for _, id := range svc.Sites {
		if problem := s.foreignAt(svc, id); problem != nil {
			return problem
		}
	}
	return nil
}

func (s *State) foreignAt(svc *Service, found SiteIdentity) *Refusal {
	key := tree.ChildKey(svc.ClusterName(), found.BackendID)
	bound, ok := s.sites.Get(key)
	if ok && bound.Identity == found.Identity {
		return nil
	}
	if taken, elsewhere := s.identities.Get(found.Identity); elsewhere && taken != key {
		other, _ := s.sites.Get(taken)
		if ok {
			return refuseField(ErrForeign, StorageMisplaced, "host", svc.Host, found.Identity, found.BackendID, svc.ClusterName(), bound.Identity, other.BackendID, other.Cluster, svc.Node)
		}
		return refuseField(ErrForeign, StorageOfAnotherSite, "host", svc.Host, found.Identity, found.BackendID, other.BackendID, other.Cluster, svc.Node)
	}
	if !ok {
		return nil
	}
	return refuseField(ErrForeign, SiteOfAnotherStorage, "host", svc.Host, found.Identity, found.BackendID, svc.ClusterName(), bound.Identity, svc.Node)
}

// admitStorage rejects a service that found storage other than its cluster's, or did not
// reach the active site.
func (s *State) admitStorage(svc *Service, cl *Cluster) error {
	for _, id := range svc.Sites {
		if bound, ok := s.sites.Get(tree.ChildKey(cl.Name, id.BackendID)); !ok || bound.Identity != id.Identity { //mutant:foreign-admitted
			return ErrForeign
		}
	}
	if _, bound := s.sites.Get(tree.ChildKey(cl.Name, cl.ActiveBackendID)); bound && svc.found(cl.ActiveBackendID) == "" {
		return ErrForeign
	}
	return nil
}

// SitesShown reports whether the state already reflects a report: every free site that
// the member may bind is bound, and an adoption would show what the storage says now.
func (s *State) SitesShown(c ReportSites) bool {
	svc, ok := s.services.Get(c.Host)
	if !ok || !slices.Equal(c.found(svc), svc.Sites) {
		return false
	}
	for _, r := range c.Sites {
		site, bound := s.sites.Get(tree.ChildKey(svc.ClusterName(), r.BackendID))
		if _, taken := s.identities.Get(r.Identity); !bound && !taken && s.Foreign(c.Host) == nil {
			return false
		}
		cl, ok := s.clusters.Get(svc.ClusterName())
		if ok && bound && site.Identity == r.Identity && site.Seen != r && (s.isUnknownToken(cl, r) || s.isUnknownToken(cl, site.Seen) || cl.Unadopted) { //mutant:adoption-shows-old-counts
			return false
		}
	}
	return true
}

// SitesCurrent reports whether the state also reflects the report's tokens and its active
// site, which people see. Do not wait for it before a switch, because that would add one
// more commit.
func (s *State) SitesCurrent(c ReportSites) bool {
	if !s.SitesShown(c) {
		return false
	}
	svc, _ := s.services.Get(c.Host)
	for _, r := range c.Sites {
		site, bound := s.sites.Get(tree.ChildKey(svc.ClusterName(), r.BackendID))
		if !bound || site.Identity != r.Identity {
			continue
		}
		if r.Volumes = site.Seen.Volumes; site.Seen != r { //mutant:sites-shown-as-they-were
			return false
		}
	}
	return true
}

// Aside describes the quarantined copies at a site: data that only this site had when replication was about to
// overwrite them. The driver keeps them until an operator discards them.
type Aside struct {
	Copies uint64 `cbor:"1,keyasint,omitempty"`              // of volumes and snapshots
	Mark   string `cbor:"2,keyasint,omitempty"`              // changes whenever the copies do
	Note   string `cbor:"3,keyasint,omitempty" chars:"4096"` // where they are, for people
}
