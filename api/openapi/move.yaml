tag: move
paths:
  /v1/move:
    get:
      summary: Show the state of the move
      query: [consistency]
      answers: {200: move_state}
  /v1/move/hashes:
    get:
      summary: List the key and the hash of each record
      description: An import sends only the records that differ. The hash is empty if no node can read the secrets of the record.
      query: [move_marker, consistency]
      answers: {200: record_hash_page}
  /v1/move/batches:
    post:
      summary: Put and drop records
      description: >-
        Possible only until a deployment with `await_import` opens. `put` and `drop` have at most 1000 items each. `put` is CBOR in Base64,
        as the Go package `fsm` encodes records. The node seals their secrets. `source` names the cloud, and the time of its dump as in RFC 3339.
        Another cloud or an earlier time than in the last batch needs `replace`. Any record ends the checks at the storage.
      body: move_batch
      answers: {204: }
  /v1/move/previews/{name}:
    get:
      summary: Show what would stop the finish in a cluster
      description: >-
        Members read the storage without opening their drivers, so Cinder may run. `check` counts the volumes of this page, but for `total`.
        Its `problem` would stop the finish, and ends the list.
      query: [move_marker, consistency]
      answers: {200: import_preview}
  /v1/move/finish:
    post:
      summary: Check the imported records at the storage
      description: Rejected unless the records have these counts and this digest. Commits the sites, and begins a new round of checks.
      body: move_finish
      answers: {200: move_state}
  /v1/move/findings:
    get:
      summary: List where the storage differs from the imported records
      query: [move_marker, consistency]
      answers: {200: import_finding_page}
  /v1/move/open:
    post:
      summary: End the import, and begin to serve
      description: Rejected until every check of the round is done. Findings need `accept_findings`; their volumes then follow no failover.
      body: move_open
      answers: {200: move_state}
  /v1/move/corrections:
    post:
      summary: Correct whether a volume counts as replicated
      description: >-
        Changes only the record, and so whether failovers promote the volume. Rejected during a failover, and for a volume
        that is busy, is in a replication group, or was left at another site.
      body: move_correction
      answers: {204: }
  /v1/move/pause:
    post:
      summary: Pause the deployment for an export
      description: Users can no longer write, and nothing fails over. Rejected during a failover, and while operations are unfinished.
      answers: {200: move_state}
  /v1/move/connections:
    post:
      summary: List the connections that Cinder must store
      description: Possible between the pause and the release. A driver may make new passwords, so read the records afterwards. If it fails, the item has `problem`.
      query: [move_marker]
      answers: {200: exported_connection_page}
  /v1/move/release:
    post:
      summary: Make the drivers leave the storage alone
      description: "`index` is that of the pause in which the connections were read."
      body: move_release
      answers: {200: move_state}
  /v1/move/records:
    post:
      summary: List all records with their secrets
      description: Changes nothing. Each item holds several records, like `put` in a batch. The pages are of one state only while the deployment is paused.
      query: [move_marker, move_backups]
      answers: {200: record_page}
  /v1/move/cancel:
    post:
      summary: End the pause of an export
      description: Safe only if Cinder has not started since the export.
      answers: {200: move_state}
