- name: begun-reported-as-not-begun
  guarantee: G9
  rule: the file driver says that nothing was begun only before its first effect
  new: 'if err != nil && (!touched || true) {'
  tests: [./driverhost/file NotBegun]

- name: token-not-compared-for-volumes
  guarantee: G3
  rule: a site refuses volume calls of an older token
  new: 'case token.Less(st.Token) && site == "":'
  tests: [./driverhost/file TestTokensOnlyGrow, ./driverhost/file]

- name: token-not-compared-for-demotion
  guarantee: G16
  rule: a site refuses to be fenced under an older token
  new: 'if token.Less(st.Token) && s.id == "" {'
  tests: [./driverhost/file TestTokensOnlyGrow, ./driverhost/file]

- name: token-not-compared-for-promotion
  guarantee: G16
  rule: a target refuses to be promoted under an older token
  new: 'if p.req.Token.Less(st.Token) && st.ID == "" {'
  tests: [./driverhost/file TestReplacedExecutorPromotesNothing, ./driverhost/file]

- name: hung-site-is-waited-for
  guarantee: G5
  rule: the file driver counts a site that does not answer as lost
  new: 'for waited := time.Duration(0); waited < 240*driverhost.SlowSite; waited += step {'
  tests: [./driverhost/file Hangs]

- name: hung-site-taken-for-none
  guarantee: G3
  rule: no backend is set up anew while one of its sites does not answer
  new: 'if _, err := sites[id].state(); err == nil {'
  tests: [./driverhost/file Hangs]

- name: opening-not-written-before-the-moves
  guarantee: G9
  rule: a promotion has recorded its point of no return on disk before it moves a replica
  new: 'if st.Role == roleOpening {'
  tests: [./driverhost/file PowerLost]

- name: active-before-its-volumes-are-durable
  guarantee: G6
  rule: a site is marked as in use on disk only when all of its volumes are in place there
  new: |
    st.Role = roleActive
    if err := s.writeState(st); err != nil {
      return err
    }
    left, err := s.uncommitted()
  tests: [./driverhost/file PowerLost]

- name: token-file-not-synced
  guarantee: G3, G16
  rule: a token is on disk and readable before its effect
  new: 'return errors.Join(err, f.Close())'
  tests: [./driverhost/file PowerLost]

- name: trusts-cached-times
  guarantee: G9
  rule: a round opens a file before it trusts its size and times, which NFS caches
  new: 'err := unix.Stat(p.src.place(name), &stat)'
  tests: [./driverhost/file RoundsOpen]

- name: locks-of-one-node-only
  guarantee: G3, G16
  rule: a site is refused on an NFS mount whose locks other nodes do not see
  new: 'case "nolock", "nocto", "local_lock=all":'
  tests: [./driverhost/file UnsafeNFS]

- name: promoted-without-the-reserve
  guarantee: G6
  rule: a failover to a full site leaves no volume behind for want of space for its name
  new: 'err = dirs.rename(s.replica(name), s.place(name))'
  tests: [./driverhost/file PromotedOnAFull]

- name: unfinished-copies-kept
  guarantee: limits
  rule: a site that is opened keeps no copies that a killed round has left
  new: 'if err := errors.Join(err, remove(left[:0]...)); err != nil {'
  tests: [./driverhost/file DropsUnfinished]

- name: snapshot-left-behind
  guarantee: G6
  rule: a snapshot that a failover could not move is moved by the next round
  new: 'case left && st.Role == roleActive && name == "":'
  tests: [./driverhost/file LeftBehind]

- name: read-only-before-the-token
  guarantee: G3
  rule: a closed site has the new token before the modes of its volumes change
  new: |
    if err := s.setMode(modeReadOnly); err != nil {
      return err
    }
    st.Token, st.Reserved = token, false
  tests: ['./driverhost/file PowerLost|TokenIsRaised']

- name: token-before-the-directories-of-its-site
  guarantee: G13
  rule: a site that has a token has all its parts
  new: 'return nil'
  tests: [./driverhost/file PowerLost]

- name: new-directory-not-durable
  guarantee: G13
  rule: a new site and the note of a deletion survive a loss of power
  new: 'return nil'
  tests: [./driverhost/file PowerLost]

- name: links-followed
  guarantee: trust
  rule: the file driver follows no link in any part of a path
  new: 'how := unix.OpenHow{Flags: uint64(flag) | unix.O_CLOEXEC, Resolve: unix.RESOLVE_NO_MAGICLINKS} //nolint:gosec'
  tests: [./driverhost/file NoLink]

- name: links-followed-but-the-last
  guarantee: trust
  rule: the file driver follows no link in the middle of a path either
  new: 'how := unix.OpenHow{Flags: uint64(flag) | unix.O_CLOEXEC | unix.O_NOFOLLOW} //nolint:gosec'
  tests: [./driverhost/file NoLink]

- name: import-checked-where-others-write
  guarantee: trust
  rule: a file is checked after it has moved to a directory that other users cannot reach
  new: 'err = map[bool]error{true: unfit(f, fi)}[flag == os.O_RDONLY]'
  tests: [./driverhost/file Exchanged]

- name: adopting-for-all
  guarantee: trust
  rule: only the driver's user can reach the directory in which files are checked
  new: 'return nil'
  tests: [./driverhost/file HalfAdopted]

- name: missing-source-skipped
  guarantee: data
  rule: a volume whose file is missing fails the replication round and the switchover
  new: 'if err != nil || present || !left {'
  tests: [./driverhost/file WithoutTheirFiles]

- name: told-without-proof
  guarantee: G10
  rule: a member that cannot write to the site in use is not switched to it
  new: 'if err != nil && full(err) {'
  tests: ['./driverhost/file SiteInUseIsProven|ReadOnly']

- name: full-target-deletions-last
  guarantee: data
  rule: deletions reach a full target before any change that needs space there
  lines: 3
  new: |
    err := p.redoAll(ctx)
    linkFailed := failsLink(err)
    for _, step := range []func(context.Context) error{p.releaseNoted, p.copyAll, p.deleteNoted} {
  tests: [./driverhost/file OnAFullTarget]

- name: delta-committed-without-its-space
  guarantee: data
  rule: a change is committed at a target only when its replica has the space for it
  new: 'if err := c.allocate(w.fresh); err != nil && c.name == "" {'
  tests: [./driverhost/file OnlyWithItsSpace]

- name: reserve-not-given-up
  guarantee: G9
  rule: a full site still takes tokens and journal lines, so that a failover to it works
  new: 'if !full(err) || s.id != "" || !s.spend() {'
  tests: [./driverhost/file FullSiteStill]

- name: inodes-not-reserved
  guarantee: G5
  rule: a failover works at a site whose file system has run out of inodes
  new: 'space, files := s.spendSpace(), false'
  tests: [./driverhost/file WithoutInodes]

- name: part-of-a-copy-left
  guarantee: data
  rule: a copy that did not fit on a full target is removed at once
  new: |
    if err != nil {
      return err
    }
    if err == nil {
  tests: [./driverhost/file PartOfACopy]

- name: slow-copy-replaces-a-volume
  guarantee: data
  rule: a copy that ends late does not replace the volume that another copy has made
  new: 'if there, err := exists(s.place(name)); err != nil || there && s.id == "" {'
  tests: [./driverhost/file SlowCopy]

- name: copy-under-way-removed
  guarantee: data
  rule: a copy is removed only when the process that made it is gone
  new: |
    _ = remove(path)
    continue
  tests: [./driverhost/file SlowCopy]

- name: left-copies-kept
  guarantee: data
  rule: the remains of a copy by a killed process are removed
  new: 'for _, name := range names[:0] {'
  tests: [./driverhost/file CallsSucceed]

- name: overtaken-round-goes-on
  guarantee: data
  rule: a replication round that has lost its lock changes nothing after another round has begun
  new: 'if now != mine && mine == "x" {'
  tests: [./driverhost/file WithoutItsLock]

- name: target-not-claimed
  guarantee: data
  rule: a replication round claims the target before it changes anything there
  new: 'if err := p.turn.holds(p.dst); err != nil {'
  tests: [./driverhost/file WithoutItsLock]

- name: told-without-fence
  guarantee: trust
  rule: a site that a member is told to use is fenced against older tokens
  new: 'if err == nil && st.Token.Less(token) && st.Role == roleDemoted {'
  tests: [./driverhost/file ToldSite]

- name: found-site-made-again
  guarantee: trust
  rule: a driver never creates a site again that it has found before
  new: 'if err != nil && s.root == nil {'
  tests: [./driverhost/file WasFound]

- name: planned-trusts-times
  guarantee: G9
  rule: a planned switchover reads every file that was not read at rest, or since the site was closed
  new: 'p.last = false'
  tests: [./driverhost/file LateWrites]

- name: no-second-look
  guarantee: data
  rule: a file is read once more after its modification time has settled
  new: 'return at.Before(again) || r.Read > 0'
  tests: [./driverhost/file LateWrites]

- name: demoted-for-an-unwritable-target
  guarantee: G9
  rule: a planned switchover to a target that is not writable begins nothing
  new: 'if unreachable != nil {'
  tests: [./driverhost/file WithoutAWritable]

- name: old-replica-kept-after-an-adoption
  guarantee: data
  rule: the replica under a volume's old name is removed after the volume is adopted
  new: 'if err != nil || old.Replicated && name == "" {'
  tests: [./driverhost/file EarlierLog]

- name: returned-site-taken-as-begun
  guarantee: data
  rule: a site that was opened in an earlier epoch is copied to before it is promoted
  new: 'return st.opened() && st.Opened.Epoch < token.Epoch && false'
  tests: [./driverhost/file InterruptedFailback]

- name: slow-site-not-copied
  guarantee: data
  rule: a forced failover waits for a slow site as long as the last copy may take
  tests: [./driverhost/file SlowSite]

- name: failed-volume-blocks-the-failback
  guarantee: G9
  rule: a volume that could not be promoted does not prevent a planned failback
  new: 'if err = fs.ErrNotExist; left && strings.HasPrefix(name, volumePrefix) {'
  tests: [./driverhost/file FailbackRestores]

- name: released-volume-deleted-elsewhere
  guarantee: data
  rule: releasing a volume deletes its data at no site
  new: 'return s.noteDeleted(name)'
  tests: [./driverhost/file ReleasedVolumeStays]

- name: released-replica-left-out
  guarantee: data
  rule: a released volume can be adopted again, even if the site in use has only a replica
  new: 'for _, path := range []string{place} {'
  tests: [./driverhost/file ReleasedVolumeStays]

- name: old-replica-of-an-unlisted-volume
  guarantee: data
  rule: a planned switchover promotes no replica whose volume its last round has not read
  new: 'err = nil'
  tests: [./driverhost/file TheSourceDoesNotList]

- name: left-copies-kept-by-a-follower
  guarantee: data
  rule: a site that follows another one keeps no copies of killed processes
  new: 'if err := errors.Join(p.dropUncommitted()); err != nil {'
  tests: [./driverhost/file KeepsNoLeftCopies]

- name: whole-map-read-again
  guarantee: D9
  rule: the last round of a planned failover reads no map of a volume that has not changed
  new: 'return false && r.Closed == closed && now != (stamp{}) && r.stamp == now'
  tests: [./driverhost/file PlannedFailoverSkips]

- name: unlisted-volume-counts-as-replicated
  guarantee: D9
  rule: a round fails while the source's list lacks a volume that the source has
  new: 'return errors.Join(damaged, errors.Join(errs...))'
  tests: [./driverhost/file RoundFailsWithout]

- name: failback-opens-an-old-copy
  guarantee: D9
  rule: an old copy in place at a site that follows becomes a replica
  new: 'if p.placed = nil; err != nil {'
  tests: [./driverhost/file ReturnedSiteWithoutOwnData]

- name: group-site-created-twice
  guarantee: D9
  rule: no new site begins for a group that has replicas elsewhere
  new: 'if st, err := sites[id].state(); err == nil && st.Role == roleSecondary && false {'
  tests: [./driverhost/file GroupWithReplicas]

- name: released-copy-keeps-the-old-name
  guarantee: D9
  rule: a later adoption finds no released copy of another site
  new: |
    as, _ := p.dst.reference(name)
    return p.dst.release(ctx, name, as)
  tests: [./driverhost/file RepeatedAdoptionTakes]

- name: two-rounds-write-one-copy
  guarantee: data
  rule: no two replication rounds write to the same file
  new: 'return c.dst.file("staging", name+rand.Text()[:0]+tmpSuffix)'
  tests: [./driverhost/file WithoutItsLock]

- name: hidden-volume-taken-for-a-missed-one
  guarantee: data
  rule: a planned failback promotes no old replica of a volume that the source hides
  new: 'was = missed < 0'
  tests: [./driverhost/file TestFailbackFromHiddenVolumes]

- name: link-stops-a-promotion
  guarantee: data
  rule: a link among the volumes does not stop a failover
  new: 'if err := chmod(s.file("volumes", name), mode); err != nil && !errors.Is(err, fs.ErrNotExist) {'
  tests: [./driverhost/file TestALinkDoesNotStopAFailover]

- name: own-data-overwritten
  guarantee: G17
  rule: a site that returns sets aside what only it has
  new: 'fit = true'
  tests: [./driverhost/file TestG17_ReturnedSite]

- name: outdated-map-kept
  guarantee: D9
  rule: a site that returns keeps only the maps that still describe its files
  new: 'return err == nil && m.Size == content.Size'
  tests: [./driverhost/file TestOldSiteForgetsTheMap]

- name: later-data-discarded
  guarantee: G17
  rule: the file driver discards only the files that the mark stands for
  new: 'if err != nil {'
  tests: [./driverhost/file TestG17_ReturnedSite]

- name: older-copy-replicated
  guarantee: G17
  rule: a promotion opens no older copy of a volume that stays at another site
  new: 'if err := error(nil); err != nil || name == "" {'
  tests: [./driverhost/file TestG17_ForcedFailback]

- name: replicated-before-the-commit
  guarantee: G17
  rule: replication does not flow from a site whose opening is not committed
  new: 'return epoch == 0 || st.Opened.Epoch <= epoch+1'
  tests: [./driverhost/file TestG17_OnlyACommitted]

- name: group-follows-an-uncommitted-site
  guarantee: G17
  rule: a group is replicated from the site that the driver was told
  new: '_ = told'
  tests: [./driverhost/file TestG17_OnlyACommitted]

- name: late-rewrite-replaces-a-volume
  guarantee: G4
  rule: a copy whose lease has ended does not replace its volume
  new: 'if err := driverhost.Allowed(ctx); err != nil && false {'
  tests: [./driverhost/file TestRefusedRewrite]

- name: snapshot-of-another-volume-adopted
  guarantee: security
  rule: a snapshot is adopted only for the volume of which it was taken
  new: 'if err := ctx.Err(); err != nil {'
  tests: [./driverhost/file TestReleasedSnapshot]

- name: damaged-replica-passes
  guarantee: G19
  rule: a drill compares each block of a copy
  new: 'o.Equal = found.differing >= 0'
  tests: [./driverhost/file DrillNamesAFaultyReplica]

- name: writer-taken-for-rest
  guarantee: G17
  rule: a planned failover reads a file that had a writer at its last reading
  new: 'case some && !known:'
  tests: [./driverhost/file WritesWithoutATime]

- name: restored-time-trusted
  guarantee: G17
  rule: a planned failover finds a write whose time was restored
  new: 'return c.last && now.unwrittenSince(c.old.seal.Source)'
  tests: [./driverhost/file WritesWithoutATime]

- name: touched-replica-trusted
  guarantee: G17
  rule: a seal covers the ctime of its replica
  new: 'return !s.Suspect && now.unwrittenSince(s.Replica)'
  tests: [./driverhost/file DamagedReplicaCosts]

- name: damaged-replica-keeps-its-ancestors
  guarantee: G17
  rule: a promotion breaks a seal that does not match
  new: 'if _, _ = now, err; name != "" {'
  tests: [./driverhost/file DamagedReplicaCosts]

- name: rotten-source-keeps-its-ancestors
  guarantee: G17
  rule: a promoted file that differs without a write overwrites no copy
  new: 'if name == "" {'
  tests: [./driverhost/file DamagedReplicaCosts]

- name: planned-promotes-by-the-map
  guarantee: G17
  rule: a planned failover examines the replica, and not only its map
  new: 'if needsCheck {'
  tests: [./driverhost/file DamagedReplicaCosts]

- name: suspect-not-compared
  guarantee: G17
  rule: a planned failover reads a suspect replica whole
  new: 'if name == "" {'
  tests: [./driverhost/file DamagedReplicaCosts]

- name: late-write-taken-for-damage
  guarantee: G17
  rule: a replica that was written to is set aside
  new: 'if e.altered() {'
  tests: [./driverhost/file WriterThroughASwitch]

- name: newer-replica-overwritten
  guarantee: G17
  rule: a third site keeps a replica that is newer than the promoted one
  new: 'behind := true'
  tests: [./driverhost/file ThirdSiteSetsAside]

- name: note-deletes-own-data
  guarantee: G17
  rule: a deletion or a retype spares data that only the target has
  new: 'case name == "":'
  tests: [./driverhost/file ThirdSiteSetsAside]

- name: held-writes-deleted
  guarantee: G17
  rule: writes to a former volume are set aside
  new: 'if name != "" {'
  tests: [./driverhost/file WriterThroughASwitch]

- name: open-file-becomes-a-replica
  guarantee: G17
  rule: a file with a writer does not become a replica
  new: 'if err != nil {'
  tests: [./driverhost/file WriterThroughASwitch]

- name: stray-replicated-over
  guarantee: G17
  rule: replication leaves a file alone that was opened by hand
  new: 'if name == "" {'
  tests: [./driverhost/file StrayIsReported]

- name: old-site-taken-for-a-stray
  guarantee: G17
  rule: a site that a forced failover has left has no strays
  new: 'return true'
  tests: [./driverhost/file OrdinaryFailovers]

- name: settling-overwrites-own-writes
  guarantee: G17
  rule: settling keeps the writes of both sites
  new: 'useTheirs := oursMissing || (theirsDiverged && !theirsDamaged)'
  tests: [./driverhost/file StrayIsReported]

- name: read-only-file-connected
  guarantee: G17
  rule: no connection leads to a read-only file
  new: 'if err == nil && path == "" {'
  tests: [./driverhost/file StrayIsReported]

- name: any-file-rescued
  guarantee: G17
  rule: only a listed copy can be rescued
  new: 'if slices.Contains(references, "") {'
  tests: [./driverhost/file LostWritesBecome]

- name: reverted-copy-overwritten
  guarantee: G17
  rule: a return to earlier data is a write
  new: 'if false && strings.HasPrefix(v.Line, p.dstID) && shared(v) {'
  tests: [./driverhost/file ReturnToEarlierData]

- name: torn-copy-counts
  guarantee: G17
  rule: a copy of a volume that never pauses fails
  new: 'return nil'
  tests: [./driverhost/file G17_CopyOfABusyVolume]

- name: times-prove-a-copy
  guarantee: G17
  rule: unchanged times prove a copy only where they show every write
  new: 'timesSuffice := true'
  tests: [./driverhost/file G17_CopyOfABusyVolume]

- name: mapped-write-unnoticed
  guarantee: G17
  rule: dirty mapped pages are written back before the times of their file prove a copy
  new: 'return true'
  tests: [./driverhost/file G17_CopyNoticesWrites]

- name: undone-write-unnoticed
  guarantee: G17
  rule: two equal passes prove a copy only if the times of its source have not changed
  new: 'if err == nil && now != before && false {'
  tests: [./driverhost/file G17_CopyIsNotFooled]
