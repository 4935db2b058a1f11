tag: clusters
paths:
  /v3/clusters:
    get:
      summary: List clusters briefly
      query: [consistency, filters]
      answers: {200: {record: {clusters: [cluster]}}}
  /v3/clusters/detail:
    get:
      summary: List clusters
      query: [consistency, filters]
      answers: {200: {record: {clusters: [cluster_detail]}}}
  /v3/clusters/{name}:
    get:
      summary: Show a cluster
      query: [binary, consistency]
      answers: {200: {record: {cluster: cluster_detail}}}
  /v3/clusters/enable:
    put:
      summary: Enable a cluster
      description: Do this after a failover. The cluster then accepts new volumes at the new site.
      body: {record: {name: short_name, binary?: short_text}}
      answers: {200: {record: {cluster: cluster_change}}}
  /v3/clusters/disable:
    put:
      summary: Disable a cluster
      body: {record: {name: short_name, binary?: short_text, disabled_reason?: short_text}}
      answers: {200: {record: {cluster: cluster_change}}}
components:
  schemas:
    cluster:
      record:
        name: {type: string, pattern: "@"}
        binary: {const: cinder-volume}
        state: {is: up_word, description: Up if at least one member has a lease.}
        status: enabled_word
        replication_status: {is: replication_status, since: "3.26"}
    cluster_change: {extends: cluster, record: {disabled_reason: nullable_text}}
    cluster_detail:
      extends: cluster
      record:
        num_hosts: number
        num_down_hosts: number
        last_heartbeat: nullable_stamp
        created_at: nullable_stamp
        updated_at: nullable_stamp
        disabled_reason: nullable_text
        frozen: {is: boolean, since: "3.26"}
        active_backend_id: {is: nullable_text, since: "3.26"}
