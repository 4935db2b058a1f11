- name: rotation-takes-new-space
  guarantee: G5
  rule: the log holds the space of its next segment before the disk is full
  new: 'if f.spare.size() < segmentSpace(size) || f.spare.path != path {'
  tests: [./raftnode/internal/disk SpareSegment, ./raftnode]

- name: full-disk-keeps-nodes-stopped
  guarantee: G5
  rule: a node starts on a full disk, with space that it has held for a snapshot
  new: 'if errors.Is(err, unix.EDQUOT) {'
  tests: [./raftnode/internal/disk StartOnAFullDisk]

- name: start-without-held-inodes
  guarantee: G5
  rule: a node starts on a disk without inodes, with those that it has held
  new: 'WriteDurably(path, content))'
  tests: [./raftnode/internal/disk StartOnAFullDisk]

- name: snapshot-without-held-inodes
  guarantee: G5
  rule: a node saves snapshots on a disk without inodes, with those that it has held
  new: 'if err := r.space.release(); err != nil {'
  tests: [./raftnode WithoutInodes]

- name: freed-segment-given-away
  guarantee: G5
  rule: on a full disk, the log keeps the space of a segment that it deletes
  new: '_ = f.freed'
  tests: [./raftnode/internal/disk SpareSegment]

- name: uncommitted-index-seals
  guarantee: G5
  rule: a segment index that was not committed is wiped before the log is opened
  new: 'if err != nil || tail.walked >= tail.end {'
  tests: [./raftnode/internal/disk AWALOpens, ./raftnode]

- name: sealed-segment-stays-last
  guarantee: G5
  rule: a segment whose seal is committed gets its successor before the log is opened
  new: 'if err != nil || tail.index >= 0 {'
  tests: [./raftnode/internal/disk AWALOpens, ./raftnode]

- name: mark-lowered-after-the-truncation
  guarantee: G13
  rule: the mark of the log's end never lies beyond the log
  lines: 5
  new: |
    if err == nil {
      err = g.LogStore.DeleteRange(first, last)
    }
    if err == nil && last >= end && first > 0 {
      err = g.mark.lower(first - 1)
  tests: [./raftnode/internal/disk MarkIsLowered]

- name: stopped-process-blames-its-disk
  guarantee: G5
  rule: the time in which a process was stopped does not count as waiting for its disk
  new: 'w.waited += now.Sub(w.checkedAt)'
  tests: [./raftnode/internal/disk StoppedProcess]

- name: directory-locked-by-a-process-that-starts
  guarantee: G13
  rule: a closed data directory can be opened while another process with copies of all descriptors is being started
  new: 'return lock.Close()'
  tests: [./raftnode/internal/disk DirectoryIsReleased]

- name: log-without-spare-descriptors
  guarantee: limits, G13
  rule: the log can open its next segment when no descriptor is left
  new: 'if !errors.Is(err, syscall.ENFILE) {'
  tests: [./raftnode/internal/disk Reserve]

- name: directory-not-synced-after-spare
  guarantee: limits, G13
  rule: the directory of a segment is synced even if no descriptor was left at first
  new: 'next = f.WritableFile.Sync'
  tests: [./raftnode/internal/disk Reserve]

- name: gap-after-a-stop
  guarantee: G13
  rule: a log that ends before the newest snapshot is emptied at the start
  new: 'if last > reaches {'
  tests: [./raftnode/internal/disk NoGap]

- name: failed-snapshot-left
  guarantee: limits
  rule: a snapshot that could not be created leaves no directory on the disk
  new: 'if !slices.Contains(before, name) && false {'
  tests: [./raftnode/internal/disk FailedSnapshot]

- name: older-copy-catches-up
  guarantee: G13
  rule: an older copy of a data directory stays refused however often it is restarted
  new: 'if true {'
  tests: [./raftnode TestRestoredDirectoryIsRefused]

- name: emptied-directory-acknowledges
  guarantee: G13
  rule: a node ends when its data directory is emptied under it
  new: 'if err := s.checkFilesInPlace(); err != nil && s.mark == nil {'
  tests: [./raftnode/internal/disk Emptied]

- name: damaged-entry-panics
  guarantee: G13
  rule: a damaged entry keeps the node from starting with an error, and not with a panic
  new: 'if fault := error(nil); fault != nil {'
  tests: [./raftnode/internal/disk WithoutAPanic]

- name: slow-node-leaves-the-last-majority
  guarantee: G5
  rule: a node that the last majority needs does not mute itself
  new: 'w.setMuted(true)'
  tests: [./raftnode/internal/disk LastMajority]
