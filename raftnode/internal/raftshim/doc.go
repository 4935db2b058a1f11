// Package raftshim corrects hashicorp/raft v1.7.3 from the outside, by what it wraps around
// Raft's transport, stores and logger. Each correction names what Raft does:
//
//   - [Guard]: Raft trusts every message, without a check of its sender or its term.
//   - [Transport]: Raft installs a snapshot that is older than what it has applied.
//   - [Transport]: a candidate that receives a leader's snapshot does not become a follower.
//   - [Transport]: a follower commits entries that it has not compared with its leader's log.
//   - [Transport]: a follower rejects new entries if their predecessor is inside its snapshot.
//   - [Transport]: a new node accepts a log before it is a member.
//   - tailLog: Raft deletes the entries after a snapshot that it installs.
//   - verifiedSnapshots: Raft keeps a snapshot before it has read it.
//   - announcer: Raft tells followers of a commit only with the next entry, or after a pause.
//   - campaign: Raft asks for each vote once per election timeout.
//   - heartbeats: a leader steps down after one timeout without responses, even if its
//     followers cannot elect another.
//   - [Transport.SetHeartbeatHandler]: Raft changes its term and role outside its main loop.
//   - [ChangesOnly]: Raft writes a term again that has not changed.
//   - pipeline: after a refusal in a pipeline, Raft may never send entries again.
//   - transfers: a second transfer of leadership can block Raft for good.
//   - [Logger]: Raft logs every failed attempt to reach a peer.
//
// Three corrections are in other packages. The package wire ties each message to the
// connection that it came from. The package disk repairs what raft-wal leaves behind. A
// proof of leadership in raftnode counts only voters.
package raftshim
