tag: snapshots
paths:
  /v3/snapshots:
    get:
      summary: List snapshots briefly
      query: &list [limit, marker, offset, sort, sort_key, sort_dir, all_tenants, with_count, consistency, filters]
      answers: {200: {record: {snapshots: [snapshot_short], snapshots_links?: links, count?: {is: number, since: "3.45"}}}}
    post:
      summary: Create a snapshot
      body:
        type: object
        required: [snapshot]
        properties:
          snapshot:
            type: object
            required: [volume_id]
            properties:
              volume_id: uuid
              name: nullable_text
              description: short_text
              metadata: request.common.metadata
              force: {type: [boolean, string, "null"], description: Permit a snapshot of a volume in use. No effect from 3.66.}
      answers: {202: {record: {snapshot: snapshot}}}
  /v3/snapshots/detail:
    get:
      summary: List snapshots
      query: *list
      answers: {200: {record: {snapshots: [snapshot_detail], snapshots_links?: links, count?: {is: number, since: "3.45"}}}}
  /v3/snapshots/{id}:
    get:
      summary: Show a snapshot
      query: [consistency]
      answers: {200: {record: {snapshot: snapshot_detail}}}
    put:
      summary: Change a snapshot's name, description or metadata
      body: snapshot_update
      answers: {200: {record: {snapshot: snapshot}}}
    delete:
      summary: Delete a snapshot
      answers: {202: }
  /v3/snapshots/{id}/action:
    post:
      summary: Run an action on a snapshot
      body:
        - action_snapshot_reset
        - action_snapshot_status
        - {type: object, required: [os-unmanage], maxProperties: 1, properties: {os-unmanage: {type: [object, "null"]}}}
        - {type: object, required: [os-force_delete], maxProperties: 1, properties: {os-force_delete: {type: [object, "null"]}}}
      answers: {202: }
  /v3/snapshots/{id}/metadata:
    get:
      summary: Show a snapshot's metadata
      query: [consistency]
      answers: {200: {record: {metadata: pairs}}}
    post:
      summary: Add to a snapshot's metadata
      body: metadata
      answers: {200: {record: {metadata: pairs}}}
    put:
      summary: Replace a snapshot's metadata
      body: metadata
      answers: {200: {record: {metadata: pairs}}}
  /v3/snapshots/{id}/metadata/{key}:
    get:
      summary: Show one entry of a snapshot's metadata
      query: [consistency]
      answers: {200: metadata_entry}
    put:
      summary: Set one entry of a snapshot's metadata
      body: metadata_item
      answers: {200: metadata_entry}
    delete:
      summary: Delete one entry of a snapshot's metadata
      answers: {200: }
components:
  schemas:
    snapshot_status: {type: string, enum: [error, available, creating, deleting, deleted, error_deleting, unmanaging, backing-up, restoring]}
    snapshot_short:
      record:
        id: uuid
        created_at: nullable_stamp
        updated_at: nullable_stamp
        name: nullable_text
        description: nullable_text
        volume_id: uuid
        status: snapshot_status
        size: {is: number, description: GiB.}
        metadata: pairs
    snapshot:
      extends: snapshot_short
      record:
        group_snapshot_id: {is: nullable_uuid, since: "3.14"}
        user_id: {is: text, since: "3.41"}
        consumes_quota: {is: boolean, since: "3.65"}
    snapshot_detail:
      extends: snapshot
      record:
        os-extended-snapshot-attributes:project_id?: text
        os-extended-snapshot-attributes:progress?: {type: string, pattern: "^[0-9]{1,3}%$"}
