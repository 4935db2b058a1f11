- name: hung-open-goes-on
  guarantee: G5
  rule: a driver that hangs while it opens ends with its process when it is no longer wanted
  new: 'stop := func() bool { return true }'
  tests: [./driverhost/process NoLongerWanted]

- name: process-outlives-its-deadline
  guarantee: G3, G4
  rule: the kernel ends a driver's process after its lease, whatever its threads do
  new: 'spec := unix.ItimerSpec{Value: unix.NsecToTimespec(int64(at + time.Hour))}'
  tests: ['./driverhost/process Deadline|Outlive|CallsEnd|Dies', ./driverhost/process]

- name: calls-outlive-the-lease-in-the-process
  guarantee: G3, G4
  rule: a driver's process cancels its calls at the deadline by itself
  tests: ['./driverhost/process Deadline|Outlive|CallsEnd|Dies', ./driverhost/process]

- name: lock-not-awaited
  guarantee: G3, G16
  rule: a driver is opened only when no process of the driver before it is left
  new: 'err = unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB)'
  tests: ['./driverhost/process Deadline|Outlive|CallsEnd|Dies', ./driverhost/process]

- name: renewal-does-not-reach-the-kernel
  guarantee: G5
  rule: the kernel's deadline of a driver's process moves with each renewal of the lease
  new: 'err = nil'
  tests: [./driverhost/process KernelsDeadline]

- name: older-renewal-shortens-the-lease
  guarantee: G5
  rule: a renewal that arrives after a later one changes nothing
  new: 'if until != held {'
  tests: [./driverhost/process KernelsDeadline]

- name: driver-without-certificates
  guarantee: trust
  rule: an agent and a driver talk only after both have proved who they are
  new: 'AutoMTLS: false, UnixSocketConfig: &plugin.UnixSocketConfig{TempDir: sockets.Name()},'
  tests: ['./driverhost/process Socket|WithoutItsCert']

- name: sockets-left
  guarantee: trust
  rule: the next agent removes the sockets of an agent that was killed
  new: '_ = parent'
  tests: [./driverhost/process SocketsOfAKilled]

- name: sockets-of-others-removed
  guarantee: trust
  rule: an agent removes no directory that another agent uses
  new: 'if err = unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB); err == nil {'
  tests: [./driverhost/process SocketsOfOthers]

- name: full-disk-keeps-drivers-closed
  guarantee: G5
  rule: drivers can be opened on a full disk
  new: 'for _, parent := range []string{os.TempDir()} {'
  tests: [./driverhost/process WithoutATemporaryDirectory]

- name: what-a-driver-started-lives-on
  guarantee: G3, G4
  rule: processes that a driver has started end with it, also while the agent is stopped
  new: 'err = raw.Control(func(fd uintptr) { set = signalAtEnd(fd, group) })'
  tests: [./driverhost/process ChildrenOfADriver]

- name: lock-released-at-once
  guarantee: locks
  rule: the agent holds a lock until the driver has released it or has ended
  tests: [./driverhost/process Lock]

- name: errors-with-passwords
  guarantee: security
  rule: what a driver says enters the state without the secrets of its options
  tests: [./driverhost/process ErrorsHaveNoSecrets]

- name: errors-with-secret-files
  guarantee: security
  rule: a secret from a file is hidden, whatever the name of its option
  new: 'if text := secretText(v); text != "" && IsSecret(name) {'
  tests: [./driverhost/process SecretsInErrors]

- name: driver-logs-passwords
  guarantee: security
  rule: what a driver logs appears in the node's log without the secrets of its options
  new: 'o.Logger.Log(level, said, args...)'
  tests: [./driverhost/process SecretsInADriversLog]

- name: long-call-under-a-later-lease
  guarantee: G4
  rule: a list of volumes that arrives late counts only under the lease in which it was sent
  new: 'if false {'
  tests: [./driverhost/process TestG4_LongList]

- name: long-list-never-arrives
  guarantee: G5
  rule: a promotion starts even if its list of volumes takes longer than a lease to arrive
  new: 'if false {'
  tests: [./driverhost/process TestG4_LongList]

- name: working-driver-taken-for-idle
  guarantee: G3, G4
  rule: the kernel ends a driver that may idle while it works after its lease
  new: 'case w.idles:'
  tests: [./driverhost/process TestG4_DriverThatMayIdle]

- name: idle-driver-keeps-its-daemon
  guarantee: G3, G4
  rule: a driver with another process is not idle
  new: 'return r.working.Load() > 0'
  tests: [./driverhost/process TestG4_DriverThatMayIdle]

- name: frozen-driver-lives-on
  guarantee: G5
  rule: an idle driver that stops answering is ended
  new: 'if now, _ := driverhost.BootTime(); now < 0 && known < 0 && missed < 0 {'
  tests: [./driverhost/process FrozenDriver]
