openapi: 3.1.0
info:
  title: Lockstep
  version: "1"
  summary: Failover of active/active volume services as one atomic event.
  description: |
    Send requests to any node. `/v3` is the API of OpenStack Cinder, with microversions 3.0 to 3.71. The project in the path is
    optional. `/v1` has everything that Cinder's API lacks, such as the progress of a failover.

    Every path that supports GET also supports HEAD. A request body may have 114,688 bytes under `/v3` and 1 MiB under `/v1`.
    Like Cinder, `/v3` treats repeated slashes as one and ignores `.json` at the end of a path, except in keys of metadata and specs.

    `x-openstack.min-ver` is the first microversion that has an operation or a field. From then on, the field is always present,
    unless `x-lockstep-optional` marks it. An operation needs the permission of all its `x-lockstep-policies`, which may depend on
    the action in the body. By default, the roles in `x-lockstep-roles` have that permission.

    Only administrators and operators see all projects. For other callers, `/v1` replaces the names, IDs and messages of other
    projects' records by `(of another project)` or `(hidden)`, and omits `record`. It also hides free text that may name another
    project, such as the output of hooks. Counts and verdicts cover all projects.
  license: {name: Apache License 2.0, identifier: Apache-2.0}
jsonSchemaDialect: https://json-schema.org/draft/2020-12/schema
servers: [{url: /, description: Any node.}]
security: [{token: []}, {bearer: []}]
tags:
  - {name: health, description: For monitors and load balancers.}
  - {name: failovers, description: Start failovers and follow their progress.}
  - {name: runs, description: "The steps around a failover, and the servers that follow it."}
  - {name: drills, description: "Tests of the other site on an ordinary day, and the promise that starts them."}
  - {name: deployment, description: "Clusters, their members, and nodes. Committed states are compared with reported ones."}
  - {name: move, description: "Move in from Cinder, and back."}
  - {name: versions, description: Supported versions of Cinder's API.}
  - {name: services, description: Volume services.}
  - {name: clusters, description: Clusters of volume services.}
  - {name: volumes, description: Volumes.}
  - {name: snapshots, description: Snapshots.}
  - {name: backups, description: Backups of volumes.}
  - {name: attachments, description: Attachments.}
  - {name: messages, description: "Messages about failed operations, for the users whose volumes they concern."}
  - {name: types, description: "Volume types, with their extra specs, QoS specs and projects."}
  - {name: groups, description: "Groups of volumes, their types, and their replication."}
  - {name: limits, description: "Quotas, and the storage pools for new volumes."}
  - {name: unsupported, description: "Features of Cinder that Lockstep lacks. Their lists are empty, and nothing can be created."}
components:
  securitySchemes:
    token: {type: apiKey, in: header, name: X-Auth-Token, description: "A token from Keystone or from the token file. With noauth, it is `user:project`."}
    bearer: {type: http, scheme: bearer, description: The same token.}
  parameters:
    path_project_id: {in: path, name: project_id, required: true, description: The project of the token., schema: {type: string, pattern: "^[0-9a-f-]+$"}}
    path_id: {in: path, name: id, required: true, schema: {type: string}}
    path_key: {in: path, name: key, required: true, schema: {type: string}}
    path_name: {in: path, name: name, required: true, schema: {type: string}}
    path_site: {in: path, name: site, required: true, schema: {type: string}}
    path_alias: {in: path, name: alias, required: true, schema: {type: string}}
    path_project: {in: path, name: project, required: true, description: The project whose settings are shown or changed., schema: {type: string}}
    path_class: {in: path, name: class, required: true, schema: {type: string}}
    path_host: {in: path, name: host, required: true, schema: {type: string}}
    path_method: {in: path, name: method, required: true, schema: {type: string}}
    microversion:
      {in: header, name: OpenStack-API-Version, description: "For example `volume 3.70` or `volume latest`. The default is 3.0. The header may also name versions of other services, separated by commas.", schema: {type: string}}
    idempotency_key:
      {in: header, name: Idempotency-Key, description: "Makes a request safe to repeat. All requests with the same key have one effect and get the same answer. The deployment remembers a key for at least ten minutes after it has carried out the request. It rejects the same key with another body, path, query, user or project with 409 (`key_reused`). Use a new UUID for each request.", schema: {type: string, maxLength: 255}}
    situation:
      {in: header, name: X-Lockstep-Situation, description: "The `situation` of the plan or cluster that the user has confirmed. The request is rejected with 409 (`stale`, field `situation`) if that consent no longer holds, for example because the cluster has failed over since, or a lost site works again.", schema: {type: string}}
    consistency:
      {in: query, name: consistency, description: "A linearizable answer includes every change that any node has acknowledged. A stale one needs no leader, and its headers say how old it is.", schema: {type: string, enum: ["", linearizable, stale], default: linearizable}}
    wait: {in: query, name: wait, description: "Delay the answer until the record is newer than `index` or has reached its end, but no longer than this duration, for example 30s. The maximum is 5m.", schema: {type: string}}
    index: {in: query, name: index, schema: {type: integer, minimum: 0}}
    limit: {in: query, name: limit, description: Maximum number of rows. The greatest value is 1000., schema: {type: integer, minimum: 0}}
    offset: {in: query, name: offset, schema: {type: integer, minimum: 0}}
    marker: {in: query, name: marker, description: ID of the last row on the previous page., schema: {type: string}}
    move_marker: {in: query, name: marker, description: The field `next` of the previous page., schema: {type: string}}
    move_backups: {in: query, name: backups, description: "The caller knows backups of volumes. Without it, a page with one is refused.", schema: {type: string, enum: ["true"]}}
    sort: {in: query, name: sort, description: "Keys with optional directions, for example `size:asc,name`.", schema: {type: string}}
    sort_key: {in: query, name: sort_key, deprecated: true, schema: {type: string}}
    sort_dir: {in: query, name: sort_dir, deprecated: true, schema: {type: string, enum: ["", asc, desc]}}
    all_tenants: {in: query, name: all_tenants, description: Include all projects. Only administrators may., schema: {type: string}}
    verified_volume: {in: query, name: volume_id, description: Count and list only this volume., schema: {type: string}}
    with_count: {in: query, name: with_count, description: "From 3.45: include the total count.", schema: {type: string}}
    filters: {in: query, name: filters, description: Any other parameter filters by the field with its name., style: form, explode: true, schema: {type: object, additionalProperties: {type: string}}}
    others: {in: query, name: others, description: Other parameters have no effect., style: form, explode: true, schema: {type: object, additionalProperties: {type: string}}}
    backup_filters: {in: query, name: others, description: "Filters, such as `name`, `status` and `volume_id`.", style: form, explode: true, schema: {type: object, additionalProperties: {type: string}}}
    outlook: {in: query, name: outlook, description: "Add the state of each site, and what a failover to it would do.", schema: {type: string, enum: ["", "true", "false"]}}
    dry_run: {in: query, name: dry_run, description: "Answer with the plan of the failover, and change nothing.", schema: {type: string, enum: ["", "true", "false"]}}
    stale: {in: query, name: stale, description: "List only attachments whose volume has moved since the server connected (true), or only the others (false).", schema: {type: string, enum: ["", "true", "false"]}}
    cluster_filter: {in: query, name: cluster, schema: {type: string}}
    drills_since: {in: query, name: since, description: List only drills that were requested then or later., schema: {type: string, format: date-time}}
    drills_before: {in: query, name: before, schema: {type: string, format: date-time}}
    drills_reports: {in: query, name: reports, description: "Answer with the abridged report of each drill, and its record.", schema: {type: string, enum: ["", "true", "false"]}}
    servers_cluster: {in: query, name: cluster, required: true, schema: {type: string}}
    queue_empty: {in: query, name: queue_empty, description: "Nova's queue of the host was emptied, or executed while the host was fenced.", schema: {type: string, enum: ["", "true", "false"]}}
    rescue_scope: {in: query, name: scope, description: "The volumes that a failover has left behind or torn, or all of the cluster.", schema: {type: string, enum: ["", stranded, all]}}
    rescue_volume: {in: query, name: volume_id, description: "List only this volume, after checking its backups in their stores.", schema: {type: string}}
    rescue_backup: {in: query, name: backup_id, description: "With `volume_id`, take this backup without a check.", schema: {type: string}}
    rescue_into: {in: query, name: into, description: The cluster that will restore the backups., schema: {type: string}}
    protection_cluster: {in: query, name: cluster, schema: {type: string}}
    protection_project: {in: query, name: project_id, schema: {type: string}}
    with_cause: {in: query, name: cause, description: List only those with this code., schema: {type: string}}
    protection_search: {in: query, name: search, description: "List only those with this text in their name, or whose ID begins with it. An ID needs 6 characters.", schema: {type: string}}
    protection_all: {in: query, name: all, description: Also list the protected and the empty ones., schema: {type: string, enum: ["true", "false"]}}
    protection_limit: {in: query, name: limit, description: "Rows of each list. 0 means the most: 1000 volumes and 10000 servers.", schema: {type: integer, minimum: 0}}
    protection_volume: {in: query, name: volume_id, description: List only the volume with this ID., schema: {type: string}}
    protection_sort: {in: query, name: sort, description: "Order of the volumes: the worst, the longest or the largest first, or by name. A leading `-` reverses it.", schema: {type: string, enum: [risk, -risk, lag, -lag, size, -size, name, -name]}}
    lag_step: {in: query, name: step, description: "1m for the last day, which is the default, or 1h for the last 30 days.", schema: {type: string, enum: [1m, 1h]}}
    protection_marker: {in: query, name: marker, description: As the previous page gives it., schema: {type: string}}
    nova_wait: {in: query, name: nova_wait, description: "How long to wait for Nova, up to 4m. The default is 20s.", schema: {type: string}}
    servers_target: {in: query, name: backend_id, schema: {type: string}}
    servers_mode: {in: query, name: mode, description: "`forced` or `planned`.", schema: {type: string}}
    lost_hosts: {in: query, name: lost_hosts, description: Compute hosts that are powered off., schema: {type: array, items: {type: string}}}
    hosts_off: {in: query, name: hosts_off, description: All compute hosts of the site are powered off., schema: {type: string, enum: ["", "true", "false"]}}
    old_disks_removed: {in: query, name: old_disks_removed, description: No site still has disks that Nova left there in earlier runs., schema: {type: string, enum: ["", "true", "false"]}}
    leave: {in: query, name: leave, description: IDs or names of servers to leave behind., schema: {type: array, items: {type: string}}}
    reason: {in: query, name: reason, description: "Why the user makes the change. The node that answers records it. A reason in the body takes precedence.", schema: {type: string, maxLength: 255}}
    host: {in: query, name: host, schema: {type: string}}
    binary: {in: query, name: binary, schema: {type: string}}
    list_volume: {in: query, name: list_volume, description: "From 3.25: include the IDs of its volumes.", schema: {type: string}}
    is_public: {in: query, name: is_public, schema: {type: string}}
    extra_specs: {in: query, name: extra_specs, description: "A Python dictionary, for example `{'replication_enabled': '<is> True'}`.", schema: {type: string}}
    project_id: {in: query, name: project_id, description: "From 3.39: show another project. Only administrators may.", schema: {type: string}}
    tenant_id: {in: query, name: tenant_id, deprecated: true, schema: {type: string}}
    usage: {in: query, name: usage, schema: {is: flag}}
    detail: {in: query, name: detail, schema: {is: flag}}
    pool_filter: {in: query, name: name, description: "From 3.28: the name of a pool. Unknown parameters are rejected.", schema: {type: string}}
    cascade: {in: query, name: cascade, description: Delete its snapshots too., schema: {is: flag}}
    force: {in: query, name: force, description: Delete the volume in any status. Only administrators may., schema: {is: flag}}
    last_event_id: {in: header, name: Last-Event-ID, schema: {type: string, pattern: "^[0-9]*$"}}
  headers:
    location: {required: true, description: URL of the record., schema: {type: string}}
    failover_id: {required: true, description: IDs of the failovers that have started., schema: {type: string}}
    index: {required: true, description: The index of the record; see `wait`., schema: {type: string, pattern: "^[0-9]+$"}}
    etag: {required: true, schema: {type: string}}
  responses:
    v3_204: {description: "Noauth without a token. The header X-Auth-Token contains a token to use."}
    v3_400: {description: Bad request., content: {application/json: {schema: {record: {badRequest: fault}}}}}
    v3_401: {description: The token is missing or invalid., content: {text/html: {schema: {type: string}}}}
    v3_403: {description: A policy does not permit this request., content: {application/json: {schema: {record: {forbidden: fault}}}}}
    v3_404: {description: The resource does not exist., content: {application/json: {schema: {record: {itemNotFound: fault}}}}}
    v3_406: {description: Unsupported microversion., content: {application/json: {schema: {record: {computeFault: fault}}}}}
    v3_409: {description: "The resource exists already, or a server uses the attachment.", content: {application/json: {schema: {record: {conflictingRequest: fault}}}}}
    v3_413: {description: The request is too large or exceeds a quota., content: {application/json: {schema: {record: {overLimit: fault}}}}}
    v3_415: {description: The body is not JSON., content: {application/json: {schema: {record: {badMediaType: fault}}}}}
    v3_429: {description: "Too many requests. Try again later.", content: {application/json: {schema: {record: {overLimit: fault}}}}}
    v3_500: {description: Server error., content: {application/json: {schema: {record: {computeFault: fault}}}}}
    v3_503: {description: "The deployment has no leader or is moving, or the leader's disk is full. Try again.", content: {application/json: {schema: {record: {serviceUnavailable: fault}}}}}
    v1_400: {description: Bad request., content: {application/problem+json: {schema: problem}}}
    v1_401: {description: The token is missing or invalid., content: {application/problem+json: {schema: problem}}}
    v1_403: {description: A policy does not permit this request., content: {application/problem+json: {schema: problem}}}
    v1_404: {description: The resource does not exist., content: {application/problem+json: {schema: problem}}}
    v1_409: {description: The current state of the resource does not permit this request., content: {application/problem+json: {schema: problem}}}
    v1_413: {description: The request is too large., content: {application/problem+json: {schema: problem}}}
    v1_415: {description: The body is not JSON., content: {application/problem+json: {schema: problem}}}
    v1_429: {description: "Too many requests. Try again later.", content: {application/problem+json: {schema: problem}}}
    v1_500: {description: Server error., content: {application/problem+json: {schema: problem}}}
    v1_503: {description: "The deployment has no leader or is moving, or Nova does not answer. Try again.", content: {application/problem+json: {schema: problem}}}
    v1_507: {description: The leader's disk is full., content: {application/problem+json: {schema: problem}}}
  schemas:
    text: {type: string}
    nullable_text: {type: [string, "null"]}
    number: {type: integer, minimum: 0}
    boolean: {type: boolean}
    nothing: {type: "null"}
    uuid: {type: string, format: uuid}
    nullable_uuid: {type: [string, "null"], format: uuid}
    stamp: {type: string, description: UTC., pattern: '^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}$'}
    nullable_stamp: {type: [string, "null"], description: UTC., pattern: '^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}$'}
    instant: {type: string, format: date-time}
    nullable_boolean: {type: [boolean, "null"], description: Null if unknown.}
    nullable_time: {type: [string, "null"], format: date-time}
    duration: {type: string, description: "In Go's format, for example 1m30s. Empty if unknown.", pattern: "^([0-9.]+(h|m|s|ms|µs|ns))*$"}
    flag: {type: string, description: "A boolean in the format of Python's oslo.utils.", pattern: '^\s*([1tTyY0fFnN]|[tT][rR][uU][eE]|[oO][nN]|[yY][eE][sS]|[fF][aA][lL][sS][eE]|[oO][fF][fF]|[nN][oO])\s*$'}
    pairs: {type: object, additionalProperties: text}
    specs: {type: object, additionalProperties: nullable_text}
    link: {record: {rel: text, href: {type: string, format: uri}}}
    links: [link]
    fault: {record: {code: {type: integer, minimum: 400, maximum: 599}, message: text, "retryAfter?": text}}
    problem_code:
      type: string
      enum: [invalid, not_found, exists, conflict, stale, failing_over, frozen, disabled, held, behind, foreign_storage, storage_ahead, not_leader, no_leader, too_large, no_space, over_quota, internal, key_reused, not_finalized, moving,
             unauthorized, forbidden, identity_unavailable, nova_unavailable, node_unreachable, not_ready, too_many_requests]
