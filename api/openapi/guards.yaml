tag: deployment
paths:
  /v1/guards:
    get:
      summary: List the guards of compute hosts, and the hosts that the built-in fence would miss
      query: [consistency]
      answers: {200: {record: {guards: [guard], covered_clusters: [text], unguarded_hosts: [unguarded_host], harmful_queues?: [text]}}}
  /v1/guards/{host}:
    put:
      summary: Register a guard
      description: A new guard only observes, and needs a token of its own. Changing the site or the token needs a released guard.
      body: guard_add
      answers: {204: }
    delete:
      summary: Remove a guard that has confirmed its release
      answers: {204: }
  /v1/guards/{host}/forget:
    post:
      summary: Remove the guard of a host that is gone
      description: A guard that still enforces loses its lease, and pauses its guests.
      answers: {204: }
  /v1/guards/{host}/enforce:
    post:
      summary: Order a guard to pause guests when its lease expires
      answers: {204: }
  /v1/guards/{host}/release:
    post:
      summary: Order a guard to only observe
      description: The guard may enforce until it has confirmed the order.
      answers: {204: }
  /v1/guards/{host}/start-compute:
    post:
      summary: Order the guard of a fenced host to start nova-compute
      description: The host stays fenced, and starts no guest with a replicated volume or disk.
      answers: {204: }
  /v1/compute-hosts:
    get:
      summary: List Nova's compute hosts, with their sites in a cluster
      query: [servers_cluster]
      answers: {200: {record: {hosts: [compute_host]}}}
      responses: {"409": {$ref: "#/components/responses/v1_409"}}
  /v1/guards/{host}/readmit:
    post:
      summary: Let a fenced host run guests again
      description: Without `queue_empty`, it is refused for a host that the list of guards has in `harmful_queues`.
      query: [queue_empty]
      answers: {204: }
components:
  schemas:
    guard:
      record:
        primary_site_name?: primary_site_name
        host: text
        site: text
        mode: {type: string, enum: [observe, enforce, fenced]}
        confirmed: {type: boolean, description: The guard has carried out its latest order.}
        enforcing: {type: boolean, description: The built-in fence can rely on the guard.}
        problem?: text
        starts_compute?: {type: boolean, description: The fenced guard has the order to start nova-compute.}
        down?: {type: boolean, description: The guard has not asked this node for 40 s. Only a voter can tell.}
    compute_host:
      record:
        name: text
        backend_id?: {type: string, description: The site of the host. Absent unless it is at exactly one.}
        up: boolean
        disabled: boolean
        forced_down: boolean
        reporting: {type: boolean, description: The host's record has changed within the last minute.}
        updated_at?: {type: string, format: date-time, description: The last heartbeat or change of the flags.}
    unguarded_host:
      record:
        cluster: text
        host: text
        reason: {type: string, enum: [no-guard, other-site, not-enforcing, exempt-volume, ignores-disks]}
