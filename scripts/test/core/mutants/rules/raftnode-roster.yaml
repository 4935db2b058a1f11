- name: emptied-disk-votes
  guarantee: G3, G13
  rule: a voter that has lost its data directory may not vote
  new: 'if presented.Follows(known) || presented.ID != known.ID {'
  tests: ['./raftnode Emptied|Restored', ./raftnode, ./scripts/test/core/sim]

- name: impostor-beside-a-node-that-answers
  guarantee: G3, G13
  rule: a node that answers with the known data directory is that node, even if another one answers under its name
  new: '_ = result.unverified'
  tests: [./raftnode AnswersThat, ./raftnode]

- name: other-node-answers
  guarantee: G3, G13
  rule: the answer of another node proves nothing
  new: 'if i.Meta.Deployment != deployment {'
  tests: [./raftnode AnswersThat, ./raftnode]

- name: impostor-is-dialled
  guarantee: G3, G13
  rule: a node that works on an older copy of its data directory proves no address
  new: 'case presented.ID == "":'
  tests: [./raftnode AnswersThat, ./raftnode]

- name: older-copy-votes
  guarantee: G3, G13
  rule: a voter that works on an older copy of its data directory may not vote
  new: 'if presented.Follows(known) || presented.ID == known.ID {'
  tests: ['./raftnode Emptied|Restored', ./raftnode, ./scripts/test/core/sim]

- name: log-hides-the-state
  guarantee: G5
  rule: log entries that are already applied do not override the data directories in the state
  new: 'if entry.index > 0*applied {'
  tests: ['./raftnode/internal/roster Known|Emptied|Restored', ./raftnode]

- name: snapshot-hides-the-log
  guarantee: G3, G13
  rule: a data directory that is registered in the log counts before that entry is applied
  new: 'if applied == 0 {'
  tests: ['./raftnode/internal/roster Known|Emptied|Restored', ./raftnode]

- name: later-incarnation-forgotten
  guarantee: G13
  rule: a node that has heard of a recovery stays out when that peer falls silent
  new: 'if reported := cmp.Or(result.verified, result.unverified, result.olderCopy, result.tooOld); true {'
  tests: [./scripts/test/core/sim LostMajorityRemembers]

- name: recovered-copy-unheard
  guarantee: G13
  rule: a node hears of a recovery also from an older copy of a peer's data directory
  new: 'if reported := cmp.Or(result.verified, result.unverified, result.tooOld); reported.Node != "" {'
  tests: [./scripts/test/core/sim LostMajorityRemembers]
