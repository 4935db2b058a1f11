tag: deployment
paths:
  /v1/clusters/{name}/verification:
    get:
      summary: Show which replicas are verified, and which differ
      query: [verified_volume, consistency]
      answers: {200: verification}
    put:
      summary: Change the period or the rate of replica verification, or turn it off
      description: An absent field keeps its value. The rate is in bytes per second.
      body: verification_set
      answers: {200: verification}
    post:
      summary: Verify replicas now
      description: >-
        Without `volumes`, the request covers all volumes of the cluster. It is done when `requested` is 0. With `trust_volumes`, replicas are
        repaired although a forced failover has promoted the named volumes from faulty replicas.
      body: verification_start
      answers: {204: }
components:
  schemas:
    verification_result: {type: string, enum: [verified, pending, unverified, overdue, differs]}
    verified_replica:
      record:
        volume_id: text
        site: text
        result: verification_result
        verified_at?: {type: string, format: date-time}
        detail?: {is: text, description: "What differs, or why the replica could not be compared."}
        disk?: {is: text, description: "Its name, if it is a disk that Nova keeps itself."}
    repaired_replica:
      record:
        volume_id: text
        site: text
        bytes: {is: number, description: 0 if the storage has repaired it by other means.}
        disk?: text
    late_replica:
      record:
        volume_id: text
        site: text
        compared_at?: {type: string, format: date-time}
        disk?: text
    compared_changes:
      description: How old the last passes over changed data are. Absent without replicas, or if the driver cannot verify.
      record:
        state: {type: string, enum: ["on", "off", unrecorded], description: "`unrecorded` lasts until the upgrade is finalized."}
        compared: {is: number, description: Volumes whose changes were compared in time.}
        pending: {is: number, description: "Volumes that await their first pass, or all while the state is not `on`."}
        late: number
        compared_at?: {type: string, format: date-time, description: When the oldest known pass began.}
        age?: {is: duration, description: "The time since then, rounded up."}
        interval: {is: duration, description: Between the passes over a volume that is not at risk.}
        at_risk?: {is: number, description: Volumes whose changes replication can damage.}
        at_risk_age?: duration
        at_risk_interval?: duration
        uncompared_snapshots?: {is: number, description: A forced failover would put these snapshots into error.}
        late_snapshots?: {is: number, description: Those of them that should have been compared by now.}
        late_replicas?: {is: [late_replica], description: The first 100. A cluster's coverage leaves them out.}
    damage_risk:
      description: >-
        A forced failover has promoted replicas that replication can have damaged since their last verification.
        The former primary may have the only intact copies.
      record:
        volumes: {is: number, description: An upper bound.}
        verified_at?: {type: string, format: date-time, description: The oldest complete verification. It is absent if a replica has had none.}
    unverified_volume:
      description: Ranges that were zeroed or discarded after the last comparison may have their earlier data again.
      record:
        id: text
        name: text
        project_id: text
        instance?: {is: text, description: Of a disk.}
        compared_at?: {type: string, format: date-time, description: Absent if the replica was never verified.}
    changed_snapshot:
      record:
        id: text
        volume_id: text
        site?: {is: text, description: "Of the damaged replica, unless it is promoted."}
        promoted?: {const: true, description: "A failover has promoted the replica, so the snapshot itself has changed."}
    verification:
      record:
        primary_site_name?: primary_site_name
        cluster: text
        state: {type: string, enum: ["on", "off", unsupported, unrecorded], description: "`unrecorded` lasts until the upgrade is finalized."}
        period: duration
        rate: {is: number, description: "Bytes per second. Unless an operator has set it, it grows with the cluster."}
        verified: {is: number, description: Volumes whose replicas were all equal within the period.}
        pending: {is: number, description: Volumes whose first period has not ended.}
        unverified: {is: number, description: Volumes without a verification while the state is not `on`.}
        overdue: number
        differing: number
        disks?: {is: number, description: How many of all these are disks of Nova.}
        overdue_disks?: {is: number, description: How many of the overdue ones are disks of Nova.}
        requested: {is: number, description: Volumes for which a request is open.}
        oldest_verified_at?: {type: string, format: date-time}
        allocated_bytes: {is: number, description: "Of all replicas, as far as they are measured."}
        pass_time: {is: duration, description: How long those bytes take at the rate.}
        too_large: {is: boolean, description: That time exceeds the period.}
        changes?: compared_changes
        repairs: number
        repaired_bytes: number
        problems?: {is: [verified_replica], description: "The first 100 replicas that differ, are overdue, or could not be compared."}
        repaired?: {is: [repaired_replica], description: The first 100 replicas that were repaired after the last request for their volumes.}
        changed_snapshot_count: number
        changed_snapshots?: {is: [changed_snapshot], description: The first 100.}
