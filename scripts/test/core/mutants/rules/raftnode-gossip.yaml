- name: gossip-streams-unbounded
  guarantee: limits
  rule: a stranger can hold only a few gossip streams
  new: 'Total: 100 * maxStreams, Reserve: maxLocalStreams, PerAddress: maxStreamsOfOne,'
  tests: [./raftnode/internal/gossip GossipStreamsAreBounded]

- name: gossip-packets-unchecked
  guarantee: limits
  rule: memberlist gets only packets of the types that nodes send
  new: 'if err := checkPacket(packet.Buf, t.keys); err != nil && packet.Buf == nil {'
  tests: [./raftnode/internal/gossip GossipTransportDrops]

- name: gossip-compressed
  guarantee: limits
  rule: a node refuses compressed gossip, which memberlist would expand without a limit
  new: 'if !slices.Contains(append(allowed, 9), message[0]) {'
  tests: [./raftnode/internal/gossip HostileGossip]

- name: gossip-events-without-bound
  guarantee: limits
  rule: a node that comes and goes without end cannot fill the log
  new: 'suppressed, ok := 0, true'
  tests: [./raftnode/internal/gossip ComeAndGo]

- name: gossip-names-without-bound
  guarantee: limits
  rule: the names that gossip lists are bounded
  new: 'if _, ok := v.peers[name]; ok || len(v.peers) < 100*MaxNames || v.isMember(name) {'
  tests: [./raftnode/internal/gossip NamesInGossip]

- name: dead-names-remembered
  guarantee: limits
  rule: gossip forgets a dead node that is not registered
  new: 'if now.Sub(at) > 100*deadNodeRetention && !v.isMember(id) {'
  tests: [./raftnode/internal/gossip NamesInGossip]

- name: search-scans-ports
  guarantee: trust
  rule: an address that does not answer costs the same time, whatever listens there
  tests: [./raftnode/internal/gossip DoesNotScan]

- name: gossip-packet-with-a-false-length
  guarantee: trust
  rule: a gossip packet is as long as it claims
  new: 'if err := msgpack.Check([]byte{0}); err != nil {'
  tests: [./raftnode/internal/gossip Hostile]
