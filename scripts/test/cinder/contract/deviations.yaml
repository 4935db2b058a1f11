# Where Lockstep differs from the recorded Cinder, and why. An exchange that is not
# listed must agree; one that is must differ just as it says here.
reasons:
  frozen-filter: "frozen filters like every other boolean; Cinder compares text with a number and lists the opposite"
  unknown-target: "an unknown backend_id is refused at once, naming the sites that exist; in Cinder drivers may move"
  one-of-both: "failover_host takes exactly one of host and cluster from 3.26 on, as later releases of Cinder do"
  one-freeze: "freeze and thaw are one committed change for all members: no row stays behind"
  second-failover: "a second failover is refused while one is unfinished, with the first one's id"
  json-404: "an unmatched route answers in JSON whatever Accept says"
  failback-restores: "a failback gives volumes that are not replicated, and their snapshots, their status back"
  refused-at-once: "what a frozen, failed over or disabled cluster cannot do is refused with the reason; Cinder accepts it and ends in error, or does nothing"
  no-500: "where Cinder answers 500 the request is refused with what is wrong"
  no-scheduler: "there is no scheduler, so nothing can enable it; the same reason drops its rows from lists"
  out-of-reach: "deleting a volume that a failover has left behind is refused with the site to fail back to; Cinder loses the data, or names its snapshots"
  no-way-there: "a volume that a failover has left behind gets no connection; Cinder names a path at the site that was left"
  fewer-extensions: "the old consistency groups are not served, and so not announced"
  read-only: "a read-only attachment gets a read-only connection; Cinder tells the server that it may write"
  unreachable: "the recorder wrote this state into the database; no request leads to it"
  newer-version: "the newest microversion is 3.71, as in later releases of Cinder"
deviations:
  - case: services/001-root-versions
    reason: newer-version
    differs: ['^body.versions\[0\].version:.*3\.71']
  - case: services/002-root-versions-notoken
    reason: newer-version
    differs: ['^body.versions\[0\].version:.*3\.71']
  - case: services/006-v3-slash-mv
    reason: newer-version
    differs: ['^body.versions\[0\].version:.*3\.71']
  - case: services/020-os-services-latest
    reason: newer-version
    differs: ['(?i)^header OpenStack-API-Version: got "volume 3\.71"']
  - case: services/337-mv-3.999
    reason: newer-version
    differs: ['^body.computeFault.message:']
  - case: services/338-mv-2.0
    reason: newer-version
    differs: ['^body.computeFault.message:']
  - case: services/339-mv-4.0
    reason: newer-version
    differs: ['^body.computeFault.message:']
  - case: services/346-mv-volume_latest
    reason: newer-version
    differs: ['(?i)^header OpenStack-API-Version: got "volume 3\.71"']
  - case: services/367-extensions
    reason: fewer-extensions
    lacks: [Cgsnapshots, Consistencygroups]
  - case: services/072-clusters-filter-frozen_true
    reason: frozen-filter
    differs: ['^body.clusters:']
  - case: services/176-svc-enable-scheduler
    reason: no-scheduler
    differs: ['^status: got 404, want 200$', '^body.binary:', '^body.disabled:', '^body.host:', '^body.itemNotFound:', '^body.service:', '^body.status:']
  - case: services/190-os-services-while-frozen
    reason: one-freeze
    differs: ['^body.services\[0\].disabled_reason:', '^body.services\[0\].status:', '^body.services\[2\].disabled_reason:', '^body.services\[2\].status:']
  - case: services/191-clusters-filter-frozen-true-hit
    reason: frozen-filter
    differs: ['^body.clusters:']
  - case: services/195-os-services-after-thaw
    reason: one-freeze
    differs: ['^body.services\[1\].disabled_reason:', '^body.services\[1\].status:', '^body.services\[2\].disabled_reason:']
  - case: services/199-os-services-after-freeze-host
    reason: one-freeze
    differs: ['^body.services\[1\].disabled_reason:', '^body.services\[1\].status:', '^body.services\[2\].disabled_reason:', '^body.services\[2\].status:']
  - case: services/202-os-services-after-thaw-host
    reason: one-freeze
    differs: ['^body.services\[0\].disabled_reason:', '^body.services\[0\].status:', '^body.services\[1\].disabled_reason:']
  - case: services/269-failover_host-both
    reason: one-of-both
    differs: ['^status: got 400, want 202$', '^header Content-Type:', '^header X-Compute-Request-Id:', '^body:']
  - case: services/291-failover_host-cluster-326
    reason: one-of-both
    differs: ['^status: got 202, want 400$', '^header Content-Type:', '^header X-Compute-Request-Id:', '^body:']
  - case: services/297-failover-immediately-again
    reason: second-failover
    differs: ['^status: got 400, want 202$', '^header Content-Type:', '^header X-Compute-Request-Id:', '^body:']
  - case: services/311-failover-unknown-backend
    reason: unknown-target
    differs: ['^status: got 400, want 202$', '^header Content-Type:', '^header X-Compute-Request-Id:', '^body:']
  - case: services/328-failover-while-failing-over
    reason: second-failover
    differs: ['^body.badRequest.message:']
  - case: services/329-failover_host-while-failing-over
    reason: second-failover
    differs: ['^body.badRequest.message:']
  - {case: services/330-failover-cluster-ok-services-failing-over, reason: unreachable, unreachable: true}
  - {case: services/331-failover-when-disabled, reason: unreachable, unreachable: true}
  - {case: services/332-failover-when-not-capable, reason: unreachable, unreachable: true}
  - case: services/359-404-route-accept-any
    reason: json-404
    differs: ['^header Content-Type:', '^body:']
  - case: services/360-os-services-trailing-slash-accept-any
    reason: json-404
    differs: ['^header Content-Type:', '^body:']
  - case: volumes/056-volume-create-emptybody
    reason: no-500
    differs: ['^status: got 400, want 500$', '^body.badRequest:', '^body.computeFault:']
  - case: volumes/187-att-create-connector
    reason: read-only
    differs: ['^body.attachment.connection_info.access_mode:']
  - case: volumes/217-volume-create-while-frozen
    reason: refused-at-once
    differs: ['^status: got 400, want 202$', '^body.badRequest:', '^body.volume:']
  - case: volumes/218-volume-show-while-frozen
    reason: refused-at-once
    differs: ['^status: got 404, want 200$', '^body.itemNotFound:', '^body.volume:']
  - case: volumes/219-volume-clone-while-frozen
    reason: refused-at-once
    differs: ['^status: got 400, want 202$', '^body.badRequest:', '^body.volume:']
  - case: volumes/221-action-extend-while-frozen
    reason: refused-at-once
    differs: ['^status: got 400, want 202$', '^body:']
  - case: volumes/226-volume-from-snap-while-frozen
    reason: refused-at-once
    differs: ['^status: got 400, want 202$', '^body.badRequest:', '^body.volume:']
  - case: volumes/232-action-retype-while-frozen
    reason: refused-at-once
    differs: ['^status: got 400, want 202$', '^body:']
  - {case: volumes/234-volumes-after-thaw, reason: refused-at-once, lacks: [while-frozen, clf, sff]}
  - case: volumes/236-volume-delete-volf
    reason: refused-at-once
    differs: ['^status: got 404, want 202$', '^header Content-Type:', '^header X-Compute-Request-Id:', '^body:']
  - case: volumes/237-volume-delete-volf2
    reason: refused-at-once
    differs: ['^status: got 404, want 202$', '^header Content-Type:', '^header X-Compute-Request-Id:', '^body:']
  - case: volumes/238-volume-delete-volf3
    reason: refused-at-once
    differs: ['^status: got 404, want 202$', '^header Content-Type:', '^header X-Compute-Request-Id:', '^body:']
  - case: volumes/255-group-action-failover-unknown-backend
    reason: unknown-target
    differs: ['^status: got 400, want 202$', '^header Content-Type:', '^header X-Compute-Request-Id:', '^body:']
  - case: volumes/256-group-show-failover-bad
    reason: unknown-target
    differs: ['^body.group.replication_status:', '^body.group.status:']
  - case: volumes/257-volume-show-group-failover-bad
    reason: unknown-target
    differs: ['^body.volume.replication_status:', '^body.volume.status:']
  - case: volumes/289-volume-create-while-failedover
    reason: refused-at-once
    differs: ['^status: got 400, want 202$', '^body.badRequest:', '^body.volume:']
  - case: volumes/290-volume-show-created-while-failedover
    reason: refused-at-once
    differs: ['^status: got 404, want 200$', '^body.itemNotFound:', '^body.volume:']
  - case: volumes/291-action-extend-failedover-repl
    reason: refused-at-once
    differs: ['^status: got 400, want 202$', '^body:']
  - case: volumes/294-snapshot-create-failedover-repl
    reason: refused-at-once
    differs: ['^status: got 400, want 202$', '^body.badRequest:', '^body.snapshot:']
  - case: volumes/295-snapshot-show-created-failedover
    reason: refused-at-once
    differs: ['^status: got 404, want 200$', '^body.itemNotFound:', '^body.snapshot:']
  - case: volumes/298-action-initialize-failedover-plain
    reason: no-way-there
    differs: ['^status: got 400, want 200$', '^body.badRequest:', '^body.connection_info:']
  - case: volumes/300-volume-clone-failedover-repl
    reason: refused-at-once
    differs: ['^status: got 400, want 202$', '^body.badRequest:', '^body.volume:']
  - case: volumes/301-volume-show-clone-failedover
    reason: refused-at-once
    differs: ['^status: got 404, want 200$', '^body.itemNotFound:', '^body.volume:']
  - case: volumes/302-volume-delete-failedover-plain
    reason: out-of-reach
    differs: ['^body.badRequest.message: got "Invalid volume: volume [0-9a-f-]+ is at site']
  - case: volumes/303-snapshot-delete-failedover
    reason: refused-at-once
    differs: ['^status: got 404, want 202$', '^header Content-Type:', '^header X-Compute-Request-Id:', '^body:']
  - case: volumes/306-failback-volumes
    reason: failback-restores
    lacks: [while-failedover, clo]
    differs: ['^body.volumes\[0\].status:', '^body.volumes\[2\].status:', '^body.volumes\[3\].status:']
  - case: volumes/307-failback-snapshots
    reason: failback-restores
    differs: ['^body.snapshots\[1\].status:', '^body.snapshots\[2\].status:', '^body.snapshots\[3\].status:']
  - case: volumes/310-volume-create-while-disabled
    reason: refused-at-once
    differs: ['^status: got 400, want 202$', '^body.badRequest:', '^body.volume:']
  - case: volumes/311-volume-show-created-while-disabled
    reason: refused-at-once
    differs: ['^status: got 404, want 200$', '^body.itemNotFound:', '^body.volume:']
  - case: volumes/313-volume-delete-error
    reason: refused-at-once
    differs: ['^status: got 404, want 202$', '^header Content-Type:', '^header X-Compute-Request-Id:', '^body:']
  - {case: volumes/322-volumes-end, reason: refused-at-once, lacks: [while-failedover, clo]}
