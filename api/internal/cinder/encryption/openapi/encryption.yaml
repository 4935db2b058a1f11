tag: types
paths:
  /v3/types/{id}/encryption:
    get:
      summary: Show the encryption of a volume type
      description: The answer is empty for a type without one.
      query: [consistency]
      answers: {200: encryption}
    post:
      summary: Encrypt the volumes of a type that is not in use
      body: encryption_create
      answers: {200: {record: {encryption: encryption}}}
  /v3/types/{id}/encryption/{key}:
    get:
      summary: Show one field of a type's encryption
      query: [consistency]
      answers: {200: encryption}
    put:
      summary: Change the encryption of a type that is not in use
      body: encryption_update
      answers: {200: {record: {encryption: encryption}}}
    delete:
      summary: Remove the encryption of a type that is not in use
      answers: {202: }
  /v3/volumes/{id}/encryption:
    get:
      summary: Show how a server opens a volume
      query: [consistency]
      answers: {200: encryption}
  /v3/volumes/{id}/encryption/{key}:
    get:
      summary: Show one field of a volume's encryption
      query: [consistency]
      answers: {200: {type: [string, integer, "null"]}}
components:
  schemas:
    encryption:
      record:
        provider?: text
        cipher?: {type: [string, "null"]}
        key_size?: {type: [integer, "null"]}
        control_location?: text
        encryption_key_id?: {is: nullable_uuid, description: Of a volume.}
        encryption_id?: text
        volume_type_id?: text
        created_at?: {type: [string, "null"]}
        updated_at?: {type: [string, "null"]}
        deleted_at?: {type: [string, "null"]}
        deleted?: boolean
