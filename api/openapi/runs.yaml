tag: runs
paths:
  /v1/runs:
    get:
      summary: List runs, newest first
      description: The state keeps the last 16 of each cluster. Drills have a list of their own.
      query: [cluster_filter, consistency]
      answers: {200: {record: {runs: [run]}}}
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
      answers: {200: {record: {hosts: [{record: {name: text, reporting: {is: boolean, description: Its nova-compute sends heartbeats again.}}}]}}}
      responses: {"409": {$ref: "#/components/responses/v1_409"}}
  /v1/forced-down-hosts/{host}:
    delete:
      summary: Mark a repaired compute host as up in Nova
      description: It is refused unless the host sends heartbeats. For a host that is not forced down, it changes nothing.
      responses: {"204": {description: The host is not forced down.}}
components:
  schemas:
    instant: {type: string, format: date-time}
    name_list: {type: [array, "null"], maxItems: 1000, items: {type: string, minLength: 1, maxLength: 255}}
    run:
      record:
        primary_site_name?: primary_site_name
        id: {is: uuid, description: A run around a failover has the ID of that failover.}
        cluster: text
        kind: {type: string, enum: [failover, follow, drill]}
        state: {type: string, enum: [running, stopped, done, failed, cancelled, superseded], description: "A stopped run waits for retry, skip or cancel. The last four are final."}
        error: text
        failover: {is: text, description: "ID of its failover once that has begun, or of the one that its servers follow."}
        target: text
        mode: mode
        asked: {record: {servers?: boolean, enable?: boolean, lost_hosts?: [text], leave?: [text], hosts_off?: boolean, with?: [text], old_disks_removed?: boolean}}
        reason: text
        requested_by: text
        cancelled_by: text
        requested_at: instant
        finished_at?: instant
        lost_at?: {is: instant, description: When the old site was last seen to work. Absent in a planned run.}
        index: number
        steps: [run_step]
        policy?: {is: text, description: The policy that has opened it.}
        evidence?: [auto_check]
        fenced_hosts?: {is: [text], description: Compute hosts that a fence step has powered off.}
        server_counts: {type: object, additionalProperties: number, description: The number of servers in each state.}
        servers?: {is: [run_server], description: The highest priority first. Lists and events leave them out.}
        progress?: run_progress
        causes?: {is: [run_cause], description: "The problems of its servers: at most 20, the most urgent first. Absent for a caller who may see only one project."}
        drill?: drill
        record?: {type: object, description: "The facts of a run that has ended, like the record of a failover."}
    run_cause:
      description: A problem that servers of a run share.
      record:
        state: {is: text, description: "A final state of a server, or `waiting` for all others."}
        problem: {is: text, description: "With `ID` for the IDs in which their problems differ."}
        count: number
        examples: {is: [text], description: The names of the first few.}
    run_progress:
      description: Absent until the run has listed a server.
      record:
        back: {is: number, description: "Servers that need nothing more, and are not unreachable."}
        total: {is: number, description: All servers but those that are left.}
        awaiting_tier?: {is: number, description: "Servers that wait for others of their project. `time_left` omits those waits."}
        time_left?: {is: estimate, description: "Absent in lists, unless the run is running, and while nothing is measured."}
    estimate:
      description: How long a recovery will take, and the run or drill from which that is derived.
      record:
        seconds: {type: number}
        with_failover: {is: boolean, description: It includes the fence and the promotion.}
        run: text
        kind: {type: string, enum: [failover, follow, drill]}
        mode: {type: string, enum: ["", forced, planned], description: Empty for a drill.}
        requested_at: instant
        servers: {is: number, description: How many servers that run or drill has started.}
    run_step:
      record:
        name: text
        stage: {type: string, enum: [before, fence, after, list, stop, failover, move, start, enable, copy, forecast, boot, restore, drill, keep, clean], description: The first three and `drill` run programs from the configuration of the nodes.}
        state: {type: string, enum: [waiting, running, done, failed, skipped, cancelled]}
        executor: text
        attempt: number
        message: {is: text, description: "What the program said, or why the step failed."}
        retried_by: text
        skipped_by: text
        started_at?: instant
        finished_at?: instant
        attempts?: [step_attempt]
        retries?: {is: number, description: "Automatic retries, including one that is scheduled."}
        waits_for?: {is: text, description: The fault after whose end the step continues by itself.}
    step_attempt:
      description: One assignment of a step to a member.
      record:
        number: number
        executor: text
        assigned_at: instant
        claimed_at?: instant
        ended_at?: instant
        end: {type: string, enum: ["", done, failed, lost], description: Empty while the attempt is under way.}
        error: text
    server_way: {type: string, enum: ["", evacuate, shelve, migrate, delete]}
    server_progress: {type: string, enum: [waiting, stopping, stopped, moving, followed, current, left, blocked, failed, restarted]}
    run_server:
      record:
        id: text
        name: text
        project_id: text
        host: {is: text, description: Its compute host when it was listed.}
        new_host: text
        queued_on?: {is: text, description: A lost host whose queue must be emptied before its nova-compute starts.}
        priority: {type: integer}
        running: {is: boolean, description: It ran before any run touched it.}
        way: server_way
        state: server_progress
        problem: {is: text, description: Cause and remedy.}
        unreachable?: {is: boolean, description: "It runs, but a port or the gateway of a router is down."}
        awaits_tier?: {is: boolean, description: "It waits for servers of its project with a higher priority, as `problem` says."}
        stays_off?: {is: boolean, description: "It ran, but its owner wants it off after the move."}
        ended_at?: instant
    server_event: {extends: run_server, record: {run: uuid, cluster: text}}
    server_plan:
      record:
        primary_site_name?: primary_site_name
        cluster: text
        target: {is: text, description: Empty for the site in use.}
        mode: mode
        servers: {is: [planned_server], description: In the order in which they would move.}
        down_hosts?: {is: [text], description: "Compute hosts that are down, but not named as lost."}
        unknown_hosts?: {is: [text], description: "Named as lost, but unknown to Nova."}
        unknown_leave?: {is: [text], description: "Names in `leave` that match no server, or several."}
        others?: {is: [text], description: Consumers that Nova does not know.}
        from?: {is: text, description: The site that the servers leave.}
        with?: {is: [text], description: The other clusters that the plan takes along.}
        assumed_lost?: {is: [text], description: "The hosts of that site, if none was named as lost."}
        warnings?: [server_note]
        recovery_time?: {is: estimate, description: "Absent if no server would move, or if no run or drill of the cluster has started one."}
        age?: {is: duration, description: "The age of the oldest data from the node's inventory that the plan may use. Absent below 5 minutes."}
    planned_server:
      record:
        id: text
        name: text
        project_id: text
        host: text
        status: {is: text, description: As Nova shows it.}
        priority: {type: integer}
        running: boolean
        volumes?: [text]
        disks?: {is: [text], description: "The names of the disks that Nova keeps itself, if they are replicated."}
        way: server_way
        outlook: {type: string, enum: [follows, unknown, current, left, blocked]}
        obstacles?: [server_note]
        new_host?: {is: text, description: Absent if the scheduler of Nova would choose.}
        doubts?: {is: [server_note], description: Why its outlook is unknown.}
        losses?: [server_note]
    server_note:
      record:
        code: text
        message: text
        remedy?: {is: text, description: "The part of a warning's message that says what to do."}
