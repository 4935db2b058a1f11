- name: snapshot-hides-a-change-of-voters
  guarantee: G3, G16
  rule: a snapshot counts as a change of the voters
  new: '_ = r.Reconfigured'
  tests: [./raftnode/internal/replica Reconfigured]

- name: readers-keep-an-old-copy
  guarantee: G8
  rule: a read after a change sees the change, although readers share a copy
  new: '_ = r.shared.Load()'
  tests: [./raftnode/internal/replica ShareOneCopy]

- name: members-sleep-through-a-change
  guarantee: G3, G5
  rule: a command wakes the members of all clusters, unless it is known to concern only one
  tests: [./raftnode/internal/replica MembersWake]

- name: members-sleep-through-a-snapshot
  guarantee: G3, G10
  rule: a snapshot wakes the members of all clusters
  tests: [./raftnode/internal/replica MembersWake]
