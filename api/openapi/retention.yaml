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
      answers: {200: delayed_change_list}
    delete:
      summary: Cancel all changes that wait for the retention lock
      answers: {204: }
  /v1/deleted-backups:
    get:
      summary: List the scheduled backups that users have deleted
      description: They stay in their stores until they expire. The newest comes first.
      query: [marker, consistency]
      answers: {200: deleted_backup_page}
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
      answers: {200: deleted_volumes}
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
