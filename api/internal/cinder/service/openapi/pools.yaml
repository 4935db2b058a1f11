tag: limits
paths:
  /v3/os-availability-zone:
    get:
      summary: List availability zones
      answers: {200: {record: {availabilityZoneInfo: {type: array, items: {record: {zoneName: text, zoneState: {record: {available: boolean}}}}}}}}
  /v3/scheduler-stats/get_pools:
    get:
      summary: List the clusters that accept new volumes
      query: [detail, consistency, pool_filter, others]
      answers: {200: {record: {pools: {type: array, items: {record: {name: text, capabilities?: pool_capabilities}}}}}}
  /v3/capabilities/{host}:
    get:
      summary: Show the capabilities of a service's backend
      query: [consistency]
      answers:
        200:
          record:
            namespace: text
            vendor_name: text
            volume_backend_name: text
            pool_name: nothing
            driver_version: nothing
            storage_protocol: text
            display_name: nothing
            description: nothing
            visibility: nothing
            replication_targets: sites
            properties: {type: object, maxProperties: 0}
components:
  schemas:
    sites: {type: array, items: text, description: Replication targets.}
    capacity: {type: [number, string], minimum: 0, pattern: "^unknown$", description: "GiB, or `unknown` at a node that does not serve the backend."}
    pool_capabilities:
      record:
        volume_backend_name: text
        pool_name: text
        vendor_name: text
        storage_protocol: text
        replication_enabled: boolean
        replication_targets: sites
        total_capacity_gb: capacity
        free_capacity_gb: capacity
        reserved_percentage: number
        backend_state: up_word
