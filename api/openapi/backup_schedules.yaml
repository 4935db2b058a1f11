tag: deployment
paths:
  /v1/backup-schedules:
    get:
      summary: List the schedules of volume backups, with their health
      query: [consistency]
      answers: {200: backup_schedule_list}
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
