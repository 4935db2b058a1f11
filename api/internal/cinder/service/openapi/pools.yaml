tag: limits
paths:
  /v3/os-availability-zone:
    get:
      summary: List availability zones
      query: [consistency]
      answers: {200: {record: {availabilityZoneInfo: {type: array, items: {record: {zoneName: text, zoneState: {record: {available: boolean}}}}}}}}
  /v3/scheduler-stats/get_pools:
    get:
      summary: List the pools that accept new volumes
      query: [detail, consistency, pool_filter, pool_type, others]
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
            driver_version: text
            storage_protocol: text
            display_name: nothing
            description: nothing
            visibility: nothing
            replication_targets: sites
            properties: {type: object, maxProperties: 0}
  /v3/resource_filters:
    get:
      summary: List the filters that every user may apply to lists
      query: [filtered_resource]
      answers: {200: {record: {resource_filters: {type: array, items: {record: {resource: text, filters: [text]}}}}}}
components:
  parameters:
    pool_type: {in: query, name: volume_type, description: "From 3.35: only the pools that satisfy this type.", schema: {type: string}}
    filtered_resource: {in: query, name: resource, description: "One resource, such as `volume`.", schema: {type: string}}
  schemas:
    sites: {type: array, items: text, description: Replication targets.}
    capacity: {type: [number, string], minimum: 0, pattern: "^(unknown|infinite)$", description: "GiB, `infinite` or `unknown`."}
    pool_capabilities:
      description: The driver adds its own capabilities.
      type: object
      required: [volume_backend_name, pool_name, vendor_name, storage_protocol, driver_version, replication_enabled, replication_targets,
                 total_capacity_gb, free_capacity_gb, reserved_percentage, backend_state]
      properties:
        driver_version: text
        volume_backend_name: text
        pool_name: text
        vendor_name: text
        storage_protocol: text
        replication_enabled: boolean
        replication_targets: sites
        total_capacity_gb: capacity
        free_capacity_gb: capacity
        allocated_capacity_gb: number
        provisioned_capacity_gb: number
        reserved_percentage: number
        max_over_subscription_ratio: {type: string, description: "A number or `auto`. Without it, the pool's space limits nothing."}
        filter_function: {type: [string, "null"]}
        goodness_function: {type: [string, "null"]}
        backend_state: up_word
