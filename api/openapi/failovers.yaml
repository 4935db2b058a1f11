tag: failovers
paths:
  /v1/failovers:
    get:
      summary: List failovers, newest first
      query: [limit, marker, cluster_filter, consistency]
      answers: {200: failover_page}
    post:
      summary: Start a failover, or show what it would do
      query: [dry_run, situation]
      description: The body names either a `cluster` or a `host`. With `group`, only that replication group fails over. By default, a failover to `default` is planned and any other is forced. A planned failover is rejected with `conflict` while no member can reach the target, or while a server that is to follow cannot.
      body: failover_request
      responses:
        "200": {description: The plan. Only with `dry_run`., content: {application/json: {schema: plan}}}
        "202": &begun
          description: The failover.
          headers:
            Location: {$ref: "#/components/headers/location"}
            X-Lockstep-Failover-Id: {$ref: "#/components/headers/failover_id"}
            X-Lockstep-Index: {$ref: "#/components/headers/index"}
          content: {application/json: {schema: failover}}
  /v1/failovers/{id}:
    get:
      summary: Show a failover, or wait for it
      query: [wait, index, consistency]
      responses:
        "200":
          description: The failover.
          headers: {X-Lockstep-Index: {$ref: "#/components/headers/index"}}
          content: {application/json: {schema: failover}}
  /v1/failovers/{id}/unverified-volumes:
    get:
      summary: List the volumes that a forced failover has promoted with unverified changes
      description: A volume is listed only for the last such failover.
      query: [limit, marker, consistency]
      answers: {200: unverified_volume_page}
  /v1/failovers/{id}/abort:
    post:
      summary: Abort a failover
      description: Possible only until an executor has claimed the failover.
      responses: {"202": *begun}
components:
  schemas:
    # This adds to the generated schema. It is not oneOf, because generators of clients make a type of each alternative.
    failover: {if: {required: [cluster]}, then: {properties: {host: false}}, else: {required: [host]}}
