tag: services
paths:
  /v3/os-hosts:
    get:
      summary: List the services that are enabled, in an older format
      query: [consistency, host_zone]
      answers: {200: {record: {hosts: [host_state]}}}
  /v3/os-hosts/{host}:
    get:
      summary: Count the volumes and snapshots of a service, in all and by project
      query: [consistency]
      answers: {200: {record: {host: [host_holdings]}}}
    put:
      summary: Enable or disable a service
      body: host_update
      answers: {200: {record: {host: text, status: {type: string, enum: [enabled, disabled]}}}}
components:
  parameters:
    host_zone: {in: query, name: zone, description: An availability zone., schema: {type: string}}
  schemas:
    host_state:
      record:
        host_name: text
        service: text
        zone: text
        service-status: {type: string, enum: [available, unavailable]}
        service-state: {type: string, enum: [enabled]}
        last-update: nullable_stamp
    host_holdings:
      record:
        resource: {record: {host: text, project: text, volume_count: text, total_volume_gb: text, snapshot_count: text, total_snapshot_gb: text}}
