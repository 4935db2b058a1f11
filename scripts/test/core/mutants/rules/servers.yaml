- name: evacuated-twice
  guarantee: G18
  rule: no evacuation is sent while an earlier one may still arrive
  new: 'if pending && idleFor < 0 {'
  tests: [./api/instances LateEvacuation]

- name: second-guest-on-another-host
  guarantee: G18
  rule: an evacuation that may have started a guest is repeated only on its host
  new: 'if host := p.guestHost(c); false {'
  tests: [./api/instances NotStartedTwice]

- name: unrecorded-guest-counts-as-absent
  guarantee: G18
  rule: a server leaves the host that has its volumes only if no guest has run there
  new: 'if hasNoGuest || true {'
  tests: [./api/instances NotStartedTwice]

- name: live-host-evacuated
  guarantee: G18
  rule: a host that is seen to send heartbeats is not evacuated
  new: 'if false {'
  tests: [./api/instances HostWithHeartbeats]

- name: evacuated-before-a-missed-heartbeat
  guarantee: G18
  rule: a host is evacuated only after it has missed a heartbeat
  new: 'if false {'
  tests: [./api/instances BetweenTwoHeartbeats]

- name: local-disk-evacuated
  guarantee: G18
  rule: no evacuation erases a local disk
  new: 'if false {'
  tests: [./api/instances EachServerGets]

- name: room-given-twice
  guarantee: G18
  rule: a host gets no more servers than it has room for
  new: 'return true'
  tests: [./api/instances/room NovasRules]

- name: host-of-another-project
  guarantee: G18
  rule: no server is forced onto a host that is kept for other projects
  new: 'return len(kept) >= 0'
  tests: [./api/instances/room NovasRules]

- name: anti-affinity-ignored
  guarantee: G18
  rule: members of an anti-affinity group get different hosts
  new: 'case false:'
  tests: [./api/instances/room NovasRules]

- name: site-evacuated-without-a-word
  guarantee: G18
  rule: the hosts of a site are lost only at the word of an operator
  new: 'if p.Forced {'
  tests: [./api/instances G18_NoHostOfASite]

- name: server-leaves-its-other-volume
  guarantee: G18
  rule: no server leaves the site at which one of its volumes stays
  new: 'case len(at) < 0:'
  tests: [./api/instances LastOfItsClusters]

- name: server-moves-before-its-other-cluster
  guarantee: G18
  rule: a server waits until all its clusters have switched
  new: 'if d := w.delayByCluster(t, &v); d != nil && d.permanent {'
  tests: [./api/instances SlowCluster]

- name: any-volume-is-the-root
  guarantee: G18
  rule: a data volume does not hide a local root disk
  new: 'if len(attachments) > 0 {'
  tests: [./api/instances EveryKindOfServer]

- name: ephemeral-disk-shelved
  guarantee: G18
  rule: no shelve erases an ephemeral disk
  new: 'func (s *Server) canShelve() bool { return true }'
  tests: [./api/instances NeverShelved]

- name: server-stays-at-the-old-site
  guarantee: G18
  rule: a planned failover empties the site
  new: 'return func(string) bool { return true }'
  tests: [./api/instances EmptiesTheSite]

- name: stopped-by-another-run-stays-off
  guarantee: G18
  rule: a server that one run has stopped is started by the other
  new: '_ = other'
  tests: [./api/instances AnotherRunHasStopped]

- name: stopped-server-left-running
  guarantee: G18
  rule: a stopped server is stopped again after an unshelve
  new: 'return !t.runsAfterMove() && boots'
  tests: [./api/instances EmptiesTheSite]

- name: doubt-counts-as-following
  guarantee: G18
  rule: what cannot be known is not promised
  new: 'if false {'
  tests: [./api/instances CannotBeKnown]

- name: two-runs-move-one-server
  guarantee: G18
  rule: one run at a time moves the servers of a site
  new: 'return true'
  tests: [./api/instances G18_OneRun]

- name: ended-run-gets-a-report
  guarantee: G18
  rule: a run that has ended gets no record from another
  new: 'if st.Kind != StepMove {'
  tests: [./api/instances G18_OneRun]

- name: planned-switch-tears-a-server
  guarantee: G18
  rule: no planned switch begins if another cluster of its servers cannot follow
  new: 'if false {'
  tests: [./api/instances ItsPartnerCannotStop]

- name: migration-changes-pool
  guarantee: G18
  rule: no migration takes a server away from the pool that has its disks
  new: 'case false:'
  tests: [./api/instances NoMoveLosesADiskOfNovas]

- name: ephemeral-disk-changes-pool
  guarantee: G18
  rule: an ephemeral disk that cannot move blocks its server, unless it is disposable
  new: 'if stillHasDisks && false {'
  tests: [./api/instances EphemeralDiskThatMayBeInAPool]

- name: old-disk-returns
  guarantee: G18
  rule: no server returns to a pool that may have its old disks
  new: 'if false {'
  tests: [./api/instances OldDisksNeverReturn]

- name: fenced-host-is-a-destination
  guarantee: G24
  rule: no server is stopped for a move to a fenced host
  new: 'return beforeSwitch && p.isLastChoice(c, host)'
  tests: [./api/instances FencedHosts]

- name: evacuation-attaches-a-foreign-volume
  guarantee: G26
  rule: no move attaches a volume that has gone to another project since the copy of Nova's database
  new: 'case false:'
  tests: [./api/instances VolumeOfAnotherProject]

- name: foreign-volume-reattached
  guarantee: G26
  rule: an attachment of another project's volume never makes Lockstep attach it
  new: 'case false:'
  tests: [./api/instances VolumeOfAnotherProject]
