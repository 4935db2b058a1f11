tag: deployment
paths:
  /v1/protection:
    get:
      summary: Show which volumes and instances are not protected, and why
      description: >-
        The counts and causes cover all volumes and servers of `cluster` and `project_id`. The other parameters narrow only the lists.
        The volumes are a first page. `marker` continues the servers, and asks Nova again.
      query: [protection_cluster, protection_project, with_cause, protection_search, protection_all, protection_limit, protection_marker, protection_volume, protection_sort, nova_wait, consistency]
      answers: {200: protection}
  /v1/protection/volumes:
    get:
      summary: List volumes with their protection
      description: An owner gets the volumes of its own project, without the cluster's name and the driver's words.
      query: [protection_cluster, protection_project, with_cause, protection_search, protection_all, protection_limit, protection_marker, protection_volume, protection_sort, consistency]
      answers: {200: volume_protections}
  /v1/protection/volumes/{id}:
    get:
      summary: Show a volume with its attachments, replicas, recovery points, backups and drills
      description: >-
        A part for which the caller lacks a policy is empty, and named in `unread`. An owner gets no name of a cluster or
        a store, and no words of a driver. Operators may also give the ID of a disk that Nova keeps itself.
      query: [consistency]
      answers: {200: volume_report}
  /v1/protection/instances:
    get:
      summary: List instances with their protection
      description: >-
        It waits 3 s for Nova. `sort` is `risk`, which is the default, or `name`. `marker` is the number of rows before the page.
      query: [protection_cluster, protection_project, with_cause, protection_search, protection_all, protection_limit, protection_marker, protection_sort, consistency]
      answers: {200: instance_list}
  /v1/protection/instances/{id}:
    get:
      summary: Show an instance with its disks, their replicas, recovery points, backups and drills
      description: It waits 3 s for Nova. A part that could not be read is named in `unread`.
      query: [consistency]
      answers: {200: instance_report}
  /v1/clusters/{name}/lag:
    get:
      summary: Show the lag of the last day or of the last 30 days
      description: Each node keeps this history in its data directory, and completes it from the others after a restart.
      query: [lag_step, consistency]
      answers: {200: lag_history}
components:
  schemas:
    protection_verdict: {type: string, enum: [protected, unprotected, unknown, empty, exempt], description: "A volume is empty until its creation has succeeded, and exempt if its type opts out."}
    protection_count: {record: {protected: {type: integer}, unprotected: {type: integer}, unknown: {type: integer}, empty?: {type: integer}, exempt?: {type: integer}}}
    coverage:
      description: >-
        The verdicts of `/v1/protection`, counted without waiting for Nova. Only with `outlook=true`.
        Absent without a leader, and while a large deployment counts anew after a change.
      record:
        age?: {is: duration, description: "Time since the count. Absent in a small deployment, where each request counts."}
        volumes: protection_count
        unsynced: {type: integer, description: "The unknown volumes that are new or changed, and await their next sync."}
        servers: {is: protection_count, description: Only those with a volume or a selected disk of the cluster.}
        servers_age?: {is: duration, description: "The age of the periodic check on which `servers` rests. Absent below 5 minutes."}
        unselected_servers?: {type: integer, description: "Instances that have only unreplicated disks of Nova, by the node's periodic check. All clusters show the same number."}
        stale_attachments: {type: integer, description: They lead to a former primary.}
        drills?: {is: [drill_coverage], description: For the drill that has passed at each site.}
        changes?: compared_changes
        points?: point_status
    drill_coverage:
      record:
        drill: text
        replicated: {type: integer, description: The volumes that a drill could test now.}
        tested: {type: integer, description: Those that have passed the drill.}
        newer: {type: integer, description: Those that were created after it.}
        disks?: {type: integer, description: Those of `replicated` that Nova keeps itself.}
    failover_summary:
      record:
        id: text
        from: text
        target: text
        mode: text
        phase: text
        requested_by: text
        at: {type: string, format: date-time, description: "Of the switch, or else of its end."}
        lag?: {is: duration, description: The lost writes of a forced failover. Absent if unknown.}
        may_lose_more?: {const: true, description: Its record names losses that the lag does not cover.}
        attached_clients?: {is: number, description: Clients that a planned failover has not stopped. Their last writes may be lost.}
        left_behind?: {type: integer, description: Volumes and disks of Nova that did not follow.}
        left_behind_disks?: {type: integer, description: The disks among the first of them.}
    protection_cause:
      record:
        primary_site_name?: primary_site_name
        code: {is: text, description: Later releases may add codes.}
        verdict: protection_verdict
        cluster?: text
        site?: text
        message: text
        detail?: {is: text, description: Such as the words of the driver.}
        group?: {is: text, description: 'With `failover_pending`: the group that the request must name.'}
    shared_cause:
      extends: protection_cause
      record:
        volumes: {type: integer}
        servers: {type: integer}
        example?: {is: text, description: "The first server, if no volume has the cause."}
        remedy: {is: text, description: Empty if the message has it.}
    volume_protection:
      record:
        primary_site_name?: primary_site_name
        id: text
        name: text
        project_id: text
        cluster: text
        volume_type: text
        size: {type: integer}
        status: text
        verdict: protection_verdict
        target?: {is: text, description: A site that protects it.}
        cause?: protection_cause
        recovery_point?: {type: string, format: date-time, description: The replica has all earlier writes. Absent if unknown.}
        lag?: {is: duration, description: The age of the recovery point at the last measurement.}
        backup_at?: {type: string, format: date-time, description: The time of the data in its newest restorable backup.}
        backup_failed?: {type: boolean, description: "A newer backup has failed, or is not restorable."}
        off_site_backup_at?: {type: string, format: date-time, description: "Like `backup_at`, of a backup at another site than the volume."}
        backup_unscheduled?: {type: boolean, description: "The volume has left its backup schedule, and no other selects it."}
        verification?: {is: verification_result, description: For its worst replica. Absent without a replica.}
        verified_at?: {type: string, format: date-time, description: When that replica was last found equal in every allocated byte.}
        changes_compared_at?: {type: string, format: date-time, description: All changes that had reached its replicas by then were compared.}
        created_at?: {type: string, format: date-time}
        drilled_at?: {type: string, format: date-time, description: Of the last drill that it has passed since the last switch.}
    server_protection: {record: {id: text, name: text, project_id: text, verdict: protection_verdict, causes?: [protection_cause]}}
    volume_protections:
      record:
        volumes: {is: [volume_protection], description: "Newest first, unless `sort` is given."}
        next_volumes: {is: text, description: "Marker for `/v1/protection/volumes`; empty on the last page."}
        own_only?: {const: true, description: The caller may list only the volumes of its own project.}
        total_volumes?: {is: number, description: On all pages. Only with `sort`.}
    protection:
      extends: volume_protections
      record:
        verdict: protection_verdict
        volume_counts: protection_count
        server_counts: protection_count
        nova_answered: {is: boolean, description: Otherwise only the servers with an attachment are counted.}
        causes: {is: [shared_cause], description: The worst first.}
        warnings?: [text]
        verification?: {is: [verification], description: Of each cluster that has replicas.}
        inventory?: {is: inventory, description: "Absent without Nova, and until the node has read all instances."}
        servers: {is: [server_protection], description: "The worst first, then by ID."}
        next_servers: {is: text, description: "Marker for `/v1/protection`; empty on the last page."}
        total_servers?: {is: number, description: On this page and the following ones.}
    unread_part:
      record:
        part: {is: text, description: "nova, disks, attachments, points, backups or drills. Later releases may add parts."}
        why: text
    disk_report:
      extends: volume_protection
      record:
        site: {is: text, description: Where it is.}
        instance?: {is: text, description: "The owner of a disk that Nova keeps itself."}
        attachments:
          is: [{record: {id: text, instance: text, instance_name: text, host: text, device: text, status: text, site: text, stale: boolean}}]
        replicas: [replica_protection]
        backups: {is: [backup_summary], description: The newest 50.}
        backup_count: number
        drills: {is: [drill_finding], description: "Of the drills whose reports are whole, and of open faults. Newest first."}
    replica_protection:
      description: Its fields are those of a volume, for one site.
      record:
        site: text
        verdict: protection_verdict
        cause?: protection_cause
        recovery_point?: {type: string, format: date-time}
        lag?: duration
        verification?: verification_result
        verified_at?: {type: string, format: date-time}
        changes_compared_at?: {type: string, format: date-time}
    backup_summary:
      record:
        id: text
        name: text
        status: text
        data_at?: {type: string, format: date-time}
        store: text
        schedule?: {is: text, description: That has made it.}
        restorable: boolean
        off_site: {is: boolean, description: It would outlive the site of the volume.}
        problem?: text
    drill_finding:
      record:
        drill: text
        site: text
        primary_site_name?: primary_site_name
        at?: {type: string, format: date-time, description: Absent if the report of the drill is gone.}
        problem: {is: text, description: Empty unless the volume or the test instance has failed.}
        unchecked?: {is: boolean, description: Nothing shows that the guest of the test instance has booted.}
        drill_failed?: {is: boolean, description: The drill as a whole.}
        outdated?: {is: boolean, description: "It has tested a past recovery point, or a failover has happened since."}
    volume_report:
      extends: disk_report
      record:
        points: [point_history]
        unread?: [unread_part]
    instance_summary:
      extends: server_protection
      record:
        host: text
        status: {is: text, description: In Nova. Empty unless Nova has just told it.}
        disk_count: {is: number, description: "Its volumes, and the disks of Nova that Lockstep has recorded."}
    instance_list:
      record:
        instances: [instance_summary]
        total: {is: number, description: That the query selects.}
        counts: {is: protection_count, description: Of `cluster` and `project_id`.}
        own_only?: {const: true, description: The caller may list only the instances of its own project.}
        unread?: [unread_part]
        check_age?: {is: duration, description: "In a large cloud, the age of the periodic check that tells whether Nova could recover an instance."}
    instance_report:
      extends: instance_summary
      record:
        check_age?: duration
        disks: [disk_report]
        points: [point_history]
        test_instances: {is: [drill_finding], description: That drills have booted from copies of its disks.}
        unread?: [unread_part]
    inventory:
      record:
        instances: number
        age: {is: text, description: "Time since the node last read Nova's changes, as in 3s."}
        full_pass_age: {is: text, description: Time since it last read all instances.}
    site_lag:
      record:
        backend_id: text
        seconds: {type: array, maxItems: 1440, items: {type: [number, "null"]}, description: "Longest lag in each step, the newest last; null without a measurement."}
        states?:
          description: "The worst state in each step, in this order. All after `ok` count against an RPO target."
          is: [{enum: [unknown, in_use, ok, unmeasured, over, interrupted, source_down]}]
        max_loss_seconds?: {type: array, maxItems: 1440, items: {type: number}, description: "The RPO target at the time of each step; 0 if none is known."}
    lag_history:
      record:
        primary_site_name?: primary_site_name
        until: {is: instant, description: Start of the newest step.}
        step: {enum: [1m, 1h]}
        events?:
          description: The newest failovers and drills of the period.
          is: [{record: {kind: {enum: [failover, switchover, drill_passed, drill_failed]}, id: text, at: {type: string, format: date-time}}}]
        max_loss?: {is: text, description: As promised now.}
        sites: {is: [site_lag], description: "The targets, and the site in use if it was one."}
