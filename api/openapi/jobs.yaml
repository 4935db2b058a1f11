tag: deployment
paths:
  /v1/jobs:
    get:
      summary: List the unfinished work on backups, images and migrations
      query: [consistency]
      answers: {200: {record: {jobs: [job]}}}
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
      answers: {200: {record: {images: [{record: {image_id: text, volume_id: text, cluster: text, site: text, size: number, usable: boolean, primary_site_name?: primary_site_name, used_at?: {type: string, format: date-time}}}]}}}
    delete:
      summary: Delete all cached images
      answers: {204: }
  /v1/volume-backups/{id}:
    get:
      summary: Show the store and the parents of a backup
      description: The store is empty if no member is configured with it. The newest parent comes first.
      query: [consistency]
      answers: {200: {record: {chain: {record: {store: text, site: text, parents: [text], location?: text, same_site?: boolean, primary_site_name?: primary_site_name}}}}}
    delete:
      summary: Forget a backup whose store is lost
      description: It removes only the record. `DELETE /v3/backups/{id}` also deletes the data.
      answers: {204: }
  /v1/clusters/{name}/fallbacks:
    get:
      summary: List the backups for volumes that a failover left behind
      description: Without `scope`, the list is empty in a deployment without backups.
      query: [rescue_scope, rescue_volume, rescue_backup, rescue_into, consistency]
      answers: {200: {record: {fallbacks: [fallback]}}}
    post:
      summary: Restore a listed backup into a new volume
      description: The volume has the project and the type of the original. Neither a quota nor a disabled cluster prevents it. A rescue `into` another cluster blocks the original. If its cluster still works, the answer is 409 unless `block_original` is true.
      body: fallback_rescue
      answers: {202: {record: {volume_id: uuid}}}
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
components:
  schemas:
    volume_block:
      record:
        id: text
        name?: text
        causes: [{type: string, enum: [transfer, offer, damage, restore, reimage, revert, new_key, first_copy, superseded, storage_transfer]}]
        cluster: text
        site: text
        project_id: {is: text, description: Its present owner.}
        acceptable: {is: boolean, description: False if the volume may have the data of two projects.}
        recipient: {is: text, description: The project that has the volume once it is accepted.}
        intact_at?: {is: text, description: A former primary that still has the volume as it was before the failover.}
    job:
      record:
        id: text
        kind: {type: string, enum: [backup, restore, import, delete, download, upload, format, migrate, clean-up]}
        phase?: {type: string, enum: [creating, queued, lending, copying, comparing, swapping, replicating, verifying], description: Of a migration or a restore.}
        cluster?: {is: text, description: "The destination of a migration, or the place of a clean-up."}
        state: {type: string, enum: [waiting, running, ending]}
        backup_id: text
        volume_id: text
        image_id: text
        member: text
        done: {type: integer, description: Bytes of work.}
        total: {type: integer, description: 0 while unknown.}
        bandwidth_mib: {type: integer, description: "MiB a second; 0 for that of the node."}
        store: text
        waits: {is: text, description: "What is in its way, if anything."}
        began_at?: {type: string, format: date-time}
    fallback:
      record:
        volume_id: text
        volume_name: text
        torn: {type: boolean, description: "The volume has followed, but perhaps with half of a restore."}
        backup_id: {is: text, description: Empty if none is within reach.}
        data_at?: {type: string, format: date-time}
        rescued_id: {is: text, description: "The volume that is made of this backup already, if any."}
        project_id: text
        scope: text
        needs_consent?: {is: boolean, description: "The rescue would block the volume although its cluster works, so it needs `block_original`."}
        skipped?: {is: skipped_backups, description: "How many newer backups were passed over, and the newest of them."}
    skipped_backups: {record: {count: {type: integer}, id: text, data_at: {type: string, format: date-time}, reason: text}}
