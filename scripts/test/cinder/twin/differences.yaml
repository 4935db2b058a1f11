# Where Lockstep differs from Cinder on purpose. `scripts/test/cinder/twin/run -update` writes the two sentences of each
# row into docs/reference/cinder-differences.md. A difference is explained if it fits all fields of a case:
#
#   action, status, who   patterns of the whole text; a status is Cinder's and Lockstep's, as in 202/400
#   given                 patterns, each of which fits a fact before the request, such as v0.status=error
#   facts                 patterns of the facts that may differ afterwards, such as v0.size=1/2; by default none may
#   cinder, lockstep      a pattern within the message of that side's refusal
#   only                  the one release of Cinder that differs
#
# Spaces separate patterns. Keep a case narrow, so that it hides no new difference. Each must explain one in a whole run.

Access:
  - cinder: answers 404 if a user tries an administrator's action on the record of another project
    lockstep: answers 403, whether the record exists or not
    cases:
      - {action: '.*(force|reset|unmanage|export).*', who: other|owner, status: 404/403, lockstep: "Policy doesn't allow"}
  - cinder: in release 21, shows an attachment to any project that knows its id, and answers 403 to a change
    lockstep: answers 404 to other projects
    cases:
      - {action: a-show, only: 21, who: other, status: 200/404, given: 'v0.project=owner'}
      - {action: 'a-delete(-last)?|connect.*', only: 21, who: other|owner, status: 403/404, cinder: 'volume:attachment_(delete|update)'}
  - cinder: fails half-way if the owner of a group copies, deletes or removes a volume of another project in it
    lockstep: removes it, and refuses the rest with 400
    cases:
      - {action: g-delete-volumes, who: owner|other, status: 404/400, lockstep: belongs to another project}
      - {action: g-snapshot, who: owner|other, status: 403/400, lockstep: belongs to another project}
      - {action: g-remove, who: owner, status: 202/202, given: 'v\d+.project=admin', facts: 'g\d+.status=updating/available v\d+.group_id=g\d+/None'}

Volumes:
  - cinder: deletes a volume by force, or after a reset of its status, while an attachment has its connection but is not completed
    lockstep: answers 400; detach it first
    cases:
      - {action: delete.*|os-force_delete, status: 202/400, given: 'a\d+.status=attaching', lockstep: 'must not be migrating, attached'}
  - cinder: needs force to delete a volume in `error_deleting`
    lockstep: lets its owner try again
    cases:
      - action: delete|delete-cascade|unmanage
        status: 400/202
        given: 'v\d+.status=error_deleting'
        facts: &gone '\w+\.(gigabytes|volumes|snapshots)\w*=.* [vs]\d+\.\w+=.*/None'
  - cinder: stops a cascade at a snapshot that an administrator has set to `creating`
    lockstep: deletes it, because no work is behind that status
    cases:
      - {action: delete-cascade, status: 400/202, given: 's\d+.status=creating', facts: *gone}
  - cinder: leaves a volume in `error_deleting` when a cascade meets the snapshot of a group
    lockstep: changes nothing
    cases:
      - {action: delete.*-cascade, status: 400/400, cinder: Failed to update snapshot, facts: 'v\d+.status=error_deleting/\w+'}
  - cinder: checks the size limits of a type only if the request names the type
    lockstep: also checks them for a copy that inherits the type, and for an adopted volume
    cases:
      - {action: clone-to-4|from-snapshot-to-4, status: 202/400, lockstep: have at most 3 GiB}
  - cinder: gives a copy another type than its source only if both types name the same backend
    lockstep: also does if there is only one service
    cases:
      - action: from-snapshot-gold
        status: 400/202
        cinder: requested type is not compatible
        facts: '\w+\.(gigabytes|volumes)(_gold)?=.* v\d+\.\w+=None/.*'
  - cinder: renames a type that is in use
    lockstep: answers 400, because its volumes hold the name
    cases:
      - {action: rename-type, status: 200/400, lockstep: keeps its name}
  - cinder: leaves a volume `reverting` when it refuses the snapshot
    lockstep: changes nothing
    cases:
      - {action: revert, status: 409/409, cinder: "Snapshot's status must be", facts: 'v\d+.status=reverting/available'}
  - cinder: transfers a volume of a group, or an attached one whose status was reset
    lockstep: answers 400, because the group's owner could still delete it, or the server still read it
    cases:
      - {action: transfer, status: 202/400, lockstep: belongs to group}
      - {action: transfer, status: 202/400, given: 'a\d+.status=.*', lockstep: status is in-use}
  - cinder: keeps a transfer when an administrator resets the status of its volume
    lockstep: ends it, so that the old key cannot take the volume
    cases:
      - {action: 'reset-.*', status: 202/202, given: 'v\d+.status=awaiting-transfer', facts: 't\d+.volume_id=v\d+/None'}

Attachments:
  - cinder: can tell the server `rw` although the attachment or the volume is read-only
    lockstep: tells it `ro`
    cases:
      - {action: attach-ro, status: 200/200, facts: access_mode=rw/ro}
      - {action: 'attach.*|connect.*|os-initialize', status: 200/200, given: 'v\d+.metadata=.*readonly:True.*', facts: access_mode=rw/ro}
      - {action: 'connect.*|os-initialize', status: 200/200, given: 'a\d+.attach_mode=ro', facts: access_mode=rw/ro}
  - cinder: records a new attachment as read-only if the volume has the flag `readonly`, even as `False`
    lockstep: only if the flag is `True`
    cases:
      - action: 'reserve.*|attach.*'
        status: 200/200
        given: 'v\d+.metadata=.*readonly:False.*'
        facts: 'a\d+.attach_mode=ro/(null|rw) v\d+.status=attaching/in-use'
  - cinder: connects a volume in `maintenance`, which ends that status
    lockstep: answers 400
    cases:
      - {action: 'connect.*|complete', status: (200|204)/400, lockstep: is in maintenance}
  - cinder: answers 500 if a server's second attachment gets its connector after its reservation
    lockstep: connects it, if it is for another host
    cases:
      - action: 'connect.*'
        status: (500|409)/200
        cinder: duplicate connectors
        facts: 'a\d+.attach_mode=null/rw [av]\d+.status=[-\w]+/attaching'
  - cinder: ends the `attaching` of `os-reserve` with `os-terminate_connection`, and not with a reset to `detached`
    lockstep: does the opposite; `os-unreserve` ends it in both
    cases:
      - {action: os-terminate, status: 202/202, facts: 'v\d+.status=available/attaching'}
      - {action: reset-detached, status: 202/202, facts: 'v\d+.status=attaching/available'}
  - cinder: calls a volume `attaching` while a second server connects, though the first one uses it
    lockstep: calls it `in-use`
    cases:
      - {action: 'attach(-other|-rw)?|connect.*', status: 200/200, given: 'a\d+.status=attached', facts: 'v\d+.status=attaching/in-use'}
      - {action: attach-ro, status: 200/200, given: 'a\d+.status=attached', facts: 'v\d+.status=attaching/in-use access_mode=rw/ro'}
      - {action: os-reserve, status: 202/202, given: 'v\d+.multiattach=True v\d+.status=in-use', facts: 'v\d+.status=attaching/in-use'}
  - cinder: connects a volume without multiattach twice to one host, if the new attachment brings its connector
    lockstep: answers 400, because the end of one connection could end both
    cases:
      - {action: 'attach.*', status: 200/400, lockstep: is connected to host, facts: 'v\d+.status=attaching/in-use'}
  - cinder: lets a detach end any status, such as `error` or `awaiting-transfer`
    lockstep: keeps that status; only a forced detach ends an `error` that an administrator has set on an attached volume
    cases:
      - action: 'a-delete.*|os-detach.*|os-force_detach|reset-detached'
        status: 200/200|202/202
        facts: 'v\d+.status=available/(error|error_deleting|creating|awaiting-transfer|maintenance)'
  - cinder: sets `in-use` again when an attachment is completed twice, or its volume is extended or a connection terminated
    lockstep: leaves the status
    cases:
      - {action: complete, status: 204/204, given: 'a\d+.status=attached', facts: 'v\d+.status=in-use/\w+'}
      - {action: extend, status: 202/202, given: 'a\d+.status=attached', facts: 'v\d+.status=in-use/available'}
      - {action: os-terminate, status: 202/202, given: 'a\d+.status=.*', facts: 'v\d+.status=in-use/attaching'}
  - cinder: takes `os-attach` in almost any status, and for a volume that another server has reserved
    lockstep: answers 400
    cases:
      - {action: 'os-attach.*', status: 202/400, lockstep: 'must be available or attaching to attach, not (awaiting|creating|detaching|error|reserved)'}
  - cinder: can answer 500 to `os-attach` for a server that has an attachment, and adds `readonly` to the metadata even then
    lockstep: attaches the volume, does nothing if it is attached, or answers 400
    cases:
      - {action: 'os-attach.*', status: 500/400|500/202|400/400|202/202, given: 'a\d+.status=.*', facts: 'v\d+.metadata=readonly:False/None|v\d+.metadata=a:b,readonly:False/a:b'}
      - action: os-attach(-ro)?
        status: 500/202
        given: 'a\d+.status=.*'
        facts: 'a\d+\.\w+=None/.* v\d+.metadata=.*/.*attached_mode:r[ow].* v\d+.status=\w+/in-use'
  - cinder: answers 500 or 409 if an attachment cannot take a connector
    lockstep: answers 400
    cases:
      - {action: 'connect.*', status: (500|409)/400, lockstep: is in an error state|is connected to host}
  - cinder: fails back while clients write to the volumes
    lockstep: answers 409, because they would lose writes; use [`lockstep failback`](../failover.md#switch-over-while-both-sites-work)
    cases: []  # the suite makes no failovers
  - cinder: refuses a forced detach in `maintenance`
    lockstep: lets the administrator do it
    cases:
      - {action: os-force_detach, status: 400/202, cinder: in maintenance mode, facts: 'a\d+\.\w+=.*/None'}

Groups:
  - cinder: deletes a group with a volume that is reserved or in `maintenance`
    lockstep: answers 400, as for the volume alone
    cases:
      - {action: g-delete-volumes, status: 202/400, given: 'a\d+.status=(reserved|attaching)', lockstep: is attached}
      - {action: g-delete-volumes, status: 202/400, lockstep: is in maintenance}
  - cinder: copies a group or a group snapshot in `error`, and takes a snapshot of a volume in a group in almost any status
    lockstep: answers 400 unless the source is available, and each volume is available or in use
    cases:
      - {action: g-snapshot|g-clone, status: 202/400, lockstep: 'is error: try again when it is available'}
      - {action: g-snapshot, status: 202/400, lockstep: 'status is [-\w]+, but must be available'}
      - {action: g-from-snapshot, status: 202/400, given: 'k\d+.status=error', lockstep: status is error}
  - cinder: refuses a new volume in a group in `error`
    lockstep: creates it
    cases:
      - {action: g-member, status: 400/202, given: 'g\d+.status=error', facts: '\w+\.(gigabytes|volumes)(_plain)?=.* v\d+\.\w+=None/.*'}
  - cinder: fails the clone of a group with an attached volume, unless the driver makes it
    lockstep: clones each volume, unless the group's type demands one instant
    cases:
      - {action: g-clone, status: 202/202, given: 'v\d+.status=in-use', facts: '[gv]\d+.status=error/available'}
  - cinder: ends the `error` of a group when it is renamed
    lockstep: leaves the status
    cases:
      - {action: g-rename, status: 202/202, facts: 'g\d+.status=available/error'}

Backups:
  - cinder: deletes a backup by force although incremental ones build on it, and leaves those `available`
    lockstep: answers 400; delete them first
    cases:
      - {action: b-force_delete, status: 202/400, lockstep: Incremental backups exist}

Quotas:
  - cinder: counts the copy of a group that it has refused
    lockstep: counts only what exists
    cases:
      - {action: g-clone|g-from-snapshot, status: 400/400, facts: '\w+\.groups=.*'}
  - cinder: keeps quota reserved after it has refused a transfer for its snapshots
    lockstep: reserves nothing
    cases:
      - {action: accept, status: 413/413, cinder: SnapshotLimitExceeded, facts: 'other\.\w+=0\+1/None'}
  - cinder: answers 400 if the copy of a group exceeds a quota
    lockstep: answers 413, as for every quota
    cases:
      - {action: g-clone|g-from-snapshot, status: 400/413, cinder: exceed, facts: '\w+\.groups=.*'}
  - cinder: does not count the size of volumes that come from a group snapshot
    lockstep: counts it
    cases:
      - {action: g-from-snapshot, status: 202/202, facts: '\w+\.gigabytes(_plain)?=.*'}
  - cinder: miscounts the records of other projects when a volume is retyped, or a group deleted
    lockstep: counts each record for its own project
    cases:
      - {action: 'retype.*', status: 202/202, given: 's\d+.project=admin v\d+.project=owner', facts: &of-types '\w+\.(gigabytes|snapshots)_\w+=.*'}
      - {action: 'retype.*', status: 202/202, given: 's\d+.project=owner v\d+.project=other', facts: *of-types}
      - {action: g-delete-volumes, who: admin, status: 202/202, given: 'v\d+.project=admin', facts: '(admin|owner)\.(gigabytes|volumes)(_plain)?=.*'}

Lists and fields:
  - cinder: lists nothing for some parameters that it takes for unknown filters, such as `all_tenants=False`
    lockstep: understands them, or ignores a filter with `~` below 3.34
    cases:
      - {action: '3.\d+ /volumes\?(all_tenants=False|volume_type=plain)', who: admin, status: 200/200, facts: 'listed=/v2,v0'}
      - {action: '3.0 /volumes\?consumes_quota=true', status: 200/200, facts: 'listed=/v2,v0'}
      - {action: '3.13 /groups\?(all_tenants=.*|name~=ne)', status: 200/200, facts: 'listed=/g0'}
      - {action: '3.27 /attachments\?name~=ne', who: admin, status: 200/200, facts: 'listed=/a0'}
  - cinder: shows the `provider_id` and the connection that its driver gives
    lockstep: shows those of its own driver, which differ in this comparison
    cases:
      - {action: '3.70 /attachments/(\$a|detail)', status: 200/200, facts: '\S+\.connection_info\.(auth_password=str|enforce_multipath=bool)/None'}
      - {action: '3.70 /volumes/\$v', who: admin, status: 200/200, facts: '\.volume\.provider_id=str/NoneType'}
