package fsm

import (
	"cmp"
	"time"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// A backup is restored into a running deployment through the log: first its parts, then
// one command that makes it the state. So every node changes at the same entry, and a
// crash before that entry leaves the old state.
//
// Only the records that users have made come from the backup, and newer ones stay. What the nodes know about
// each other and about the storage stays, because that is still true: nodes, services,
// the site of every cluster, failovers, the ids of requests, and what repair_restore_facts.go names.

const (
	// MaxBackupPart is the maximum size of a [BackupPart] in bytes.
	MaxBackupPart = 512 << 10
	// MaxBackup is the maximum size of a backup that the log takes, in bytes. Every node
	// keeps it in memory until it is restored.
	MaxBackup = 1 << 30
	// partsKeptFor is how long the state keeps the parts of an abandoned restore.
	partsKeptFor = Time(time.Hour / time.Microsecond)
)

// BackupPart adds a part of a backup to the state. No reader sees it before
// [RestoreBackup]. The parts come in order. The first one drops those of an earlier
// restore.
type BackupPart struct {
	Restore string `cbor:"1,keyasint"` // id that all parts of one restore share
	Offset  uint64 `cbor:"2,keyasint,omitempty"`
	Part    []byte `cbor:"3,keyasint" items:"524288"`
}

// backupPart is a part with the time of its entry.
type backupPart struct {
	BackupPart
	At Time `cbor:"4,keyasint,omitempty"`
}

func (c BackupPart) apply(s *State, m Meta) error {
	if c.Offset == 0 {
		s.parts = tree.New[uint64, *backupPart]()
	}
	if c.Offset != s.partsEnd(c.Restore) {
		return refuse(ErrStale, BackupIncomplete)
	}
	if size := c.Offset + uint64(len(c.Part)); size > MaxBackup {
		return refuse(ErrTooLarge, BackupTooLarge, MaxBackup)
	}
	if len(c.Part) > 0 {
		s.parts.Set(c.Offset, &backupPart{BackupPart: c, At: m.At})
	}
	return nil
}

type partTable struct {
	parts tree.Map[uint64, *backupPart] // of a backup that is being restored, by offset
}

func (t *partTable) copyFrom(s *State) { t.parts = tree.Copy(s.parts) }

func (t *partTable) sections(*State) []section {
	return []section{sectionOf(21, t.parts, func(v *backupPart) { t.parts.Set(v.Offset, v) })}
}

// partsEnd returns how many bytes of a restore's backup are there.
func (s *State) partsEnd(restore string) uint64 {
	if _, last, ok := s.parts.Max(); ok && last.Restore == restore {
		return last.Offset + uint64(len(last.Part))
	}
	return 0
}

// forgetParts drops the parts of a restore that was given up long ago.
func (s *State) forgetParts(now Time) {
	if _, last, ok := s.parts.Max(); ok && now-last.At > partsKeptFor {
		s.parts = tree.New[uint64, *backupPart]()
	}
}

// RestoreBackup replaces the records that users have made by those of a backup, whose parts
// are in the state. A new incarnation of the deployment begins with it, but unlike
// [Recover] it leaves no node behind. The state rejects it during a failover.
//
// Every member must be told its site again before it serves, under a greater epoch. If a
// cluster has switched since the backup, an operator must adopt its storage first.
type RestoreBackup struct {
	Restore    string `cbor:"1,keyasint"`
	Size       uint64 `cbor:"2,keyasint"` // of the backup in bytes
	Deployment string `cbor:"3,keyasint"` // must be that of the backup
	Node       string `cbor:"4,keyasint"` // the node that the operator asked
	By         string `cbor:"5,keyasint,omitempty"`
	Reason     string `cbor:"6,keyasint,omitempty"`
}

func (c RestoreBackup) apply(s *State, m Meta) error {
	if err := s.refuseFailovers(); err != nil {
		return err
	}
	from, err := c.readBackup(s, m)
	if err != nil {
		return err
	}

	// Bring both states into the same form, so that their records can be compared.
	s.move.Imported = s.move.Imported || from.move.Imported // the backup's records keep their list positions
	from.settleAllResults(m)
	s.settleAllResults(m)
	if s.has(recordsSites) && !from.has(recordsSites) {
		from.recordSites(m)
	}

	// Restore the settings of operators, and then the records of users.
	s.restoreClusters(from, m)
	s.restoreServices(from, m)
	s.restoreRevocations(from)
	if s.has(recordsSites) {
		s.restoreUserRecords(from, m)
	} else {
		s.restoreAsSaved(from, m)
	}
	s.parts = tree.New[uint64, *backupPart]()
	s.cancelOutdatedRuns(m)
	s.restoreDrills(from)

	s.addRecovery(&Recovery{
		Incarnation: nextIncarnation(max(s.Incarnation(), from.Incarnation()), m.At),
		Node:        c.Node,
		Index:       m.Index,
		At:          m.At,
		By:          c.By,
		Reason:      c.Reason,
		Backup:      true,
		Committed:   true,
		Lineage:     s.Lineage(),
	})
	return nil
}

// readBackup returns the state in the backup. The reason for a refusal must not depend on the
// release of this node, so there is one for all that is wrong with the content.
func (c RestoreBackup) readBackup(s *State, m Meta) (*State, error) {
	if c.Size == 0 || s.partsEnd(c.Restore) != c.Size {
		return nil, refuse(ErrStale, BackupIncomplete)
	}
	deployment, from, err := s.readUploadedBackup()
	switch {
	case err != nil:
		return nil, refuse(ErrInvalid, BackupUnreadable)
	case deployment != c.Deployment && from.Format() <= s.Format():
		return nil, refuseField(ErrConflict, BackupOfAnother, "deployment", deployment, c.Deployment)
	}
	return from, s.checkRestorable(from, m.Index)
}

// CheckRestore returns why the present state would refuse to restore a backup of its deployment.
func CheckRestore(backup, now *State) error {
	return cmp.Or(
		now.refuseMoving(RestoreBackup{}),
		now.refuseFailovers(),
		now.checkRestorable(backup, now.index+1),
	)
}

// checkRestorable rejects a backup that the entry at a log index cannot restore.
func (s *State) checkRestorable(from *State, index uint64) error {
	switch {
	case from.Format() > s.Format():
		return refuse(ErrInvalid, BackupUnreadable)
	case from.move.Phase.inward():
		return refuse(ErrConflict, BackupOfAnImport)
	case from.index >= index: // its records would be newer than those that follow
		return refuse(ErrConflict, BackupAhead, from.index, index)
	}
	return nil
}

// refuseFailovers returns an error while any failover is under way.
func (s *State) refuseFailovers() error {
	for cl := range tree.Values(s.clusters) {
		if f, ok := s.unfinished(cl.Name); ok { //mutant:restore-during-a-failover
			return failingOver(f)
		}
	}
	return nil
}

// settleAllResults moves the committed results of failovers into the records of the volumes.
func (s *State) settleAllResults(m Meta) {
	var staged []SettleResults
	for st := range tree.Values(s.staged) {
		if st.Epoch != 0 {
			staged = append(staged, SettleResults{Cluster: st.Cluster, Epoch: st.Epoch, Term: m.Term})
		}
	}
	for _, settle := range staged {
		for { // each command settles one chunk, and is refused when none is left
			if err := settle.apply(s, m); err != nil {
				break
			}
		}
	}
}

// restoreClusters restores what operators have set for clusters, and the clusters that were
// removed since.
func (s *State) restoreClusters(from *State, m Meta) {
	var all []*Cluster
	s.clusters.Scan(func(_ string, now *Cluster) bool {
		all = append(all, new(*now))
		return true
	})

	for _, cl := range all {
		if saved, ok := from.clusters.Get(cl.Name); ok {
			cl.Disabled = saved.Disabled
			cl.DisabledReason = saved.DisabledReason
			cl.Disks = cmp.Or(cl.Disks, saved.Disks) // an older selection would stop the replication of newer instances
			cl.PrimaryName = cmp.Or(cl.PrimaryName, saved.PrimaryName)
			if cl.Frozen != saved.Frozen {
				cl.Frozen = saved.Frozen
				cl.FreezeOwner = s.memberOr(cl.Name, cl.FreezeOwner)
			}
		}

		// If the cluster may have switched since the backup, an operator must adopt its storage before it serves.
		ahead := s.hasUnknownToken(cl)
		cl.Unadopted = SwitchedSince(from, s, cl.Name) //mutant:restore-of-an-outdated-backup-in-silence
		cl.Unadopted = cl.Unadopted || cl.SiteUnknown
		if from.origin != s.origin && from.storesData(cl.Name) {
			s.doubtSite(cl) // this log has not seen the failovers of the earlier deployment
		}

		awaitsOperator := cl.Unadopted || cl.Held || ahead // it serves nothing meanwhile
		if !awaitsOperator {
			// No driver was told this epoch. So every gate is closed until its driver was told
			// the site again, and the storage refuses calls from before.
			cl.beginEpoch(cl.Epoch+1, m) //mutant:restore-keeps-the-token
		}
		s.putCluster(cl, m)
	}

	for saved := range tree.Values(from.clusters) {
		if _, exists := s.clusters.Get(saved.Name); !exists {
			s.restoreCluster(from, &saved, m)
		}
	}
}

// SwitchedSince reports whether a cluster, or a group in it, uses another site now than in
// the state of a backup, or has used another one in between. If so, a restore of that
// backup closes the cluster until an operator adopts its storage.
func SwitchedSince(backup, now *State, cluster string) bool {
	saved, known := backup.clusters.Get(cluster)
	present, exists := now.clusters.Get(cluster)
	if !known || !exists {
		return false
	}
	if present.ActiveBackendID != saved.ActiveBackendID || present.SwitchedAt != saved.SwitchedAt || saved.Unadopted {
		return true // the records of a cluster that is not adopted yet are from before its switch
	}
	for g := range tree.Values(backup.groups) {
		if present, ok := now.groups.Get(g.ID); ok && g.Cluster == cluster && present.Switch != g.Switch {
			return true
		}
	}
	return false
}

// restoreCluster restores a cluster that the deployment does not have any more. Its sites
// are bound again, unless their storage has another use now. If the storage has seen more
// than the backup knows, its first member will report that.
func (s *State) restoreCluster(from *State, cl *Cluster, m Meta) {
	// A failover that was under way in the backup does not continue. If it had a claim, it may have promoted the
	// target, so the cluster is held.
	if f, ok := from.unfinished(cl.Name); ok {
		cl.ReplicationStatus = cl.settledStatus()
		if f.ClaimIndex != 0 { // its outcome is unknown
			cl.Held = true
			cl.HeldGroup = ""
			cl.ReplicationStatus = ReplicationFailoverError
			s.markTargetUncertain(cl, f)
		}
	}

	if from.origin != s.origin && from.storesData(cl.Name) {
		from.doubtSite(cl) // no member of this log has described its storage yet
	}
	cl.Failover = ""
	s.putCluster(cl, m)

	for site := range from.Sites(cl.Name) {
		if _, taken := s.identities.Get(site.Identity); !taken {
			s.restoreSite(&site)
		}
	}
	for old := range from.OldSites(cl.Name) {
		s.restoreOldSite(&old)
	}
}

// restoreServices restores which services operators had disabled. The services themselves
// are those that the nodes run now.
func (s *State) restoreServices(from *State, m Meta) {
	for saved := range from.Services() {
		svc, ok := s.Service(saved.Host)
		if !ok || svc.DisabledReason == ReasonDriverError || saved.DisabledReason == ReasonDriverError {
			continue // the driver decides
		}
		svc.Disabled = saved.Disabled
		svc.DisabledReason = saved.DisabledReason
		s.putService(&svc, m)
	}
}

// restoreRecords takes over all records of users.
func (s *State) restoreRecords(from *State) {
	s.staged = tree.New[string, *stage]() // the results of failovers that the volumes of the backup know, or never had
	for t, onRestore := range s.tables {
		if onRestore == fromBackup {
			t.copyFrom(from)
		}
	}
}

// keepAttachments keeps the attachments that servers have now. A server may write to its
// volume, whatever the backup says. If that volume looked free, a second server could be
// connected to it.
func (s *State) keepAttachments(now tree.Map[string, *Attachment], m Meta) {
	for a := range tree.Values(now) {
		v, _, err := s.editVolume(a.VolumeID)
		if err != nil {
			continue // the backup does not have the volume
		}
		s.putAttachment(&a)
		if v.Status == StatusAvailable { //mutant:restore-frees-volumes-in-use
			v.Status = StatusInUse
		}
		s.followAttachments(v)
		s.putVolume(v, m)
	}
}
