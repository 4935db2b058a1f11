tag: backups
paths:
  /v3/backups:
    get:
      summary: List backups briefly
      query: &list [limit, marker, offset, sort, sort_key, sort_dir, all_tenants, with_count, consistency, backup_filters]
      answers: {200: {record: {backups: [backup_short], backups_links?: links, count?: {is: number, since: "3.45"}}}}
    post:
      summary: Back up a volume or a snapshot
      description: The body may have metadata from 3.43, and a zone from 3.51.
      body: backup_create_351
      answers: {202: {record: {backup: backup_short}}}
  /v3/backups/detail:
    get:
      summary: List backups
      query: *list
      answers: {200: {record: {backups: [backup_detail], backups_links?: links, count?: {is: number, since: "3.45"}}}}
  /v3/backups/import_record:
    post:
      summary: Import the record of a backup that a store has
      description: Import the parent of an incremental backup first.
      body: backup_import
      answers: {201: {record: {backup: backup_short}}}
  /v3/backups/{id}:
    get:
      summary: Show a backup
      query: [consistency]
      answers: {200: {record: {backup: backup_detail}}}
    put:
      summary: Change a backup's name, description or metadata
      description: The body may have metadata from 3.43.
      body: backup_update_343
      answers: {200: {record: {backup: backup_short}}}
    delete:
      summary: Delete a backup
      answers: {202: }
  /v3/backups/{id}/export_record:
    get:
      summary: Export the record of a backup
      query: [consistency]
      answers: {200: {record: {backup-record: {record: {backup_service: text, backup_url: text}}}}}
  /v3/backups/{id}/restore:
    post:
      summary: Restore a backup into an existing or a new volume
      body: backup_restore
      answers: {202: {record: {restore: {record: {backup_id: uuid, volume_id: uuid, volume_name: nullable_text}}}}}
  /v3/backups/{id}/action:
    post:
      summary: Run an action on a backup
      body:
        - action_backup_reset
        - {type: object, required: [os-force_delete], maxProperties: 1, properties: {os-force_delete: {type: [object, "null"]}}}
      answers: {202: }
components:
  schemas:
    backup_short:
      record: {id: uuid, name: nullable_text, links: links}
    backup_detail:
      extends: backup_short
      record:
        status: {type: string, enum: [creating, available, restoring, deleting, error]}
        fail_reason: nullable_text
        description: nullable_text
        volume_id: uuid
        snapshot_id: nullable_uuid
        size: {is: number, description: GiB.}
        object_count: number
        availability_zone: nullable_text
        container: nullable_text
        is_incremental: boolean
        encryption_key_id?: uuid
        has_dependent_backups: boolean
        created_at: nullable_stamp
        updated_at: nullable_stamp
        data_timestamp: nullable_stamp
        metadata: {is: pairs, since: "3.43"}
        os-backup-project-attr:project_id?: {is: text, since: "3.18"}
        user_id?: {is: text, since: "3.56"}
