tag: deployment
paths:
  /v1/volume-backups:
    get:
      summary: List the store and the volume name of each backup
      query: [consistency, marker]
      answers: {200: {record: {backups: [{record: {id: text, store: text, site: text, volume_name: text, primary_site_name?: primary_site_name}}], next: {is: text, description: "Marker of the next page; empty at the end."}}}}
  /v1/backup-stores:
    get:
      summary: List the backup stores, their owners and their outages
      query: [consistency]
      answers: {200: {record: {stores: [backup_store]}}}
  /v1/backup-stores/{name}/adopt:
    post:
      summary: Allow the deletion of imported backups in the store of another deployment
      answers: {204: }
  /v1/backup-stores/{name}/reset:
    post:
      summary: Accept a store that has been replaced
      description: Members then use whatever is at the store's location, even an empty mount point.
      answers: {204: }
  /v1/backup-stores/{name}/catalog:
    get:
      summary: List the backups that a store describes
      description: The node that answers reads the store.
      query: [marker]
      answers: {200: {record: {backups: [catalog_entry], next: {is: text, description: "Marker of the next page; empty at the end."}}}}
  /v1/backup-stores/{name}/catalog/{id}/check:
    get:
      summary: Check that an imported backup can be restored
      description: Requires `into`. The check reads no data. A missing record or volume type is an error, as in the restore.
      query: [rescue_into]
      answers: {200: {record: {fault: {is: text, description: Empty if the backup has passed.}, unconfirmed: {type: boolean, description: "The fault is an earlier finding, and may have been repaired."}}}}
  /v1/backup-stores/{name}/catalog/{id}/import:
    post:
      summary: Import a listed backup for its original owner
      description: Import its parent first. No quota applies. The backup is available once a member has found its metadata.
      answers: {202: {record: {backup_id: text}}}
  /v1/backup-stores/{name}/catalog/{id}/restore:
    post:
      summary: Restore an imported backup for the owner of its volume
      description: The new volume has the project and the type that the catalog names. Neither a quota nor a disabled cluster prevents it.
      body: catalog_restore
      answers: {202: {record: {volume_id: uuid}}}
components:
  schemas:
    backup_store:
      record:
        primary_site_name?: primary_site_name
        name: text
        site: text
        for: [text]
        location: {is: text, description: Its path or URL.}
        owner: {is: text, description: "The deployment in its marker; empty without a marker."}
        foreign: {type: boolean, description: "Another deployment owns it, so imported backups cannot be deleted."}
        outages: [{record: {member: text, error: text, since: {type: string, format: date-time}}}]
        backups: {is: number, description: Restorable backups.}
        unchecked_backups: {is: number, description: "Backups that await a check, as after a reset. They do not count as restorable."}
        same_site_backups: {is: number, description: Restorable backups whose volume is at the store's site.}
    catalog_entry:
      record:
        id: text
        error: {is: text, description: "Why the entry cannot be read. The other fields are then empty."}
        name: text
        parent_id: text
        size: {type: integer, description: GiB.}
        data_at?: {type: string, format: date-time}
        position?: {record: {incarnation: number, index: number}, description: "Orders the backups of one volume without a clock, first by incarnation. Absent if the entry is from before 0.6.0."}
        volume_id: text
        volume_name: text
        volume_type: text
        project_id: {is: text, description: The owner of the data.}
        status: {is: text, description: "Of the backup's record; empty without one."}
        needs_import: {type: boolean, description: "There is no record, or that of a failed import."}
        volume_exists: {type: boolean, description: This deployment has the original volume.}
        restored_id: {is: text, description: "The volume that was restored from this entry, if any."}
