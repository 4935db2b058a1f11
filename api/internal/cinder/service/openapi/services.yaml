tag: services
paths:
  /v3/os-services:
    get:
      summary: List services
      description: The replication fields are those of the service's cluster. Only a member whose driver rejects the committed site shows its own error.
      query: [host, binary, consistency, others]
      answers: {200: {record: {services: [service]}}}
  /v3/os-services/enable:
    put:
      summary: Enable a service
      body: {$ref: "#/components/schemas/service_named"}
      answers: {200: service_change}
  /v3/os-services/disable:
    put:
      summary: Disable a service
      body: {$ref: "#/components/schemas/service_named"}
      answers: {200: service_change}
  /v3/os-services/disable-log-reason:
    put:
      summary: Disable a service with a reason
      body: {extends: service_named, record: {disabled_reason?: short_name}}
      answers: {200: {extends: service_change, record: {disabled_reason: nullable_text}}}
  /v3/os-services/freeze:
    put:
      summary: Freeze a cluster and all of its members
      description: The body names a `host` or, from 3.26, a `cluster`. A host without a backend selects all of its backends.
      body: {$ref: "#/components/schemas/cluster_meant"}
      answers: {200: }
  /v3/os-services/thaw:
    put:
      summary: Thaw a cluster and all of its members
      body: {$ref: "#/components/schemas/cluster_meant"}
      answers: {200: }
  /v3/os-services/failover_host:
    put:
      summary: Fail a cluster over, or back
      description: >-
        The body names a `host` or, from 3.26, a `cluster`. A failback to `default` is a planned failover, which is rejected while it
        would lose data. A failover to the site in use changes nothing.
      body: &failover_body {extends: cluster_meant, record: {backend_id?: short_text}}
      responses: &failover
        "202":
          description: The failover has started.
          headers: {Location: {$ref: "#/components/headers/location"}, X-Lockstep-Failover-Id: {$ref: "#/components/headers/failover_id"}}
  /v3/os-services/failover:
    put:
      summary: Fail a cluster over, or back
      since: "3.26"
      body: *failover_body
      responses: *failover
  /v3/os-services/get-log:
    put:
      summary: Show log levels
      description: >-
        `binary` is `cinder-volume` or `cinder-api`; empty or `*` selects both. `server` is the host of a service, a cluster, or the node of an API. Without
        a `server`, the answer has all services and the API of this node. Any node answers for all nodes, even without a leader, and omits nodes that do not
        respond. The services and the API of a node share one logger, `lockstep`, and therefore one level. `prefix` selects loggers by the start of their names.
      since: "3.32"
      body: service_get_log
      answers: {200: {record: {log_levels: {type: array, items: {record: {host: text, binary: text, levels: pairs}}}}}}
  /v3/os-services/set-log:
    put:
      summary: Set log levels
      description: >-
        The body selects services like that of `get-log`. The level applies to the whole node of each selected service. The answer is 202 when all nodes have
        changed their level, and 503 with the names of the nodes that did not respond. Driver processes follow at the next renewal of their lease. When a node
        restarts, it returns to the level in its configuration.
      since: "3.32"
      body: service_set_log
      answers: {202: }
components:
  schemas:
    short_text: {type: [string, "null"], maxLength: 255}
    short_name: {type: string, minLength: 1, maxLength: 255}
    host_name: {type: [string, "null"], minLength: 1, maxLength: 255, pattern: '^[a-zA-Z0-9\-._#@:/+\[\]]*$'}
    service_named: {description: "The `host`, and either `binary` or `service`.", record: {binary?: short_name, service?: short_name, host?: host_name, cluster?: short_text}}
    cluster_meant: {record: {host?: host_name, cluster?: short_text}}
    enabled_word: {type: string, enum: [enabled, disabled]}
    up_word: {type: string, enum: [up, down]}
    replication_status: {type: string, enum: [enabled, failing-over, failed-over, failover-error, not-capable, error]}
    service:
      record:
        binary: {const: cinder-volume}
        host: {type: string, pattern: "@"}
        zone: text
        status: enabled_word
        state: {is: up_word, description: Up if the service has a lease.}
        updated_at: nullable_stamp
        disabled_reason: nullable_text
        replication_status: replication_status
        active_backend_id: {is: nullable_text, description: Null before the first failover and empty after a failback.}
        frozen: boolean
        cluster: {is: nullable_text, since: "3.7"}
        backend_state: {type: [string, "null"], since: "3.49"}
    service_change: {record: {service: text, binary: text, host: text, disabled: boolean, status: enabled_word}}
