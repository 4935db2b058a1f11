tag: deployment
paths:
  /v1/backup-schedules:
    get:
      summary: List the schedules of volume backups, with their health
      query: [consistency]
      answers: {200: {record: {schedules: [backup_schedule_health]}}}
  /v1/backup-schedules/{name}:
    put:
      summary: Create or replace a backup schedule
      description: A volume must match each of `volume_id`, `project_id` and `volume_type` that is set. Without any, the schedule takes every volume. A lower `keep` or a shorter `every` deletes backups, and waits for the retention lock. Without `expire_orphaned`, a schedule keeps that setting, and a new one has it unless backups with its name exist.
      body: backup_schedule
      answers: {204: }
    delete:
      summary: Remove a backup schedule
      description: Its backups stay, and no longer expire. The removal waits for the retention lock.
      answers: {204: }
  /v1/backup-schedules/{name}/followed/{id}:
    delete:
      summary: End the backups of a volume that a schedule has followed
      description: A schedule follows a volume through a transfer, a retype and a rescue. The existing backups stay. The change waits for the retention lock.
      answers: {204: }
components:
  schemas:
    backup_schedule_health:
      record:
        name: text
        volume_id?: text
        project_id?: text
        volume_type?: text
        every: duration
        at: {is: text, description: "A time in UTC at which a period begins, such as 02:00."}
        keep: {type: integer, description: Restorable backups of each volume.}
        full_every: {type: integer, description: The length of a chain.}
        volumes: {type: integer}
        overdue: {type: integer, description: Volumes without a restorable backup from the last two periods.}
        failed: {type: integer, description: "Volumes whose last backup has failed, or is not restorable."}
        max_age: {is: text, description: The longest time for which a volume has had no new restorable backup.}
        problem: {is: text, description: "Of one of those volumes, if known."}
        expire_orphaned: {type: boolean, description: Whether the backups of a deleted or transferred volume expire after `keep` periods.}
        on_site_only: {type: integer, description: Volumes whose restorable backups from the last two periods are all at their own site.}
        on_site_example?: {is: text, description: One of those volumes.}
        unscheduled: {type: integer, description: "Volumes that have its backups, and that no schedule selects any more."}
        unscheduled_example?: {is: text, description: One of those volumes.}
        followed: {type: integer, description: "Volumes that it backs up only since a transfer, retype or rescue."}
        followed_example?: text
        orphaned: {type: integer, description: Backups whose project no longer has the volume.}
        undeletable: {type: integer, description: Backups whose deletion has failed.}
