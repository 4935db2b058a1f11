tag: deployment
paths:
  /v1/copies:
    get:
      summary: List all copies of an instance, a group or a volume
      description: >-
        A whole ID is the fastest subject, because the node asks Nova for a name. No driver is asked, so lost writes are `unconfirmed`.
        A kind of copy that the caller may not list is named in `unread`.
      query: [points_subject, consistency]
      answers: {200: copy_list}
  /v1/points:
    get:
      summary: List the recovery points of an instance, a group or a volume
      description: A name takes longer than an ID, because the node asks Nova.
      query: [points_subject, points_at, consistency]
      answers: {200: point_histories}
  /v1/clusters/{name}/points:
    get:
      summary: Show the policy of a cluster's recovery points, and what they cover
      query: [consistency]
      answers: {200: point_status}
    put:
      summary: Change the policy of a cluster's recovery points
      description: An absent field keeps its value. A change that shortens the history or ends a hold waits for the retention lock. The answer has the policy in force.
      body: points_set
      answers: {200: point_status}
  /v1/clusters/{name}/points/{set}/rollback:
    get:
      summary: Show the last rollback of a set of disks
      query: [consistency]
      answers: {200: rollback}
    post:
      summary: Return the disks of stopped instances to a recovery point
      description: "`volumes` must be the point's `restores`. The instances are locked in Nova until some seconds after the end, or until `unlock`. Until then, a repeat answers with the same rollback."
      body: points_restore
      answers: {202: rollback}
  /v1/clusters/{name}/points/{set}/unlock:
    post:
      summary: Unlock the instances after their rollback
      description: Other locks stay. It is refused until the rollback has ended.
      answers: {204: }
  /v1/clusters/{name}/points/{set}/copies:
    post:
      summary: Create a volume from a recovery point
      description: It belongs to the project that had the disk at that time, even beyond the quota.
      body: points_copy
      answers: {202: new_volume}
  /v1/clusters/{name}/points/{set}/kept/{point}:
    delete:
      summary: Discard the writes that a rollback has kept, or a saved point
      answers: {204: }
  /v1/clusters/{name}/points/{set}/history:
    delete:
      summary: Discard the history of a set of disks
      description: No point joins it for an hour, in which its volumes can migrate or stop replicating. Kept writes stay. A hold and the retention lock refuse it.
      answers: {204: }
components:
  parameters:
    path_set: {in: path, name: set, required: true, description: The `set` of a history of recovery points., schema: {type: string}}
    path_point: {in: path, name: point, required: true, schema: {type: string}}
    points_subject: {name: subject, in: query, required: true, description: "An ID, its first 4 or more characters, or a name.", schema: {type: string, maxLength: 255}}
    points_at: {name: at, in: query, description: Selects the point that stands for this time., schema: {type: string, format: date-time}}
