// Package raftshim corrects hashicorp/raft v1.7.3 from the outside, by what it wraps around
// Raft's transport, stores and logger. Each correction names what Raft does:
//
//   - [Guard]: Raft trusts every message, without a check of its sender or its term.
//   - [Transport]: Raft installs a snapshot that is older than what it has applied. A
//     snapshot leaves a candidate a candidate. A follower commits entries that it has not
//     compared with its leader's log, and rejects entries that follow one inside its
//     snapshot. A new node accepts a log before it is a member.
//   - tailLog: Raft deletes the entries after a snapshot that it installs.
//   - verifiedSnapshots: Raft keeps a snapshot before it has read it.
//   - announcer: Raft tells followers of a commit only with the next entry, or after a pause.
//   - campaign: Raft asks for each vote once per election timeout.
//   - heartbeats: Raft's leader steps down as soon as its followers would replace it, even if
//     they cannot.
//   - [Transport.SetHeartbeatHandler]: Raft changes its term and role beside its main loop.
//   - [ChangesOnly]: Raft writes a term again that has not changed.
//   - pipeline: after a refusal in a pipeline, Raft may never send entries again.
//   - transfers: a second transfer of leadership can block Raft for good.
//   - [Logger]: Raft logs every failed attempt to reach a peer.
//
// Some corrections stand where they act. The package wire ties each message to the
// connection that it came from. The package disk repairs what raft-wal leaves behind. A
// proof of leadership in raftnode counts only voters.
package raftshim
