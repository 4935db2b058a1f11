tag: deployment
paths:
  /v1/jobs:
    get:
      summary: List the unfinished work on backups, images and migrations
      query: [consistency]
      answers: {200: job_list}
  /v1/jobs/{id}:
    put:
      summary: Cancel a job, or set its bandwidth
      description: A cancelled backup ends in error, and so does the volume of a cancelled restore or download.
      body: job_change
      answers: {204: }
  /v1/image-cache:
    get:
      summary: List the images that backends keep as volumes
      query: [consistency]
      answers: {200: cached_image_list}
    delete:
      summary: Delete all cached images
      answers: {204: }
  /v1/volume-backups/{id}:
    get:
      summary: Show the store and the parents of a backup
      description: The store is empty if no member is configured with it. The newest parent comes first.
      query: [consistency]
      answers: {200: backup_chain_detail}
    delete:
      summary: Forget a backup whose store is lost
      description: It removes only the record. `DELETE /v3/backups/{id}` also deletes the data.
      answers: {204: }
  /v1/clusters/{name}/fallbacks:
    get:
      summary: List the backups for volumes that a failover left behind
      description: Without `scope`, the list is empty in a deployment without backups.
      query: [rescue_scope, rescue_volume, rescue_backup, rescue_into, consistency]
      answers: {200: fallback_list}
    post:
      summary: Restore a listed backup into a new volume
      description: The volume has the project and the type of the original. Neither a quota nor a disabled cluster prevents it. A rescue `into` another cluster blocks the original. If its cluster still works, the answer is 409 unless `block_original` is true.
      body: fallback_rescue
      answers: {202: new_volume}
  /v1/volumes/{id}/block:
    get:
      summary: Show why a failover has blocked a volume
      description: The id may also be that of a disk of Nova. The answer is 404 if the volume is not blocked.
      answers: {200: volume_block}
  /v1/volumes/{id}/accept:
    post:
      summary: Use a blocked volume as it is
      description: The body must repeat the `causes` of the block, and its `recipient` as `project_id`. A transferred volume returns to its former owner, with its snapshots.
      body: volume_accept
      answers: {204: }
  /v1/volumes/{id}/key:
    put:
      summary: Correct which key an encrypted volume names
      description: No data change, and the previous key stays in Barbican.
      body: volume_key
      answers: {204: }
