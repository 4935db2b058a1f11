package fsm_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// generator creates commands from a seed. Most of them are plausible in the given state,
// and some are not.
type generator struct {
	rng  *rand.Rand
	term uint64
	now  fsm.Time
	made int // number of ids given so far

	cloudy bool // failovers are rare, so that the long stories of copies get to their ends
	runs   bool // most commands are about runs

	saved  []byte // a backup
	staged int    // id of the restore whose parts are in the log
}

func newGenerator(seed uint64) *generator {
	return &generator{rng: rand.New(rand.NewPCG(seed, 1)), term: 1, now: noon, cloudy: seed%6 == 1, runs: seed%12 == 3} //nolint:gosec // reproducible on purpose
}

func pick[T any](g *generator, of ...T) T { return of[g.rng.IntN(len(of))] }

// odds returns true once in n times on average.
func (g *generator) odds(n int) bool { return g.rng.IntN(n) == 0 }

func (g *generator) host() string {
	return pick(g, n1, n1, n2, n2, n3, "node4@files", lone, lone, "missing@files")
}
func (g *generator) clusterName() string { return pick(g, dev, dev, dev, lone, "missing@files") }
func (g *generator) target() string      { return pick(g, "default", "site-b", "site-c", "site-x", "") }
func (g *generator) volume() string      { return fmt.Sprint("v", g.rng.IntN(12)) }
func (g *generator) snap() string        { return fmt.Sprint("s", g.rng.IntN(6)) }

// off returns n, and occasionally a number next to it.
func (g *generator) off(n uint64) uint64 {
	if g.odds(12) {
		return n + uint64(g.rng.IntN(3)) - 1
	}
	return n
}

// next returns a command for the given state.
func (g *generator) next(s *fsm.State) fsm.Command {
	if move := g.moveQueuedBackup(s); move != nil {
		return move
	}
	g.now += fsm.Time(g.rng.IntN(3)) * second
	if g.odds(20) {
		g.term++
	}
	if g.runs && s.Format() > 2 && !g.odds(5) {
		return g.run(s)
	}
	if g.cloudy && s.Format() > 2 && !g.odds(8) {
		return pick(g, g.cloud, g.cloud, g.cloud, g.cloud, g.cloud, g.storage, g.storage, g.restore)(s)
	}
	switch n := g.rng.IntN(100); {
	case n < 12:
		return g.admin(s)
	case n < 45:
		return g.storage(s)
	case n < 52:
		return g.request(s)
	case n < 66:
		if cmds := s.Plan(g.observe(s)); len(cmds) > 0 {
			return pick(g, cmds...)
		}
	case n < 80:
		if cmd := g.member(s); cmd != nil {
			return cmd
		}
	case n < 84 && s.Format() > 2:
		return g.found(s)
	case n < 86 && s.Format() > 2:
		return g.export(s)
	}
	return g.step(s)
}

// request requests a failover of a cluster, or of an existing group.
func (g *generator) request(s *fsm.State) fsm.Command {
	g.made++
	c := fsm.RequestFailover{
		ID: fmt.Sprint("f", g.made-g.rng.IntN(2)), Cluster: g.clusterName(), Target: g.target(), Mode: pick(g, fsm.Forced, fsm.Planned), Attached: !g.odds(4),
	}
	for group := range s.Groups(0) {
		if group.ReplicationStatus != fsm.ReplicationDisabled && !g.odds(3) {
			c.Cluster, c.Group = group.Cluster, group.ID
		}
	}
	return c
}

// observe returns an observation that a leader may have.
func (g *generator) observe(s *fsm.State) fsm.Observation {
	o := fsm.Observation{
		Term: g.off(g.term), Now: g.now, Node: "node1", Live: map[string]bool{}, LeaseExpired: map[string]bool{}, Limits: fsm.DefaultLimits(),
	}
	for svc := range s.Services() {
		switch {
		case g.odds(6):
			o.LeaseExpired[svc.Host] = true
		case !g.odds(6):
			o.Live[svc.Host] = true
		}
	}
	return o
}

func (g *generator) admin(s *fsm.State) fsm.Command {
	if g.odds(8) {
		return g.passing(s)
	}
	if g.odds(12) && s.Format() == fsm.Format {
		return g.restore(s)
	}
	switch g.rng.IntN(14) {
	case 12, 13:
		return g.oldSite(s)
	case 11:
		if g.odds(3) {
			return pick[fsm.Command](g,
				fsm.ReportDriverMode{Host: g.host(), Exclusive: !g.odds(4)},
				fsm.TakeOver{From: g.host(), To: g.host(), Term: g.term})
		}
		return fsm.ReportServiceError{Host: g.host(), Error: pick(g, "", "", "no such directory")}
	case 10:
		if g.odds(2) {
			return g.sites(s)
		}
		return fsm.ReportStuck{Host: g.host(), Stuck: g.odds(2)}
	case 0:
		return fsm.RegisterNode{Node: fsm.Node{ID: fmt.Sprint("node", g.rng.IntN(4))}}
	case 1:
		switch g.rng.IntN(4) {
		case 0:
			return g.upgrade()
		case 1:
			return g.told(s)
		}
		return fsm.RemoveNode{ID: fmt.Sprint("node", g.rng.IntN(4))}
	case 2, 3:
		host := g.host()
		cluster := dev
		if host == lone {
			cluster = ""
		}
		node, _, _ := strings.Cut(host, "@")
		return fsm.RegisterService{Host: host, Node: node, Cluster: cluster, Targets: []string{"site-b", "site-c"}}
	case 4:
		host := g.host()
		svc, _ := s.Service(host)
		return fsm.DeleteService{Host: host, Term: g.off(g.term), Registered: g.off(svc.Registered), Lost: g.odds(2)}
	case 5:
		return fsm.SetServiceDisabled{Host: g.host(), Disabled: g.odds(2), Reason: "x"}
	case 6:
		return fsm.SetClusterDisabled{Cluster: g.clusterName(), Disabled: g.odds(4), Reason: "x"}
	case 7:
		return fsm.SetFrozen{Cluster: g.clusterName(), Frozen: g.odds(3), Owner: g.host()}
	case 8:
		cl, _ := s.Cluster(dev)
		return fsm.FreezeReported{Cluster: dev, Host: cl.FreezeOwner, Frozen: cl.Frozen}
	default:
		if g.odds(2) {
			return fsm.DeleteVolumeType{ID: fmt.Sprint("t", g.rng.IntN(3))}
		}
		return fsm.CreateVolumeType{Type: fsm.VolumeType{ID: fmt.Sprint("t", g.rng.IntN(3)), Name: fmt.Sprint("n", g.rng.IntN(3))}}
	}
}

// restore saves a backup, brings one into the log, or restores it.
func (g *generator) restore(s *fsm.State) fsm.Command {
	cmd := fsm.RestoreBackup{Restore: fmt.Sprint("b", g.staged), Size: uint64(len(g.saved)), Deployment: "east"}
	if g.staged > 0 && !g.odds(4) {
		return cmd
	}
	if g.saved == nil || g.odds(3) {
		var file bytes.Buffer
		_ = fsm.WriteBackup(&file, fsm.Backup{Deployment: "east"}, s) // a buffer takes it
		g.saved = file.Bytes()
	}
	g.made++
	g.staged = g.made
	return fsm.BackupPart{Restore: fmt.Sprint("b", g.staged), Part: g.saved}
}

// export returns what a driver has answered for some attachment.
func (g *generator) export(s *fsm.State) fsm.Command {
	svc, _ := s.Service(g.host())
	cl, _ := s.Cluster(svc.ClusterName())
	c := fsm.KeepExport{Host: svc.Host, Epoch: g.off(cl.Epoch), VolumeID: "v0", Update: fsm.VolumeUpdate{ProviderAuth: "k.a"}, Initiator: "iqn", InitiatorData: "k.i"}
	for a := range s.EveryAttachment(0) {
		c.VolumeID, c.AttachmentID, c.Connector, c.Info = a.VolumeID, a.ID, a.Connector, "k.info"
	}
	return c
}

// found returns a report on the volumes of a cluster, or on what one of its sites has set aside.
func (g *generator) found(s *fsm.State) fsm.Command {
	svc, _ := s.Service(g.host())
	cl, _ := s.Cluster(svc.ClusterName())
	site := pick(g, "default", "site-b", "site-c")
	if is, ok := s.Site(cl.Name, site); ok && is.Seen.Aside.Copies > 0 {
		return fsm.DiscardAside{Cluster: cl.Name, BackendID: site, Mark: is.Seen.Aside.Mark}
	} else if ok && cl.Survey.AskedIn == 0 {
		is.Seen.Aside = fsm.Aside{Copies: 1, Mark: "m"}
		return fsm.ReportSites{Host: svc.Host, More: true, Sites: []fsm.SiteReport{is.Seen}}
	}
	c := fsm.ReportFound{Host: svc.Host, Epoch: cl.Epoch, Survey: cl.Survey.AskedIn, Done: cl.Survey.AskedIn != 0, Unreached: pick(g, nil, []string{site})}
	for v := range s.Volumes(0) {
		if c.Done {
			c.Volumes = append(c.Volumes, fsm.VolumeFound{ID: v.ID, Site: pick(g, "", site, v.Site), Size: v.Size + 1, Replicated: pick(g, nil, new(true))})
		}
	}
	for sn := range s.Snapshots(0) {
		c.Snapshots = append(c.Snapshots, fsm.SnapshotFound{ID: sn.ID, Site: site, Absent: g.odds(2)})
	}
	return c
}

// upgrade returns a wish about a vote, which the newest format can explain, or finalizes
// that format.
func (g *generator) upgrade() fsm.Command {
	if g.odds(6) {
		return fsm.FinalizeFormat{Format: fsm.Format}
	}
	return fsm.SetVote{
		Node: fmt.Sprint("node", g.rng.IntN(4)), Vote: pick(g, fsm.VoteByRule, fsm.VotePreferred, fsm.VoteNever), Reason: pick(g, "", "disk swap"),
	}
}

// told returns a command about events, webhooks, locks and the autopilot.
func (g *generator) told(s *fsm.State) fsm.Command {
	switch g.rng.IntN(9) {
	case 8:
		return fsm.RecordRequest{}
	case 4, 6:
		return fsm.TakeLock{Host: g.host(), Name: pick(g, "a", "b"), Ticket: g.rng.Uint64N(2)}
	case 5, 7:
		held := slices.Concat(s.LocksOf(n1), s.LocksOf(n2), s.LocksOf(lone), []fsm.Lock{{Host: g.host()}})[0]
		return fsm.ReleaseLock{Host: held.Host, Ticket: held.Ticket}
	case 3:
		return fsm.SetAutopilot{Rules: fsm.Autopilot{Voters: new(g.rng.IntN(8)), RemoveNodeAfter: pick(g, nil, new(time.Hour))}, Unset: pick(g, nil, []string{fsm.RuleVoters, fsm.RuleRemoveNodeAfter})}
	case 0:
		return fsm.ReportTarget{Host: g.host(), BackendID: g.target(), Ready: g.odds(2), Reason: "no route"}
	case 1:
		return fsm.ReportQuorum{Quorum: fsm.Quorum{Leader: "node1", Voters: 3, Up: uint8(2 + g.rng.IntN(2))}} //nolint:gosec // it fits
	}
	return fsm.AdvanceWebhook{Name: pick(g, "pager", "chat"), Delivered: uint64(g.rng.IntN(20))} //nolint:gosec // it is small
}

// sites returns a member's report on its sites, which nearly always names the right
// storage.
func (g *generator) sites(s *fsm.State) fsm.Command {
	if site, ahead := s.Ahead(dev); ahead {
		active, _ := s.InUse(dev)
		return fsm.AdoptCluster{Cluster: dev, ActiveBackendID: active.BackendID, Epoch: g.off(site.Seen.Epoch), Claim: site.Seen.Claim}
	}
	if g.odds(6) {
		return fsm.ForgetSite{Cluster: g.clusterName(), BackendID: pick(g, "default", "site-b", "site-c")}
	}
	host := g.host()
	array := "dev "
	if host == lone {
		array = "lone "
	}
	cmd := fsm.ReportSites{Host: host, More: g.odds(2)}
	for _, id := range []string{"default", "site-b", "site-c"} {
		if g.odds(4) {
			continue
		}
		identity := array + id
		if g.odds(20) {
			identity = pick(g, "dev default", "lone site-b", "another", "")
		}
		cmd.Sites = append(cmd.Sites, fsm.SiteReport{BackendID: id, Identity: identity, Epoch: pick[uint64](g, 0, 0, 0, 0, 0, 0, 0, 9), InUse: g.odds(3)})
	}
	return cmd
}

// oldSite returns an operator's request for an old site, or a report on one.
func (g *generator) oldSite(s *fsm.State) fsm.Command {
	for svc := range s.Services() {
		if owed := s.OwedSites(svc.Host); len(owed) > 0 {
			task := owed[0]
			cl, _ := s.Cluster(task.Cluster)
			if g.odds(5) {
				return fsm.SiteFailed{Host: svc.Host, BackendID: task.BackendID, Epoch: g.off(cl.Epoch), Error: pick(g, "", "no route")}
			}
			if task.AskedIn == 0 {
				return fsm.SiteClosed{Host: svc.Host, BackendID: task.BackendID, Epoch: g.off(cl.Epoch)}
			}
			return fsm.SiteResynced{Host: svc.Host, BackendID: task.BackendID, Epoch: g.off(cl.Epoch), AskedIn: g.off(task.AskedIn), Remaining: pick[uint64](g, 0, 7)}
		}
	}
	return fsm.ReprotectSite{Cluster: g.clusterName(), BackendID: pick(g, "", "", g.target())}
}

// member returns a report that a member owes.
func (g *generator) member(s *fsm.State) fsm.Command {
	host := g.host()
	task, _ := s.Todo(host, g.off(1))
	switch task.Kind {
	case fsm.TaskDrain:
		return fsm.MemberDrained{Failover: task.Failover, Attempt: g.off(task.Attempt), Host: host}
	case fsm.TaskPromote:
		return fsm.Claim{Failover: task.Failover, Attempt: g.off(task.Attempt), Host: host}
	case fsm.TaskSwitch:
		return fsm.MemberSwitched{
			Host: host, Epoch: g.off(task.Epoch), ActiveBackendID: task.Target, Error: pick(g, "", "", "no route"),
			KeepsGroups: s.Format() >= 3 && task.Epoch%2 == 1,
		}
	case fsm.TaskFreeze, fsm.TaskThaw:
		return fsm.FreezeReported{Cluster: task.Cluster, Host: host, Frozen: task.Kind == fsm.TaskFreeze}
	}
	return nil
}

// step returns a step of an unfinished failover, or of one that has ended.
func (g *generator) step(s *fsm.State) fsm.Command {
	var f fsm.Failover
	for _, cluster := range []string{dev, lone} {
		if open, ok := s.Unfinished(cluster); ok && (f.ID == "" || g.odds(2)) {
			f = open
		}
	}
	if f.ID == "" || g.odds(20) {
		f, _ = s.Failover(fmt.Sprint("f", g.rng.IntN(g.made+1)))
	}
	attempt, claim := g.off(f.Attempt), g.off(f.ClaimIndex)
	switch g.rng.IntN(14) {
	case 0:
		return fsm.AbortFailover{ID: f.ID}
	case 1, 2:
		return fsm.Assign{Failover: f.ID, Attempt: attempt, ClaimIndex: claim, Executor: g.host(), Term: g.off(g.term)}
	case 3, 4:
		return fsm.Claim{Failover: f.ID, Attempt: attempt, Host: f.Executor}
	case 5, 6:
		results := make([]fsm.VolumeResult, g.rng.IntN(4))
		if len(results) == 0 {
			return fsm.PromotionProgressed{Failover: f.ID, Attempt: attempt, ClaimIndex: claim}
		}
		for i := range results {
			results[i] = fsm.VolumeResult{VolumeID: g.volume(), Failed: g.odds(3), ProviderLocation: pick(g, "", "/c")}
		}
		return fsm.StageResults{Failover: f.ID, Attempt: attempt, ClaimIndex: claim, Results: results}
	case 7, 8, 9:
		return fsm.FailoverCompleted{
			Failover: f.ID, Attempt: attempt, ClaimIndex: claim, Results: pick[uint64](g, 0, 0, 0, 1, 2),
			OldSite: pick(g, "", fsm.OldSiteProtected, fsm.OldSiteClosed, fsm.OldSiteOpen, fsm.OldSiteUnreachable),
		}
	case 10:
		return fsm.FailoverRefused{
			Failover: f.ID, Attempt: attempt, ClaimIndex: claim, Error: "no", Reopened: g.odds(3),
			Refusal: pick(g, fsm.InvalidReplicationTarget, fsm.UnableToFailOver, "Timeout"), OldSite: pick(g, "", fsm.OldSiteClosed, fsm.OldSiteOpen),
		}
	case 11:
		return fsm.AttemptEnded{Failover: f.ID, Attempt: attempt, ClaimIndex: claim, Error: "lost"}
	case 12:
		if g.odds(3) {
			return fsm.GiveUp{Failover: f.ID, Attempt: attempt, ClaimIndex: claim, Term: g.off(g.term), Error: &fsm.Refusal{Code: fsm.ErrConflict, Reason: fsm.NoMemberHasTarget, Args: []string{"site-b"}}}
		}
		return fsm.MemberDrained{Failover: f.ID, Attempt: attempt, Host: g.host()}
	default:
		if g.odds(2) {
			return fsm.FinishFailover{Failover: f.ID, Attempt: attempt, Term: g.off(g.term), Silent: []string{g.host()}}
		}
		return fsm.SettleResults{Cluster: f.Cluster, Epoch: g.off(f.Epoch), Term: g.off(g.term)}
	}
}

// busy reports whether a status announces an operation.
func busy(status fsm.VolumeStatus, byHand bool) bool {
	return !byHand && slices.Contains([]fsm.VolumeStatus{
		fsm.StatusCreating, fsm.StatusExtending, fsm.StatusDeleting, fsm.StatusRetyping, fsm.StatusUnmanaging,
	}, status)
}
