tag: groups
paths:
  /v3/groups:
    get:
      summary: List groups briefly
      query: &list [limit, marker, offset, sort, sort_key, sort_dir, all_tenants, consistency, filters]
      answers: {200: {record: {groups: [group_short], group_links?: links}}}
    post:
      summary: Create a group
      description: If no service can create the group now, the request is rejected with the reason.
      body: group_create
      answers: {202: {record: {group: group_short}}}
  /v3/groups/detail:
    get:
      summary: List groups
      query: *list
      answers: {200: {record: {groups: [group], group_links?: links}}}
  /v3/groups/{id}:
    get:
      summary: Show a group
      query: [list_volume, consistency]
      answers: {200: {record: {group: group}}}
    put:
      summary: Change a group or its volumes
      description: Replicated volumes join a replication group at their creation and leave it at their deletion.
      body: group_update
      answers: {202: }
  /v3/groups/{id}/action:
    post:
      summary: Run an action on a group
      description: A failover of a group moves only its own volumes. Either all members of its cluster follow, or none does.
      body:
        - group_delete
        - group_reset_status
        - group_enable_replication
        - group_disable_replication
        - group_failover
        - group_list_replication_targets
      responses:
        "202":
          description: Done or started. After `failover_replication`, the headers name the failover.
          headers:
            Location: {description: URL of the failover., schema: {type: string}}
            X-Lockstep-Failover-Id: {description: ID of the failover., schema: {type: string}}
        "200":
          description: The answer to `list_replication_targets`.
          content: {application/json: {schema: {record: {replication_targets: [{record: {backend_id: text}}]}}}}
  /v3/groups/action:
    post:
      summary: Create a group from a group snapshot or another group
      description: The new group has the types and the cluster of its source, and a copy of each volume.
      body: group_copy
      answers: {202: {record: {group: group_short}}}
  /v3/group_snapshots:
    get:
      summary: List group snapshots briefly
      description: Parameters count from 3.29.
      query: *list
      answers: {200: {record: {group_snapshots: [group_short], group_snapshot_links?: links}}}
    post:
      summary: Take a snapshot of each volume of a group
      description: The snapshots are of one instant only if the group's type has `consistent_group_snapshot_enabled`.
      body: group_snapshot_create
      answers: {202: {record: {group_snapshot: {record: {id: uuid, name: nullable_text, group_type_id: uuid}}}}}
  /v3/group_snapshots/detail:
    get:
      summary: List group snapshots
      query: *list
      answers: {200: {record: {group_snapshots: [group_snapshot], group_snapshot_links?: links}}}
  /v3/group_snapshots/{id}:
    get:
      summary: Show a group snapshot
      query: [consistency]
      answers: {200: {record: {group_snapshot: group_snapshot}}}
    delete:
      summary: Delete a group snapshot with its snapshots
      answers: {202: }
  /v3/group_snapshots/{id}/action:
    post:
      summary: Run an action on a group snapshot
      body: group_reset_status
      answers: {202: }
components:
  schemas:
    group_snapshot:
      extends: group_short
      record:
        status: {type: string, enum: [error, available, creating, deleting, deleted, updating, error_deleting]}
        description: nullable_text
        group_id: uuid
        group_type_id: uuid
        created_at: stamp
        project_id?: {is: text, since: "3.58", description: Visible only to administrators.}
    group_short: {record: {id: uuid, name: nullable_text}}
    group:
      extends: group_short
      record:
        status: {type: string, enum: [available, error, error_deleting, in-use, deleting, creating, updating]}
        availability_zone: text
        created_at: stamp
        description: nullable_text
        group_type: uuid
        volume_types: [uuid]
        group_snapshot_id: {is: nullable_uuid, since: "3.14"}
        source_group_id: {is: nullable_uuid, since: "3.14"}
        volumes?: {type: array, items: {$ref: "#/components/schemas/uuid"}, since: "3.25", description: Present if `list_volume` is true.}
        replication_status: {is: group_replication, since: "3.38"}
        project_id?: {is: text, since: "3.58", description: Visible only to administrators.}
    group_replication: {type: string, enum: [disabled, enabled, failing-over, failed-over, error]}
