tag: volumes
paths:
  /v3/volume-transfers:
    get:
      summary: List transfers
      query: [limit, marker, offset, sort, sort_key, sort_dir, all_tenants, consistency, filters]
      answers: {200: {record: {transfers: [transfer], transfers_links?: links}}}
    post:
      summary: Offer a volume to another project
      body: [transfer_create, transfer_create_355]
      answers: {202: {record: {transfer: transfer_with_key}}}
  /v3/volume-transfers/detail:
    get:
      summary: List transfers in full
      query: [limit, marker, offset, sort, sort_key, sort_dir, all_tenants, consistency, filters]
      answers: {200: {record: {transfers: [transfer_detail], transfers_links?: links}}}
  /v3/volume-transfers/{id}:
    get:
      summary: Show a transfer
      query: [consistency]
      answers: {200: {record: {transfer: transfer_detail}}}
    delete:
      summary: Withdraw a transfer
      answers: {202: }
  /v3/volume-transfers/{id}/accept:
    post:
      summary: Accept a transfer
      body: transfer_accept
      responses:
        "202":
          description: Accepted. A repeat has no body.
          x-lockstep-may-be-empty: true
          content: {application/json: {schema: {record: {transfer: transfer}}}}
  /v3/os-volume-transfer:
    get:
      summary: List transfers (older path)
      query: [limit, marker, offset, all_tenants, consistency, filters]
      answers: {200: {record: {transfers: [transfer], transfers_links?: links}}}
    post:
      summary: Offer a volume to another project (older path)
      body: transfer_create
      answers: {202: {record: {transfer: transfer_with_key}}}
  /v3/os-volume-transfer/detail:
    get:
      summary: List transfers in full (older path)
      query: [limit, marker, offset, all_tenants, consistency, filters]
      answers: {200: {record: {transfers: [transfer_detail], transfers_links?: links}}}
  /v3/os-volume-transfer/{id}:
    get:
      summary: Show a transfer (older path)
      query: [consistency]
      answers: {200: {record: {transfer: transfer_detail}}}
    delete:
      summary: Withdraw a transfer (older path)
      answers: {202: }
  /v3/os-volume-transfer/{id}/accept:
    post:
      summary: Accept a transfer (older path)
      body: transfer_accept
      responses:
        "202":
          description: Accepted. A repeat has no body.
          x-lockstep-may-be-empty: true
          content: {application/json: {schema: {record: {transfer: transfer}}}}
components:
  schemas:
    transfer: {record: {id: uuid, volume_id: uuid, name: nullable_text, links: links}}
    transfer_detail:
      extends: transfer
      record:
        created_at: nullable_stamp
        no_snapshots: {is: boolean, since: "3.55"}
        source_project_id: {is: text, since: "3.57"}
        destination_project_id: {is: nullable_text, since: "3.57"}
        accepted: {is: boolean, since: "3.57"}
    transfer_with_key:
      extends: transfer_detail
      record:
        auth_key: {is: text, description: "It is not stored, so a repeat with the same `Idempotency-Key` gets 409."}
