tag: volumes
paths:
  /v3/volumes:
    get:
      summary: List volumes briefly
      query: &list [limit, marker, offset, sort, sort_key, sort_dir, all_tenants, with_count, consistency, filters]
      answers: {200: {record: {volumes: [volume_short], volumes_links?: links, count?: {is: number, since: "3.45"}}}}
    post:
      summary: Create a volume
      description: If no service can create the volume now, the request is rejected with the reason. If no driver has the capabilities that its type demands, it ends in `error` with a message.
      body:
        type: object
        required: [volume]
        properties:
          volume:
            type: object
            properties:
              name: nullable_text
              description: short_text
              size: {type: [integer, string, "null"], description: "GiB. The default is the size of the source snapshot or volume.", minimum: 1, minLength: 1, maxLength: 20, pattern: "^[0-9]+$"}
              volume_type: short_text
              metadata: request.common.metadata
              snapshot_id: nullable_uuid
              source_volid: nullable_uuid
              imageRef: {is: short_text, description: "The ID or the name of an image in Glance."}
              group_id: short_text
              consistencygroup_id: short_text
              availability_zone: short_text
              multiattach: {type: [boolean, string, "null"], description: "True is rejected. Use a volume type with the extra spec `multiattach: <is> True`."}
      answers: {202: {record: {volume: volume}}}
  /v3/volumes/detail:
    get:
      summary: List volumes
      query: *list
      answers: {200: {record: {volumes: [volume_detail], volumes_links?: links, count?: {is: number, since: "3.45"}}}}
  /v3/volumes/summary:
    get:
      summary: Count volumes
      since: "3.12"
      query: [all_tenants, consistency, filters]
      answers:
        200:
          record:
            volume-summary:
              record:
                total_count: number
                total_size: number
                metadata: {type: object, additionalProperties: [text], since: "3.36"}
  /v3/volumes/{id}:
    get:
      summary: Show a volume
      query: [consistency]
      answers: {200: {record: {volume: volume_detail}}}
    put:
      summary: Change a volume's name, description or metadata
      body: volume_update
      answers: {200: {record: {volume: volume}}}
    delete:
      summary: Delete a volume
      query: [cascade, force]
      answers: {202: }
  /v3/volumes/{id}/action:
    post:
      summary: Run an action on a volume
      body:
        - action_extend
        - action_reset_status
        - {type: object, required: [os-force_delete], maxProperties: 1, properties: {os-force_delete: {type: [object, "null"]}}}
        - action_set_bootable
        - action_readonly
        - action_initialize
        - action_terminate
        - action_attach
        - action_detach
        - action_force_detach
        - action_retype
        - action_migrate_316
        - action_migrate_completion
        - action_extend_completion
        - action_revert
        - action_reimage
        - action_upload_31
        - action_set_image_metadata
        - action_unset_image_metadata
        - {type: object, required: [os-show_image_metadata], maxProperties: 1, properties: {os-show_image_metadata: {}}}
        - {type: object, required: [os-unmanage], maxProperties: 1, properties: {os-unmanage: {}}}
        - {type: object, required: [os-reserve], maxProperties: 1, properties: {os-reserve: {type: [object, "null"]}}}
        - {type: object, required: [os-unreserve], maxProperties: 1, properties: {os-unreserve: {type: [object, "null"]}}}
        - {type: object, required: [os-begin_detaching], maxProperties: 1, properties: {os-begin_detaching: {type: [object, "null"]}}}
        - {type: object, required: [os-roll_detaching], maxProperties: 1, properties: {os-roll_detaching: {type: [object, "null"]}}}
      responses:
        "202":
          description: Begun. Only `os-volume_upload_image` returns a body.
          x-lockstep-may-be-empty: true
          content: {application/json: {schema: {record: {os-volume_upload_image: volume_upload}}}}
        "200":
          description: Done. `os-initialize_connection` returns the connection to the volume. Setting or showing image metadata returns all of it.
          x-lockstep-may-be-empty: true
          content: {application/json: {schema: {record: {metadata?: pairs, save_volume_id?: uuid, connection_info?: {record: {driver_volume_type: text, data: {anyOf: [connection, {type: object, description: "The driver's answer, with fields of its own.", required: [access_mode]}]}}}}}}}
  /v3/volumes/{id}/metadata:
    get:
      summary: Show a volume's metadata
      query: [consistency]
      responses:
        "200":
          description: "The metadata as JSON. From 3.15, its content type is text/html, as in Cinder."
          headers: {ETag: {description: Present from 3.15., schema: {type: string}}}
          content:
            text/html: {schema: {type: string, contentMediaType: application/json, contentSchema: {record: {metadata: pairs}}}}
            application/json: {schema: {record: {metadata: pairs}}}
    post:
      summary: Add to a volume's metadata
      body: metadata
      answers: {200: {record: {metadata: pairs}}}
    put:
      summary: Replace a volume's metadata
      body: metadata
      answers: {200: {record: {metadata: pairs}}}
  /v3/volumes/{id}/metadata/{key}:
    get:
      summary: Show one entry of a volume's metadata
      query: [consistency]
      answers: {200: metadata_entry}
    put:
      summary: Set one entry of a volume's metadata
      body: metadata_item
      answers: {200: metadata_entry}
    delete:
      summary: Delete one entry of a volume's metadata
      answers: {200: }
components:
  schemas:
    volume_status:
      type: string
      enum: [creating, available, deleting, error, error_deleting, error_managing, managing, attaching, in-use, detaching, maintenance, restoring-backup, error_restoring,
             reserved, awaiting-transfer, backing-up, error_backing-up, error_extending, downloading, uploading, retyping, extending, unmanaging, reverting]
    nullable_replication_status: {anyOf: [replication_status, group_replication, nothing]}
    migration_status: {type: [string, "null"], enum: [migrating, error, success, completing, none, starting, null]}
    metadata_entry: {record: {meta: {type: object, minProperties: 1, maxProperties: 1, additionalProperties: text}}}
    volume_short: {record: {id: uuid, name: nullable_text, links: links}}
    volume_legacy:
      description: A volume in the format of microversion 3.0.
      record:
        id: uuid
        status: volume_status
        size: {is: number, description: GiB.}
        availability_zone: text
        created_at: nullable_stamp
        updated_at: nullable_stamp
        name: nullable_text
        description: nullable_text
        volume_type: nullable_text
        snapshot_id: nullable_uuid
        source_volid: nullable_uuid
        metadata: pairs
        links: links
        user_id: text
        bootable: {type: string, enum: ["true", "false"]}
        encrypted: boolean
        encryption_key_id?: uuid
        replication_status: nullable_replication_status
        consistencygroup_id: nullable_text
        multiattach: boolean
        attachments: [volume_attachment]
        migration_status?: {is: migration_status, description: Visible only to administrators.}
    volume:
      extends: volume_legacy
      record:
        group_id: {is: nullable_uuid, since: "3.13"}
        shared_targets: {type: [boolean, "null"], since: "3.48", description: "From 3.69 on, null if Cinder said so of an imported volume."}
        service_uuid: {is: nullable_uuid, since: "3.48"}
        volume_type_id: {is: nullable_text, since: "3.63"}
        consumes_quota: {is: boolean, since: "3.65"}
        provider_id?: {is: nullable_text, since: "3.21", description: Visible only to administrators.}
        cluster_name?: {is: nullable_text, since: "3.61", description: Visible only to administrators.}
    volume_detail:
      extends: volume
      record:
        os-vol-tenant-attr:tenant_id?: {is: text, description: A policy may hide it.}
        volume_image_metadata?: pairs
        os-vol-mig-status-attr:migstat?: {is: migration_status, description: Visible only to administrators.}
        os-vol-mig-status-attr:name_id?: {is: nullable_text, description: Visible only to administrators.}
        os-vol-host-attr:host?: {is: nullable_text, description: Visible only to administrators.}
    volume_upload:
      record:
        id: uuid
        status: volume_status
        size: number
        updated_at: nullable_stamp
        display_description: nullable_text
        volume_type: {record: {id: text, name: text}}
        image_id: uuid
        image_name: text
        disk_format: text
        container_format: text
        visibility: {is: text, since: "3.1"}
        protected: {is: boolean, since: "3.1"}
    volume_attachment:
      record: {id: uuid, attachment_id: uuid, volume_id: uuid, server_id: nullable_text, host_name: nullable_text, device: nullable_text, attached_at: nullable_stamp}
    connection:
      description: The connection to a volume at the active site.
      record: {device_path: text, site: text, qos_specs: {type: [object, "null"]}, access_mode: {type: string, enum: [rw, ro]}, encrypted: boolean, cacheable: boolean}
