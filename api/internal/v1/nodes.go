package v1

import (
	"net/http"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/cover"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// showStatus answers GET /v1/status with this node's own view. It works without a
// leader.
func (h *Handlers) showStatus(x *web.Exchange) error {
	st := x.NodeStatus()
	x.SetAge()
	unfinished, clusters, services, notReady := []string{}, 0, 0, ""
	if err := h.Ready(); err != nil {
		notReady = err.Error()
	}

	state := x.Known()
	for cl := range state.Clusters() {
		if !cl.Single {
			clusters++
		}
		if f, ok := state.Unfinished(cl.Name); ok {
			unfinished = append(unfinished, f.ID)
		}
	}
	for range state.Services() {
		services++
	}

	answer := map[string]any{
		"node": st.Node, "deployment": h.Deployment, "version": h.Version,
		"leader": st.Leader, "leading": st.Leader != "" && st.Leader == st.Node, "term": st.Term,
		"applied_index": st.AppliedIndex, "commit_index": st.CommitIndex, "failure_tolerance": st.Tolerance, "ready": notReady == "", "not_ready": notReady, "disk": st.Disk, "expelled": st.Expelled, "refused_peers": append([]web.RefusedPeer{}, st.Refused...),
		"not_started": st.NotStarted, "clusters": clusters, "services": services, "volumes": state.VolumeCount(), "unfinished_failovers": unfinished,
		"stalled_jobs": stalledJobs(state), "auto": autoSummaries(state, st.Leader),
	}

	// The remaining fields appear only where they apply.
	if stores := cover.UnavailableStores(state); len(stores) > 0 {
		answer["unavailable_stores"] = stores
	}
	if name := unreplicatedDefault(state); name != "" {
		answer["unreplicated_default_type"] = name
	}
	if retention := retentionStatus(state); retention != (client.RetentionStatus{}) {
		answer["retention"] = retention
	}
	if guards := h.GuardCounts(state); guards != (client.GuardCounts{}) {
		answer["guards"] = guards
	}
	if closed := state.DoubtCount(); closed > 0 {
		answer["unconfirmed_volumes"] = closed
	}
	if closed := untransferredVolumes(state); closed.Count > 0 {
		answer["untransferred_volumes"] = closed
	}
	if st.NotStarted != "" {
		answer["awaited_nodes"] = st.AwaitedNodes
	}
	if left, expires := x.Expiry(); expires {
		answer["requests_expire_in"] = left.String()
	}
	if !st.LastContact.IsZero() {
		answer["last_contact"] = max(time.Since(st.LastContact), 0).Round(time.Millisecond).String()
	}
	if peers, err := h.Node.Peers(x.Context()); err == nil { // a node that is stopping still tells the rest
		votes := preflight.CountVotes(Nodes(peers))
		answer["quorum"] = client.Quorum{Voters: len(votes), Able: votes.Able(), Needed: votes.Needed()}
	}
	if keys := h.Keys(); len(keys) > 0 {
		answer["keys"] = keys
	}
	if phase := movePhase(state); phase != "" {
		answer["move"] = phase
	}
	if o := state.Outbox(); o.On {
		answer["notifications"] = client.Notifications{
			Waiting: o.Waiting, Oldest: o.Oldest.Time(), Percent: int(100 * o.Full()), Lost: o.Lost, LostAt: o.LostAt.Time(), AuditedUntil: o.Audit.Reported.Time(),
		}
	}
	if r, ok := state.Recovered(); ok {
		answer["recovered"] = map[string]any{
			"incarnation": r.Incarnation, "node": r.Node, "at": r.At.Time(), "by": r.By, "reason": r.Reason, "backup": r.Backup,
		}
	}

	return x.JSON(http.StatusOK, answer)
}

// Peer is a node of the deployment as Raft and gossip see it.
type Peer struct {
	ID          string
	Raft        string // address in the Raft configuration
	Dialled     string // address that the answering node dials
	Failure     string // why the peer does not answer that node; empty if it does
	API         string
	Gossip      string
	Site        string // where it stands; empty if that is not configured
	Voter       bool
	NoVote      string // why it does not vote; empty for a voter
	Leader      bool
	Alive       bool
	LastContact time.Time // zero if unknown
	LastTerm    uint64    // of the last entry in its log
	LastIndex   uint64    // index of that entry
	Release     string
	Format      uint8
	SlowSync    time.Duration  // how long a sync of its disk takes; 0 unless that is slow
	Upkeep      *client.Upkeep // nil if the node has not told it

	Incompatible bool // its release is too old to work with this one
}

// Nodes returns the peers as a preflight sees them.
func Nodes(peers []Peer) []preflight.Node {
	nodes := make([]preflight.Node, len(peers))
	for i, p := range peers {
		nodes[i] = preflight.Node{
			ID: p.ID, Site: p.Site, Voter: p.Voter, Alive: p.Alive, LastIndex: p.LastIndex,
			Incompatible: p.Incompatible,
		}
	}
	return nodes
}

// listPeers answers GET /v1/peers.
func (h *Handlers) listPeers(x *web.Exchange) error {
	peers, err := h.Node.Peers(x.Context())
	if err != nil {
		return err
	}

	all, votes := []client.Peer{}, preflight.CountVotes(Nodes(peers))
	naming := nodeNaming(x.Known())
	for _, p := range peers {
		v := client.Peer{
			ID: p.ID, Raft: p.Raft, Dialled: p.Dialled, Error: p.Failure, API: p.API, Gossip: p.Gossip, Suffrage: "nonvoter", NoVote: p.NoVote, Site: p.Site,
			Leader: p.Leader, Alive: p.Alive, LastTerm: p.LastTerm, LastIndex: p.LastIndex, Version: p.Release, Format: p.Format, Upkeep: p.Upkeep, Naming: naming,
		}
		if p.Voter {
			v.Suffrage, v.Vote = "voter", string(votes.Of(p.ID))
		}
		if p.SlowSync > 0 {
			v.SlowSync = p.SlowSync.Round(10 * time.Millisecond).String()
		}
		if !p.LastContact.IsZero() {
			v.LastContact = max(time.Since(p.LastContact), 0).Round(time.Millisecond).String()
		}
		all = append(all, v)
	}
	return x.JSON(http.StatusOK, map[string]any{"peers": all})
}

// changed lets the leader change the deployment, and answers without a body.
func changed(x *web.Exchange, change func(request string) error) error {
	if err := x.Once(change); err != nil {
		return err
	}
	x.WriteHeader(http.StatusNoContent)
	return nil
}

// addPeer answers POST /v1/peers.
func (h *Handlers) addPeer(x *web.Exchange) error {
	var asked struct {
		Address string `json:"address"`
	}
	if err := x.Decode(h.schemas, "peer_add", &asked); err != nil {
		return err
	}
	id, err := h.Node.AddPeer(x.Context(), asked.Address)
	if err != nil {
		return err
	}
	return x.JSON(http.StatusOK, map[string]any{"id": id})
}

// removePeer answers DELETE /v1/peers/{id}.
func (h *Handlers) removePeer(x *web.Exchange) error {
	return changed(x, func(request string) error { return h.Node.RemovePeer(x.Context(), request, x.Param("id")) })
}

// promotePeer answers POST /v1/peers/{id}/promote.
func (h *Handlers) promotePeer(x *web.Exchange) error { return h.vote(x, fsm.VotePreferred) }

// demotePeer answers POST /v1/peers/{id}/demote.
func (h *Handlers) demotePeer(x *web.Exchange) error { return h.vote(x, fsm.VoteNever) }

func (h *Handlers) vote(x *web.Exchange, vote fsm.Vote) error {
	wish := fsm.SetVote{Node: x.Param("id"), Vote: vote, Reason: x.Query.Get("reason")}
	return changed(x, func(request string) error { return h.Node.SetVote(x.Context(), request, wish) })
}

// leadPeer answers POST /v1/peers/{id}/lead.
func (h *Handlers) leadPeer(x *web.Exchange) error {
	if err := h.Node.TransferLeadership(x.Context(), x.Param("id")); err != nil {
		return err
	}
	x.WriteHeader(http.StatusNoContent)
	return nil
}

// renewCertificate answers PUT /v1/certificate.
func (h *Handlers) renewCertificate(x *web.Exchange) error {
	var asked struct {
		Certificate string `json:"certificate"`
	}
	if err := x.Decode(h.schemas, "certificate_renew", &asked); err != nil {
		return err
	}
	if h.RenewCertificate == nil {
		return web.NewFault(http.StatusConflict, "This node has no certificate: set tls in its configuration.")
	}
	if err := h.RenewCertificate([]byte(asked.Certificate)); err != nil {
		return web.NewFault(http.StatusConflict, "The node keeps its certificate: %v", err)
	}
	x.WriteHeader(http.StatusNoContent)
	return nil
}

// removeService answers DELETE /v1/services/{host}. The host must include @backend, so
// that a short name cannot remove the wrong service.
func (h *Handlers) removeService(x *web.Exchange) error {
	host := x.Param("host")
	return changed(x, func(request string) error {
		err := h.Node.RemoveService(x.Context(), request, host)
		if err == nil {
			h.Log.Info("service removed", "service", host, "user", x.User)
		}
		return err
	})
}
