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
      description: A volume must match each of `volume_id`, `project_id` and `volume_type` that is set. A lower `keep` deletes backups.
      body: backup_schedule
      answers: {204: }
    delete:
      summary: Remove a backup schedule
      description: Its backups stay, and no longer expire.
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
