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
	state := x.Known()
	answer := client.Status{
		Node: st.Node, Deployment: h.Deployment, Version: h.Version, Keys: h.Keys(), Disk: st.Disk,
		Leader: st.Leader, Leading: st.Leader != "" && st.Leader == st.Node, Term: st.Term,
		AppliedIndex: st.AppliedIndex, CommitIndex: st.CommitIndex, FailureTolerance: st.Tolerance,
		NotStarted: st.NotStarted, Expelled: st.Expelled, RefusedPeers: append([]client.RefusedPeer{}, st.Refused...),

		Volumes: state.VolumeCount(), UnfinishedFailovers: []string{}, Move: movePhase(state),
		Auto: autoSummaries(state, st.Leader), Guards: h.GuardCounts(state), Retention: retentionStatus(state),
		StalledJobs: stalledJobs(state), UnavailableStores: cover.UnavailableStores(state),
		UnconfirmedVolumes: state.DoubtCount(), UntransferredVolumes: untransferredVolumes(state),
		UnreplicatedDefaultType: unreplicatedDefault(state),
	}
	if err := h.Ready(); err != nil {
		answer.NotReady = err.Error()
	}
	answer.Ready = answer.NotReady == ""

	for cl := range state.Clusters() {
		if !cl.Single {
			answer.Clusters++
		}
		if f, ok := state.Unfinished(cl.Name); ok {
			answer.UnfinishedFailovers = append(answer.UnfinishedFailovers, f.ID)
		}
	}
	for range state.Services() {
		answer.Services++
	}
	answer.RequestsExpireIn = web.RequestExpiry.String()

	// The remaining fields appear only where they apply.
	if st.NotStarted != "" {
		answer.AwaitedNodes = &st.AwaitedNodes
	}
	if !st.LastContact.IsZero() {
		answer.LastContact = max(time.Since(st.LastContact), 0).Round(time.Millisecond).String()
	}
	if peers, err := h.Node.Peers(x.Context()); err == nil { // a node that is stopping still tells the rest
		votes := preflight.CountVotes(Nodes(peers))
		answer.Quorum = client.Quorum{Voters: len(votes), Able: votes.Able(), Needed: votes.Needed()}
	}
	if o := state.Outbox(); o.On {
		answer.Notifications = &client.Notifications{
			Waiting: o.Waiting, Oldest: o.Oldest.Time(), Percent: int(100 * o.Full()), Lost: o.Lost, LostAt: o.LostAt.Time(), AuditedUntil: o.Audit.Reported.Time(),
		}
	}
	if r, ok := state.Recovered(); ok {
		answer.Recovered = client.Recovery{Incarnation: r.Incarnation, Node: r.Node, At: r.At.Time(), By: r.By, Reason: r.Reason, Backup: r.Backup}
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
	return x.JSON(http.StatusOK, client.PeerList{Peers: all})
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
	var asked client.PeerAddress
	if err := x.Decode(h.schemas, "peer_add", &asked); err != nil {
		return err
	}
	id, err := h.Node.AddPeer(x.Context(), asked.Address)
	if err != nil {
		return err
	}
	return x.JSON(http.StatusOK, client.AddedPeer{ID: id})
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
	var asked client.CertificateRenewal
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
