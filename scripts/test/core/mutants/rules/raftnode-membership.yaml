- name: address-corrected-while-replicating
  guarantee: limits
  rule: the leader does not correct the address of a server in the configuration
  new: 'if s, ok := m.servers[id]; ok && string(s.Address) == peer.Meta.Raft || m.hasEmptiedDirectory(peer) || m.addressTaken(peer) {'
  tests: [./raftnode/internal/membership TestStep]

- name: nonvoters-without-bound
  guarantee: limits
  rule: the non-voters of a deployment are bounded
  new: 'full := m.nonvoters() >= 100*MaxNonvoters'
  tests: [./raftnode/internal/membership TestStep]

- name: answering-node-forgotten
  guarantee: trust
  rule: the leader removes no node that answers when asked
  new: 'if ok && server.Suffrage == raft.Nonvoter && silent >= unregisteredTimeout {'
  tests: [./raftnode/internal/membership TestStep]

- name: demoted-without-a-majority
  guarantee: G13, G15
  rule: a voter without which no majority is up keeps its vote
  new: 'if len(down) < others && may(m.rankOf(server), len(down)) {'
  tests: [./raftnode/internal/membership TestStep]

- name: vote-moved-while-a-voter-is-down
  guarantee: G15
  rule: the leader takes the vote of a live node only while all other voters are up
  new: 'return m.demotable(func(r rank, down int) bool { return r != dead })'
  tests: [./raftnode/internal/membership TestStep, ./raftnode/internal/membership]

- name: majority-at-one-site
  guarantee: G15
  rule: no site holds a majority of the voters if the live nodes permit that
  new: 'if chosen, ok := chooseVoters(eligible, count, count/2+1); ok {'
  tests: [./raftnode/internal/membership TestStep, ./raftnode/internal/membership]

- name: vote-for-an-empty-log
  guarantee: G15
  rule: a node without any entry gets no vote, because it takes the first ones only after a commit
  new: 'func CaughtUp(applied, commit uint64) bool { return applied+promotionLag >= commit }'
  tests: [./raftnode/internal/membership CaughtUp]

- name: clean-up-shrinks-the-quorum
  guarantee: G5
  rule: the clean-up of dead nodes removes no voter
  new: 'if m.RemoveAfter > 0 && m.Unreachable[server.ID] >= m.RemoveAfter &&'
  tests: ['./raftnode/internal/membership TestStep$']
