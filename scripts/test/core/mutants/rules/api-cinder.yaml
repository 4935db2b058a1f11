- name: bare-host-means-the-first-cluster
  guarantee: G14
  rule: a name that means several clusters is refused
  new: 'case len(found) > 1 && host == "":'
  tests: [./api/internal/cinder/service HostOfSeveral]

- name: marker-of-another-project
  guarantee: security
  rule: a marker that the caller may not see is not found
  new: 'if !ok {'
  tests: [./api TestAnotherProjectsIds]

- name: private-type-named
  guarantee: security
  rule: a caller who cannot see a private volume type cannot use it
  new: 'if !ok {'
  tests: [./api/internal/cinder/types TestPrivateTypes]

- name: private-group-type-named
  guarantee: security
  rule: a caller who cannot see a private group type cannot use it
  new: 'case ok:'
  tests: [./api/internal/cinder/types TestPrivateTypes]

- name: key-taken-for-another
  guarantee: G14
  rule: a metadata key that ends in .json is not taken for the key without it
  new: 'if short := strings.TrimSuffix(read, ".json"); !strings.HasSuffix(short, "/") {'
  tests: [./api TestPaths]

- name: known-volumes-manageable
  guarantee: Cinder
  rule: only volumes that the log does not know are listed as manageable
  new: 'if _, managed := state.VolumeNamed(e.Reference); (!managed || len(found) > 0) && len(unknown) < most {'
  tests: ['./api/internal/cinder/manage Manageable|Unmanaged']

- name: readers-get-the-storages-password
  guarantee: trust
  rule: a reader gets no connection to a volume
  new: 'if x.Allowed("volume:get") != nil {'
  tests: [./api/internal/cinder/attachment ReadersGetNoConnection]

- name: lost-volume-is-connected
  guarantee: D9
  rule: a volume that a failover left behind gets no connection
  new: 'if site, lost := x.State.LostAt(v.ID); lost && false {'
  tests: [./api/internal/cinder/volume VolumesFollow]

- name: clone-is-not-bootable
  guarantee: trust
  rule: a copy of a bootable volume is bootable
  new: 'v.Bootable = false'
  tests: [./api/internal/cinder/volume CopyOfABootable]

- name: offset-beyond-what-was-found
  guarantee: trust
  rule: an offset in the list of what can be adopted is exact or refused
  new: 'if false {'
  tests: [./api/internal/cinder/volume OffsetsAreExact]

- name: adopted-by-the-broken
  guarantee: G5
  rule: a member that cannot work adopts no volume while another one can
  new: 'if cl.Name != "" {'
  tests: [./api/internal/cinder/manage AdoptionGoes]

- name: filter-parsed-for-each-record
  guarantee: limits
  rule: a list parses the filter of a user once, and not for each record
  new: |
    _, _ = wanted()
    pairs, ok := pyDict(want)
  tests: [./api/internal/cinder/volume LongFilter]

- name: old-site-by-default
  guarantee: D9
  rule: a failover without a target goes to no site that the cluster has left, if another one follows
  new: 'case !left[target] || true:'
  tests: [./api/internal/v1 WithoutATargetAvoids]

- name: long-lists-without-turns
  guarantee: Cinder
  rule: users leave half of the processors to others, however long their lists are
  new: 'if n == 0 {'
  tests: [./api/internal/cinder/kit LongScans]

- name: messages-of-others
  guarantee: security
  rule: a user sees only messages about volumes of its project
  tests: [./api/internal/cinder/message MessagesAbout]

- name: refused-attachment-stays
  guarantee: G14
  rule: an attachment whose connector is refused reserves nothing
  new: 'if refused != nil {'
  tests: [./api/internal/cinder/attachment TestARefusedAttachmentLeavesNoReservation]

- name: copy-for-a-member-in-error
  guarantee: trust
  rule: a member in error gets no clone and no adopted volume
  new: 'if why := cmp.Or(svc.CannotWork(&cl), x.State.Foreign(host)); why != nil && false {'
  tests: [./api/internal/cinder/volume TestAMemberInErrorGetsNoVolume]

- name: detached-behind-novas-back
  guarantee: security
  rule: a user cannot end the attachment of a running server
  new: 'if true {'
  tests: [./api/internal/cinder/attachment IsGuarded]

- name: deactivated-image-is-copied
  guarantee: security
  rule: the login of a node downloads no image that Glance withholds from users
  new: 'case false:'
  tests: [./api/internal/cinder/volume AnUnfitImage]

- name: type-only-seems-replicated
  guarantee: trust
  rule: a type that asks for replication makes no unreplicated volume
  new: 'case false:'
  tests: [./api/internal/cinder/volume OnlySeemsReplicated]

- name: transfer-without-its-key
  guarantee: security
  rule: only the key accepts a transfer
  new: 'if body == nil {'
  tests: [./api/internal/cinder/transfer TestOnlyTheKey]

- name: driver-acts-during-a-move
  guarantee: Cinder
  rule: no user gets or ends a connection while Cinder may own the storage
  new: 'if why := x.State.Moving(); why != nil && x.State == nil {'
  tests: ['./api/internal/cinder AMoveShutsUsersOut']

- name: new-connector-counts-as-followed
  guarantee: data
  rule: a server of Nova stays listed while Nova has its old connection
  new: 'return err != nil && used != ""'
  tests: [./api/internal/cinder/attachment StaysStale]

- name: stray-is-attached
  guarantee: data
  rule: a volume that was switched by hand gets no connection
  new: 'if false {'
  tests: ['./api/internal/v1 SwitchedVolume']

- name: tenant-reaches-a-copy
  guarantee: G19
  rule: only administrators see the disk of a twin
  new: 'if false {'
  tests: [./api/internal/cinder/attachment G19]

- name: real-server-becomes-a-twin
  guarantee: G19
  rule: a server with a real volume gets no copy
  new: 'if false {'
  tests: [./api/internal/cinder/attachment G19]

- name: twin-gets-a-real-volume
  guarantee: G19
  rule: a twin cannot attach a real volume
  new: 'if false {'
  tests: [./api/internal/cinder/attachment G19]

- name: twin-learns-the-real-volume
  guarantee: G19
  rule: the connection of a twin gives Nova no id of a real volume
  new: '_ = c.ID'
  tests: [./api/internal/cinder/attachment G19]

- name: group-copies-another-project
  guarantee: security
  rule: the owner of a group gets no copy of a volume of another project in it
  new: 'if v, _ := x.State.Volume(id); false && !x.Sees(v.ProjectID) {'
  tests: [./api/internal/cinder OnlyAdministratorsReachOtherProjects]

- name: rules-of-records-ignored
  guarantee: security
  rule: a rule of oslo.policy sees the record that the request acts on
  new: 'if err := x.checkPolicies(x.requiredPolicies(routePolicy, s), nil); err != nil {'
  tests: [./api RulesSeeTheRecord]

- name: source-read-against-the-rules
  guarantee: security
  rule: a record that a rule hides cannot be copied or changed
  new: 'return nil'
  tests: [./api RulesSeeTheRecord]

- name: hidden-detail-shown
  guarantee: security
  rule: an answer lacks the fields that a policy hides
  new: 'shown := true'
  tests: [./api RulesHideFields]

- name: hint-reveals-a-volume
  guarantee: security
  rule: a scheduler hint tells nothing about a volume of another project
  new: 'if v, ok := x.State.Volume(strings.ToLower(id)); ok {'
  tests: [./api/internal/cinder/kit/placement Hints]

- name: user-imports-for-others
  guarantee: security
  rule: only an administrator imports a record that leads to the backup of another project
  new: 'cmd := fsm.ImportVolumeBackup{Backup: b, Others: true}'
  tests: [./api/internal/cinder/backup ForgedRecord]

- name: decrypted-without-the-key
  guarantee: access
  rule: the nodes use a key only for a caller who can read it
  new: 'if _, err := k.Read(""); err != nil {'
  tests: [./api/internal/cinder/encryption .]

- name: admin-takes-a-key
  guarantee: access
  rule: a withdrawn transfer returns the key to its project
  new: 'if v, _ := x.State.Volume(t.VolumeID); v.ID == "" {'
  tests: [./api/internal/cinder/encryption .]

- name: key-of-a-late-volume-deleted
  guarantee: data
  rule: a key stays while its volume may still be committed
  new: 'if true {'
  tests: [./api/internal/cinder/encryption .]

- name: member-destroys-a-scheduled-backup
  guarantee: G17
  rule: only operators destroy a scheduled backup
  new: 'cmd.Retain = false'
  tests: [./api/internal/cinder/backup AMemberOnlyHides]
