package fsm

import (
	"cmp"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// This file corrects the records by what a member finds on the storage. [Survey] says when that is due.

// Awaits reports whether the return of a site makes another survey due.
func (sv Survey) Awaits(site string) bool {
	return slices.Contains(strings.Split(sv.Unseen, "\n"), site)
}

// askSurvey makes a survey due. From is empty unless the storage has moved from that site. The
// cluster must be a copy.
func (s *State) askSurvey(cl *Cluster, from string, index uint64) {
	if s.has(recordsSites) && !s.move.Phase.inward() && s.storesData(cl.Name) {
		from = cmp.Or(cl.Survey.From, from)
		cl.Survey = Survey{AskedIn: index, Moved: from != "", From: from}
	}
}

// surveyOnReturn makes a survey due once a site answers again, if its storage was replaced while it had the only copy of
// a volume. Otherwise a failback would show that volume as available.
func (s *State) surveyOnReturn(cl *Cluster, site string, m Meta) {
	hasOnlyCopy := false
	tree.EachChild(s.boundVolumes, tree.ChildKey(cl.Name, site), func(string, struct{}) bool {
		hasOnlyCopy = true
		return false
	})
	tree.EachChild(s.retained, cl.Name, func(_, id string) bool {
		v, _ := s.stored(id)
		hasOnlyCopy = hasOnlyCopy || (!v.Replicated && v.BackendID == site)
		return !hasOnlyCopy
	})
	if !hasOnlyCopy || cl.Survey.Awaits(site) || !s.has(surveysNewStorage) { //mutant:lost-volume-returns-with-new-storage
		return
	}
	next := new(*cl)
	next.Survey.Unseen = strings.TrimPrefix(cl.Survey.Unseen+"\n"+site, "\n")
	s.putCluster(next, m)
}

// GroupFound says at which site the storage has a replication group open.
type GroupFound struct {
	ID   string `cbor:"1,keyasint"`
	Site string `cbor:"2,keyasint,omitempty"` // empty: at none of the sites that answer
}

// VolumeFound says where the storage has the newest data of a volume.
type VolumeFound struct {
	VolumeUpdate

	ID         string `cbor:"1,keyasint"`
	Site       string `cbor:"2,keyasint,omitempty"` // empty: at none of the sites that answer
	Closed     bool   `cbor:"3,keyasint,omitempty"` // only a failover to Site makes it writable
	Size       int64  `cbor:"4,keyasint,omitempty"` // GiB; 0 if the driver does not know
	Replicated *bool  `cbor:"5,keyasint,omitempty"` // nil if the driver does not know
}

// SnapshotFound says whether a site has a snapshot.
type SnapshotFound struct {
	ID     string `cbor:"1,keyasint"`
	Site   string `cbor:"2,keyasint"`
	Absent bool   `cbor:"3,keyasint,omitempty"`
}

// ReportFound corrects records by what a member has found on the storage. A survey takes as many
// of these commands as it needs, the groups first. Without a survey it only names snapshots.
type ReportFound struct {
	Host      string          `cbor:"1,keyasint"`
	Epoch     uint64          `cbor:"2,keyasint"`           // under which the driver was asked
	Survey    uint64          `cbor:"3,keyasint,omitempty"` // see [Survey.AskedIn]
	Unreached []string        `cbor:"4,keyasint,omitempty"` // sites that did not answer
	Groups    []GroupFound    `cbor:"5,keyasint,omitempty" items:"2000"`
	Volumes   []VolumeFound   `cbor:"6,keyasint,omitempty" items:"2000"`
	Snapshots []SnapshotFound `cbor:"7,keyasint,omitempty" items:"2000"`
	Done      bool            `cbor:"8,keyasint,omitempty"` // the survey ends
	Returned  string          `cbor:"9,keyasint,omitempty"` // a site that answers again, see [Survey.Awaits]

	Owners []Owner `cbor:"10,keyasint,omitempty" json:",omitempty" since:"4" items:"2000"` // of volumes, as the storage has kept them
}

func (c ReportFound) service() string { return c.Host }

func (c ReportFound) apply(s *State, m Meta) error {
	cl, err := c.checkedCluster(s)
	if err != nil {
		return err
	}

	// The groups come first, because a volume is judged by the site of its group.
	for _, found := range c.Groups {
		if g, changed := c.correctedGroup(s, cl, found, m); changed {
			s.putGroup(g, m)
		}
	}

	for _, found := range c.Owners {
		if cluster, _ := s.clusterOfVolume(found.ID); cluster == cl.Name && s.ownerIsNews(found) {
			s.learnOwner(found)
			s.enforceOwner(found, m) //mutant:owner-at-the-storage-ignored
		}
	}

	for _, found := range c.Volumes {
		if v, changed := c.correctedVolume(s, cl, found); changed {
			s.putCorrectedVolume(v, m)
		}
	}

	for _, found := range c.Snapshots {
		if sn, changed := s.correctedSnapshot(cl, found); changed {
			s.putSnapshot(sn, m)
		}
	}

	c.advanceSurvey(s, new(*cl), m)
	return nil
}

// advanceSurvey ends the survey of a cluster, or makes the next one due. The cluster must be a copy.
func (c ReportFound) advanceSurvey(s *State, cl *Cluster, m Meta) {
	switch {
	case c.Done:
		s.endSurveyedDoubts(cl, c.Unreached)
		cl.Survey = Survey{Unseen: strings.Join(c.Unreached, "\n")}
	case c.Returned != "" && cl.Survey.Awaits(c.Returned):
		cl.Survey = Survey{}
		s.askSurvey(cl, "", m.Index) //mutant:returned-site-not-surveyed
	default:
		return
	}
	s.putCluster(cl, m)
}

// checkedCluster returns the cluster of the report, unless the storage may have changed since.
func (c ReportFound) checkedCluster(s *State) (*Cluster, error) {
	svc, ok := s.services.Get(c.Host)
	if !ok {
		return nil, serviceNotFound(c.Host)
	}
	cl, ok := s.clusters.Get(svc.ClusterName())
	if !ok || cl.Epoch != c.Epoch { //mutant:finding-of-another-epoch
		return nil, refuse(ErrStale, EpochNotCommitted, c.Epoch)
	}
	onlySnapshots := len(c.Groups)+len(c.Volumes)+len(c.Owners) == 0
	if c.Survey == 0 && !c.Done && onlySnapshots {
		return cl, nil
	}

	// Any other report must belong to the survey that is due, at a site that is certain.
	ofDueSurvey := c.Survey != 0 && c.Survey == cl.Survey.AskedIn
	f, unfinished := s.unfinished(cl.Name)
	beforeSwitch := unfinished && f.Phase != Switching
	if !ofDueSurvey || cl.Held || beforeSwitch {
		return nil, overtaken()
	}
	return cl, nil
}

// News returns a report without the findings that would change nothing.
func (s *State) News(c ReportFound) ReportFound {
	cl, err := c.checkedCluster(s)
	if err != nil {
		return c // the state will refuse it
	}
	c.Groups = findingsWithEffect(c.Groups, func(f GroupFound) (*Group, bool) {
		return c.correctedGroup(s, cl, f, Meta{})
	})
	c.Volumes = findingsWithEffect(c.Volumes, func(f VolumeFound) (*Volume, bool) {
		return c.correctedVolume(s, cl, f)
	})
	c.Owners = findingsWithEffect(c.Owners, func(f Owner) (Owner, bool) {
		return f, s.ownerIsNews(f)
	})
	c.Snapshots = findingsWithEffect(c.Snapshots, func(f SnapshotFound) (*Snapshot, bool) {
		return s.correctedSnapshot(cl, f)
	})
	return c
}

func findingsWithEffect[F, R any](findings []F, correct func(F) (R, bool)) (news []F) {
	for _, f := range findings {
		if _, changed := correct(f); changed {
			news = append(news, f)
		}
	}
	return news
}

// unreachedSite returns the site that must have what was not found: the first of the likely ones
// that did not answer, or else any that did not. It is empty if all have answered.
func (c ReportFound) unreachedSite(likely ...string) string {
	for _, site := range slices.Concat(likely, c.Unreached) {
		if slices.Contains(c.Unreached, site) {
			return site
		}
	}
	return ""
}

// correctedGroup returns the corrected record of a group.
func (c ReportFound) correctedGroup(s *State, cl *Cluster, found GroupFound, m Meta) (_ *Group, changed bool) {
	g, err := s.editGroup(found.ID)
	if err != nil || g.Cluster != cl.Name || !g.Replicated {
		return nil, false
	}
	recorded := cl.siteOf(g).backend
	site := cmp.Or(found.Site, c.unreachedSite(recorded, cl.Survey.From), recorded)
	if site == recorded {
		return nil, false
	}

	// Unless a failover has happened, a silent site keeps its group. The site that answers may have been left open.
	if !cl.Survey.Moved && slices.Contains(c.Unreached, recorded) {
		return nil, false
	}
	g.Switch = GroupSwitch{BackendID: intern(site), Epoch: cl.Epoch, At: m.At, Own: true}
	return g, true
}

// correctedVolume returns the corrected record of a volume. An operation that is owed decides by itself.
func (c ReportFound) correctedVolume(s *State, cl *Cluster, found VolumeFound) (_ *Volume, changed bool) {
	v, _, err := s.editVolume(found.ID)
	if err != nil || v.ClusterName() != cl.Name || v.busy() || v.unadopted() {
		return nil, false
	}

	// Ignore a finding that proves nothing.
	active := cl.siteOf(s.replicaGroup(v)).backend
	staysUncreated := v.Uncreated && (found.Site == "" || s.refusedByDriver(v.ID, "") || s.failedInCinder(v))
	isOlderCopy := !cl.Survey.Moved && c.foundOlderCopy(v, found, active)
	if slices.Contains(c.Unreached, active) || staysUncreated || isOlderCopy {
		return v, false
	}

	// A volume that was not found has lost its data only if all sites have answered (G17).
	was := v.facts()
	elsewhere := c.unreachedSite(v.BackendID, cl.Survey.From)
	switch {
	case found.Site != "":
		v.applyFinding(found, active)
	case elsewhere != "": //mutant:unseen-volume-declared-empty
		v.BackendID = intern(elsewhere)
	default:
		v.markDataLost()
	}
	return v, v.facts() != was
}

// foundOlderCopy reports whether the driver found an older copy of a volume that only one site has. If
// that site had an unreplicated volume, the driver would prefer it to a closed copy, and to any
// copy if the site is active.
func (c ReportFound) foundOlderCopy(v *Volume, found VolumeFound, active string) bool {
	if v.BackendID == "" || found.Site == "" || found.Site == v.BackendID {
		return false
	}
	return v.Replicated || slices.Contains(c.Unreached, v.BackendID) || (!found.Closed && v.BackendID != active)
}

// applyFinding gives a volume what the storage says about it. Active is the site that it follows.
func (v *Volume) applyFinding(found VolumeFound, active string) {
	if v.Uncreated {
		v.Status = StatusAvailable
		v.Uncreated = false
		v.Nominal = false
		if v.Partial { //mutant:half-copied-volume-found-whole
			v.Status = StatusError
		}
	}
	// Cinder adds 1 GiB on the storage for the header of an encrypted volume.
	differsByHeader := v.KeyID != "" && found.Size == v.Size+1 && v.Origin != VolumeOrigin{}
	if found.Size > 0 && !differsByHeader {
		v.Size = found.Size
	}
	if found.Replicated != nil {
		v.Replicated = *found.Replicated
	}

	// BackendID names the only site with the newest data. It is empty if the volume follows its cluster.
	v.BackendID = intern(found.Site)
	if v.Replicated && found.Site == active && !found.Closed {
		v.BackendID = ""
		v.FailedEpoch = 0
	}
	v.update(found.VolumeUpdate)
}

// markDataLost records that no site has the data of a volume.
func (v *Volume) markDataLost() {
	v.Status = StatusError //mutant:volume-without-data-looks-whole
	v.Uncreated = true
	v.Nominal = false
	v.Copying = false
	v.BackendID = ""
	v.FailedEpoch = 0
}

// putCorrectedVolume stores a volume whose status was corrected, and keeps it in use for its servers.
func (s *State) putCorrectedVolume(v *Volume, m Meta) {
	if v.Status == StatusAvailable && s.attached(v.ID) {
		v.Status = StatusInUse
		s.followAttachments(v)
	}
	if f, ok := s.failureOf(v.ID, ""); ok && f.Why.Reason == OperationAbandoned {
		s.forgetFailure(v.ID, "")
	}
	s.putVolume(v, m)
}

// refusedByDriver reports whether a driver has failed to create a volume or a snapshot. What the
// storage has under that name may then be incomplete.
func (s *State) refusedByDriver(volume, snapshot string) bool {
	f, ok := s.failureOf(volume, snapshot)
	return ok && f.Why.Reason != OperationAbandoned && (f.Kind == OpCreateVolume || f.Kind == OpCreateSnapshot)
}

// failedInCinder is like refusedByDriver for a volume that was imported as uncreated.
func (s *State) failedInCinder(v *Volume) bool {
	return v.Nominal && s.move.Imported && v.Index < firstOwnPlace
}

// correctedSnapshot returns the corrected record of a snapshot.
func (s *State) correctedSnapshot(cl *Cluster, found SnapshotFound) (_ *Snapshot, changed bool) {
	old, ok := s.snapshots.Get(found.ID)
	if !ok || old.busy() || old.Reference != "" || (found.Absent && len(old.AbsentAt) >= maxSites) {
		return nil, false
	}
	if cluster, _ := s.clusterOfVolume(old.VolumeID); cluster != cl.Name {
		return nil, false
	}
	sn := new(*old)
	sn.AbsentAt = slices.DeleteFunc(slices.Clone(old.AbsentAt), func(site string) bool { return site == found.Site })
	if found.Absent {
		sn.AbsentAt = append(sn.AbsentAt, intern(found.Site))
	} else if _, failed := s.failureOf(sn.VolumeID, sn.ID); sn.Status == StatusError && !sn.Nominal && !failed {
		sn.Status = StatusAvailable // a restore took it for deleted
	}
	return sn, sn.Status != old.Status || len(sn.AbsentAt) != len(old.AbsentAt)
}
