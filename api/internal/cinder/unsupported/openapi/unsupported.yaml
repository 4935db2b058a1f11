tag: unsupported
paths:
  /v3/cgsnapshots:
    get:
      summary: List snapshots of consistency groups
      query: [with_count, others]
      answers: {200: {record: {cgsnapshots: no_rows, count?: number}}}
    post:
      summary: Refuse to create a snapshot of a consistency group
      body: {type: object}
      responses: {"400": {$ref: "#/components/responses/v3_400"}}
  /v3/cgsnapshots/detail:
    get:
      summary: List snapshots of consistency groups in full
      query: [with_count, others]
      answers: {200: {record: {cgsnapshots: no_rows, count?: number}}}
  /v3/consistencygroups:
    get:
      summary: List consistency groups
      query: [with_count, others]
      answers: {200: {record: {consistencygroups: no_rows, count?: number}}}
    post:
      summary: Refuse to create a consistency group
      body: {type: object}
      responses: {"400": {$ref: "#/components/responses/v3_400"}}
  /v3/consistencygroups/detail:
    get:
      summary: List consistency groups in full
      query: [with_count, others]
      answers: {200: {record: {consistencygroups: no_rows, count?: number}}}
  /v3/consistencygroups/create_from_src:
    post:
      summary: Refuse to copy a consistency group
      body: {type: object}
      responses: {"400": {$ref: "#/components/responses/v3_400"}}
  /v3/workers/cleanup:
    post:
      summary: Clean up after dead services
      description: It has no effect, because the leader itself moves the operations of a dead service to a live one.
      body: {type: object}
      answers: {202: {record: {cleaning: no_rows, unavailable: no_rows}}}
components:
  schemas:
    no_rows: {type: array, maxItems: 0, items: {type: object}}
