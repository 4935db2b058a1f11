tag: volumes
paths:
  /v3/manageable_volumes:
    get:
      summary: List unmanaged volumes briefly
      since: "3.8"
      query: &manageable [host, cluster_filter, limit, marker, offset, sort, sort_key, sort_dir, consistency, others]
      answers: {200: {record: {manageable-volumes: {type: array, items: {record: {reference: reference, size: number, safe_to_manage: boolean}}}}}}
    post:
      summary: Adopt a volume that exists on the storage
      description: An unknown reference leaves a volume in status `error`. To delete that volume does not change the storage.
      since: "3.8"
      body: volume_manage_316
      answers: {202: {record: {volume: volume_legacy}}}
  /v3/manageable_volumes/detail:
    get:
      summary: List unmanaged and adopted volumes
      since: "3.8"
      query: *manageable
      answers: {200: {record: {manageable-volumes: {type: array, items: manageable}}}}
  /v3/os-volume-manage:
    get:
      summary: List unmanaged volumes briefly
      query: [host, cluster_filter, limit, marker, offset, sort, sort_key, sort_dir, consistency, others]
      answers: {200: {record: {manageable-volumes: {type: array, items: {record: {reference: reference, size: number, safe_to_manage: boolean}}}}}}
    post:
      summary: Adopt a volume that exists on the storage
      description: An unknown reference leaves a volume in status `error`. To delete that volume does not change the storage.
      body: volume_manage_316
      answers: {202: {record: {volume: volume_legacy}}}
  /v3/os-volume-manage/detail:
    get:
      summary: List unmanaged and adopted volumes
      query: [host, cluster_filter, limit, marker, offset, sort, sort_key, sort_dir, consistency, others]
      answers: {200: {record: {manageable-volumes: {type: array, items: manageable}}}}
  /v3/manageable_snapshots:
    get:
      summary: List the snapshots on the storage briefly
      description: The list is empty if the driver adopts no snapshots.
      query: *manageable
      answers: {200: {record: {manageable-snapshots: [manageable_snapshot_short]}}}
    post:
      summary: Adopt a snapshot that the storage has of a volume
      description: An unknown reference leaves a snapshot in status `error`. To delete that snapshot does not change the storage.
      body: snapshot_manage
      answers: {202: {record: {snapshot: snapshot}}}
  /v3/manageable_snapshots/detail:
    get:
      summary: List the snapshots on the storage
      query: *manageable
      answers: {200: {record: {manageable-snapshots: [manageable_snapshot]}}}
  /v3/os-snapshot-manage:
    get:
      summary: List the snapshots on the storage briefly
      description: The list is empty if the driver adopts no snapshots.
      query: *manageable
      answers: {200: {record: {manageable-snapshots: [manageable_snapshot_short]}}}
    post:
      summary: Adopt a snapshot that the storage has of a volume
      description: An unknown reference leaves a snapshot in status `error`. To delete that snapshot does not change the storage.
      body: snapshot_manage
      answers: {202: {record: {snapshot: snapshot}}}
  /v3/os-snapshot-manage/detail:
    get:
      summary: List the snapshots on the storage
      query: *manageable
      answers: {200: {record: {manageable-snapshots: [manageable_snapshot]}}}
components:
  schemas:
    reference: {record: {source-name: {is: text, description: "Name of the volume on the storage. For the file driver, it is a file in `import/` of the active site."}}}
    manageable: {record: {reference: reference, size: {is: number, description: GiB.}, safe_to_manage: boolean, reason_not_safe: nullable_text, cinder_id: nullable_uuid, extra_info: nothing}}
    manageable_snapshot_short: {record: {reference: reference, source_reference: reference, size: number, safe_to_manage: boolean}}
    manageable_snapshot: {extends: manageable, record: {source_reference: reference}}
