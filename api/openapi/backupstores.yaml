tag: deployment
paths:
  /v1/volume-backups:
    get:
      summary: List the store and the volume name of each backup
      query: [consistency, marker]
      answers: {200: backup_placement_page}
  /v1/backup-stores:
    get:
      summary: List the backup stores, their owners and their outages
      query: [consistency]
      answers: {200: backup_store_list}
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
      answers: {200: catalog_page}
  /v1/backup-stores/{name}/catalog/{id}/check:
    get:
      summary: Check that an imported backup can be restored
      description: Requires `into`. The check reads no data. A missing record or volume type is an error, as in the restore.
      query: [rescue_into]
      answers: {200: catalog_check}
  /v1/backup-stores/{name}/catalog/{id}/import:
    post:
      summary: Import a listed backup for its original owner
      description: Import its parent first. No quota applies. The backup is available once a member has found its metadata.
      answers: {202: imported_backup}
  /v1/backup-stores/{name}/catalog/{id}/restore:
    post:
      summary: Restore an imported backup for the owner of its volume
      description: The new volume has the project and the type that the catalog names. Neither a quota nor a disabled cluster prevents it.
      body: catalog_restore
      answers: {202: new_volume}
