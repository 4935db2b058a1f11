tag: drills
paths:
  /v1/drills:
    get:
      summary: List drills, newest first
      description: All but the last 16 of a cluster are abridged. The state keeps drills of the last 750 days on which a site had any.
      query: [limit, move_marker, cluster_filter, drills_since, drills_before, drills_reports, consistency]
      answers: {200: {record: {drills: [run], next?: {is: text, description: Marker of the next page. Absent on the last one.}}}}
    post:
      summary: Test copies of the replicas at a site that is not in use
      description: A drill is a run, so `/v1/runs/{id}` shows and cancels it.
      body: drill_request
      responses:
        "202": &changed
          description: The drill.
          headers:
            Location: {$ref: "#/components/headers/location"}
            X-Lockstep-Index: {$ref: "#/components/headers/index"}
          content: {application/json: {schema: run}}
  /v1/drills/{id}/abandon:
    post:
      summary: End a drill whose clean-up fails, and leave its copies
      responses: {"202": *changed}
  /v1/clusters/{name}/promise:
    put:
      summary: Replace the promise of a cluster
      description: An empty object promises nothing.
      body: promise_set
      answers: {200: cluster_truth}
components:
  schemas:
    drill:
      record:
        asked: {record: {project?: text, group?: text, sample?: number, keep?: duration, point?: {type: string, format: date-time}}}
        from: {is: text, description: The site that was in use.}
        scheduled: {is: boolean, description: The promise has started it.}
        max_loss: {is: duration, description: As promised at its request. Empty if nothing was.}
        passed: {is: boolean, description: All its tests have succeeded. Its copies may still exist.}
        chosen: {is: number, description: Volumes to copy.}
        tested: number
        failed: number
        drillable?: {is: number, description: The volumes that a drill of the whole cluster would have tested at that time. Absent if unknown.}
        drillable_disks?: {is: number, description: Those of `drillable` that Nova keeps itself.}
        kept_until?: {is: instant, description: Only while its copies wait for a manual test.}
        clean_up_error?: {is: text, description: Only while its clean-up fails.}
        volumes?: {is: [drilled_volume], description: Those that have failed come first. Lists and events leave them out.}
        staying_volumes: stragglers
        staying_servers: stragglers
        unknown_servers: stragglers
        warnings?: {is: [text], description: "What else could spoil a failover, and what the forecast could not find out."}
        boot?: {record: {servers: [text], network?: text, expect?: text, timeout?: duration}}
        twins?: [twin]
        operator?: {is: text, description: "The name of `requested_by`, if that is an ID."}
        oldest?: {is: duration, description: The greatest age of its volumes.}
        abridged?: {is: boolean, description: "The report lacks the volumes that have passed, and its other lists end after five entries."}
        alike?: {is: number, description: "Further drills of its day, site and result, whose reports are gone."}
    twin:
      description: A server that a drill boots from the copies. Its times count from when Nova took the request.
      record:
        server: {is: text, description: ID of the original.}
        name: {is: text, description: Of the original.}
        id: {is: text, description: In Nova. Empty until Nova takes the request.}
        host: text
        state: {type: string, enum: [unstarted, started, ready, failed], description: Only `ready` says something about the guest.}
        started_after: {is: duration, description: Empty unless Nova has shown it as active.}
        ready_after: {is: duration, description: Empty unless its console has matched.}
        problem: text
    drilled_volume:
      record:
        id: text
        name: text
        location: {is: text, description: "Of its copy, in the storage's terms."}
        follows: {is: boolean, description: "A forced failover would promote its replica, whatever that holds."}
        copied: boolean
        writable: boolean
        equal: boolean
        compared_bytes: number
        point_at?: {type: string, format: date-time, description: Of the recovery point that was copied. Absent for a copy of the replica.}
        age: {is: duration, description: "How far its replica was behind, at most. Empty if unknown."}
        problem: {is: text, description: Empty exactly if it has passed.}
    stragglers:
      description: What a forced failover would or might leave behind.
      record:
        count: number
        named?: {is: [straggler], description: "The first 1,000. Lists and events leave them out."}
    straggler: {record: {id: text, name: text, why: text}}
    promise:
      record:
        max_loss?: {is: duration, description: The longest span of writes that a forced failover may lose.}
        drill_every?: duration
        sample?: {is: number, description: Volumes in the drills that start by themselves.}
        set_by?: text
        set_at?: instant
        sites: {is: [standing], description: Those that are not in use.}
    standing:
      record:
        backend_id: text
        passed: {is: text, description: ID of the last drill that has passed with as many volumes as promised.}
        passed_at?: instant
        caveat?: {is: text, description: "Why a failover may not bring everything back, by that drill."}
        failed: {is: text, description: "ID of the last drill that has failed, unless later ones have passed what failed in it."}
        next_at?: {is: instant, description: When a drill starts by itself.}
        breaches?: [breach]
    breach: {record: {kind: {type: string, enum: [loss, drill_failed, drill_overdue]}, message: text}}
