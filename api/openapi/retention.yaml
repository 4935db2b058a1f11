tag: deployment
paths:
  /v1/retention:
    get:
      summary: Show which deleted volumes are retained, and for how long
      query: [consistency]
      answers: {200: retention}
    put:
      summary: Change the retention policy
      description: The change applies to later deletions. An absent field keeps its value.
      body: retention_set
      answers: {200: retention}
  /v1/deleted-volumes:
    get:
      summary: List the deleted volumes that can be restored
      description: The list is ordered by ID. The totals cover all pages.
      query: [protection_project, limit, marker, consistency]
      answers: {200: {record: {volumes: [deleted_volume], total_count: number, total_size: number, next_marker?: text}}}
  /v1/deleted-volumes/{id}:
    delete:
      summary: Purge a deleted volume
      description: A member then destroys the volume's data, snapshots and replicas.
      answers: {204: }
  /v1/deleted-volumes/{id}/restore:
    post:
      summary: Give a deleted volume back to its owner
      description: The volume returns with its ID, its snapshots and its group, even beyond the project's quota.
      answers: {204: }
components:
  schemas:
    retention: {record: {scope: {type: string, enum: [zone-changed, all, none]}, period: duration}}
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
        state: {type: string, enum: [retained, purging, purge-failed, out-of-reach]}
        reason?: text
        deleted_at: {type: string, format: date-time}
        expires_at?: {type: string, format: date-time, description: Absent if the volume stays until an operator purges it.}
