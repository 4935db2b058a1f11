tag: runs
paths:
  /v1/runs:
    get:
      summary: List runs, newest first
      description: The state keeps the last 16 of each cluster. Drills have a list of their own.
      query: [cluster_filter, consistency]
      answers: {200: run_list}
    post:
      summary: Make servers follow a failover that has happened
      description: If a run is still working on servers, a request with `lost_hosts`, `hosts_off` or `old_disks_removed` adds these to that run, and answers with it.
      query: [situation]
      body: run_request
      responses:
        "202": &changed
          description: The run.
          headers:
            Location: {$ref: "#/components/headers/location"}
            X-Lockstep-Index: {$ref: "#/components/headers/index"}
          content: {application/json: {schema: run}}
  /v1/runs/{id}:
    get:
      summary: Show a run, or wait for it
      query: [wait, index, consistency]
      responses:
        "200":
          description: The run.
          headers: {X-Lockstep-Index: {$ref: "#/components/headers/index"}}
          content: {application/json: {schema: run}}
  /v1/runs/{id}/retry:
    post:
      summary: Repeat the failed steps of a stopped run
      responses: {"202": *changed}
  /v1/runs/{id}/skip:
    post:
      summary: Continue a stopped run without its first failed step
      responses: {"202": *changed}
  /v1/runs/{id}/cancel:
    post:
      summary: Give up the remaining steps of a run
      description: Before its failover, the run starts the servers that it has stopped. During its failover, abort that instead.
      responses: {"202": *changed}
  /v1/servers/plan:
    get:
      summary: Show which servers would follow, and how
      description: With `backend_id` or `mode`, the plan is for such a failover of the whole site. Without them, it is for the site in use.
      query: [servers_cluster, servers_target, servers_mode, lost_hosts, hosts_off, old_disks_removed, leave, consistency]
      answers: {200: server_plan}
  /v1/forced-down-hosts:
    get:
      summary: List the compute hosts that are forced down in Nova
      answers: {200: forced_down_host_list}
      responses: {"409": {$ref: "#/components/responses/v1_409"}}
  /v1/forced-down-hosts/{host}:
    delete:
      summary: Mark a repaired compute host as up in Nova
      description: It is refused unless the host sends heartbeats. For a host that is not forced down, it changes nothing.
      responses: {"204": {description: The host is not forced down.}}
