tag: deployment
paths:
  /v1/retention:
    get:
      summary: Show which deleted volumes are retained, and for how long
      query: [consistency]
      answers: {200: retention}
    put:
      summary: Change the retention policy
      description: The change applies to later deletions. An absent field keeps its value, and `zone_changed_period` is ignored. A change that protects less waits for the retention lock. The answer is the policy in force.
      body: retention_set
      answers: {200: retention}
  /v1/retention/changes:
    get:
      summary: List the changes that wait for the retention lock
      query: [consistency]
      answers: {200: {record: {changes: [delayed_change]}}}
    delete:
      summary: Cancel all changes that wait for the retention lock
      answers: {204: }
  /v1/deleted-backups:
    get:
      summary: List the scheduled backups that users have deleted
      description: They stay in their stores until they expire. The newest comes first.
      query: [marker, consistency]
      answers: {200: {record: {backups: [deleted_backup], next: text}}}
  /v1/deleted-backups/{id}:
    delete:
      summary: Purge a deleted backup
      description: A member then removes the backup from its store. The purge waits for the retention lock.
      answers: {204: }
  /v1/deleted-backups/{id}/restore:
    post:
      summary: Give a deleted backup back to its project
      answers: {204: }
  /v1/deleted-volumes:
    get:
      summary: List the deleted volumes that can be restored
      description: The list is ordered by ID. The totals cover all pages.
      query: [protection_project, limit, marker, consistency]
      answers: {200: {record: {volumes: [deleted_volume], total_count: number, total_size: number, next_marker?: text}}}
  /v1/deleted-volumes/{id}:
    delete:
      summary: Purge a deleted volume
      description: A member then destroys the volume's data, snapshots and replicas. The purge waits for the retention lock.
      answers: {204: }
  /v1/deleted-volumes/{id}/restore:
    post:
      summary: Give a deleted volume back to its owner
      description: The volume returns with its ID, its snapshots and its group, even beyond the project's quota.
      answers: {204: }
components:
  schemas:
    retention:
      record:
        scope: {type: string, enum: [zone-changed, all, none]}
        period: duration
        limit: {type: string, enum: [pool, quota, none], description: "With `pool`, retained volumes are purged early if less than 10% of their pool is free. With `quota`, a project's retained volumes take no more gigabytes than its quota."}
        lock: {is: text, description: "The delay of a change that protects less, or `off`."}
        zone_changed_period?: {is: text, description: The longer period of volumes whose zone has changed.}
    delayed_change:
      record:
        kind: {type: string, enum: [set-retention, set-points, set-schedule, delete-schedule, unfollow-volume, purge-volume, purge-backup, forget-backup]}
        subject?: {is: text, description: "The name of a schedule or cluster, the ID of a volume or backup, or `VOLUME/SCHEDULE`."}
        description: text
        requested_by: {is: text, description: "The user, as in the audit log. Empty for a purge that the limit of retained volumes has caused."}
        requested_at: {type: string, format: date-time}
        due_at: {type: string, format: date-time, description: "An estimate, because the delay stands still without a leader."}
    deleted_backup:
      record:
        id: text
        volume_id: text
        volume_name: text
        project_id: text
        schedule: text
        store: text
        size: {type: integer, description: GiB.}
        status: text
        problem?: {is: text, description: Why it is not restorable.}
        data_at: {type: string, format: date-time}
        deleted_at: {type: string, format: date-time}
    deleted_volume:
      record:
        id: text
        name: text
        project_id: text
        cluster: text
        site: text
        volume_type: text
        group_id?: {is: text, description: The deleted group that is restored with the volume.}
        encryption_key_id?: text
        size: {type: integer, description: "Provisioned GiB, without snapshots and replicas."}
        snapshots: {type: integer}
        state: {type: string, enum: [retained, purging, purge-failed, out-of-reach, lost]}
        reason?: text
        deleted_at: {type: string, format: date-time}
        expires_at?: {type: string, format: date-time, description: Absent if the volume stays until an operator purges it.}
