tag: attachments
paths:
  /v3/attachments:
    get:
      summary: List attachments briefly
      query: &list [limit, marker, offset, sort, sort_key, sort_dir, all_tenants, with_count, consistency, filters]
      answers: {200: {record: {attachments: [attachment_short], attachments_links?: links, count?: {is: number, since: "3.45"}}}}
    post:
      summary: Attach or reserve a volume
      body: attachment_create
      answers: {200: {record: {attachment: attachment}}}
  /v3/attachments/detail:
    get:
      summary: List attachments
      query: *list
      answers: {200: {record: {attachments: [attachment], attachments_links?: links, count?: {is: number, since: "3.45"}}}}
  /v3/attachments/{id}:
    get:
      summary: Show an attachment
      query: [consistency]
      answers: {200: {record: {attachment: attachment}}}
    put:
      summary: Connect a server to the volume of an attachment
      body: attachment_update
      answers: {200: {record: {attachment: attachment}}}
    delete:
      summary: Delete an attachment
      description: The answer lists the remaining attachments of the volume.
      answers: {200: {record: {attachments: [attachment]}}}
  /v3/attachments/{id}/action:
    post:
      summary: Complete an attachment
      body: {type: object, required: [os-complete], properties: {os-complete: {type: [object, "null"]}}}
      answers: {204: }
components:
  schemas:
    attachment_status: {type: string, enum: [reserved, attaching, attached]}
    attachment_short: {record: {id: uuid, status: attachment_status, instance: nullable_text, volume_id: uuid}}
    attachment:
      extends: attachment_short
      record:
        attached_at: {type: string, description: Empty until the volume is attached., pattern: '^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6})?$'}
        detached_at: {const: ""}
        attach_mode: {type: string, enum: [rw, ro, "null"]}
        connection_info:
          anyOf:
            - {type: object, description: The server has no connection., maxProperties: 0}
            - {extends: connection, record: {driver_volume_type: text, attachment_id: uuid}}
            - {type: object, description: "The driver's answer, with fields of its own. Lists go without it.", required: [driver_volume_type, attachment_id, access_mode]}
