tag: failovers
paths:
  /v1/failovers:
    get:
      summary: List failovers, newest first
      query: [limit, marker, cluster_filter, consistency]
      answers: {200: {record: {failovers: [failover], next: {is: text, description: "Marker of the next page; empty on the last one."}}}}
    post:
      summary: Start a failover, or show what it would do
      query: [dry_run, situation]
      description: The body names either a `cluster` or a `host`. With `group`, only that replication group fails over. By default, a failover to `default` is planned and any other is forced. A planned failover is rejected with `conflict` while no member can reach the target, or while a server that is to follow cannot.
      body: {record: {cluster?: short_text, host?: short_text, group?: short_text, recovery?: {is: short_text, description: "Only if forced: `consistent`, `point` or `newest`, in place of the choices of owners and of the cluster."}, point?: {is: short_text, description: "Only if forced: a time in RFC 3339. Each instance returns to its last recovery point up to then."}, allow_gap?: {type: [boolean, "null"], description: "Accept much older data where `point` is in a gap of a history."}, allow_working_site?: {type: [boolean, "null"], description: "Force the failover even if the active site works."}, allow_attached_volume?: {type: [boolean, "null"], description: "Fail over even if volumes of the group are attached, or if a planned failover has attached clients that it does not stop."}, backend_id?: short_text, mode?: {anyOf: [mode, nothing, {const: ""}]}, reason?: short_text, servers?: {type: [boolean, "null"], description: "The servers of Nova follow."}, enable?: {type: [boolean, "null"], description: "Enable the cluster at the end."}, lost_hosts?: {is: name_list, description: "Compute hosts that are surely powered off. Their servers are evacuated."}, hosts_off?: {type: [boolean, "null"], description: "All compute hosts of the site that is left are surely powered off."}, old_disks_removed?: {type: [boolean, "null"], description: "No site still has disks that Nova left there in earlier runs."}, with?: {is: name_list, description: "The other clusters that leave the site now, each by a request of its own."}, leave?: {is: name_list, description: "IDs or names of servers that must not be touched."}, plan_version?: {type: [string, "null"], maxLength: 255, description: "Reject the request with `stale` if the plan has another version by now."}}}
      responses:
        "200": {description: The plan. Only with `dry_run`., content: {application/json: {schema: plan}}}
        "202": &begun
          description: The failover.
          headers:
            Location: {$ref: "#/components/headers/location"}
            X-Lockstep-Failover-Id: {$ref: "#/components/headers/failover_id"}
            X-Lockstep-Index: {$ref: "#/components/headers/index"}
          content: {application/json: {schema: failover}}
  /v1/failovers/{id}:
    get:
      summary: Show a failover, or wait for it
      query: [wait, index, consistency]
      responses:
        "200":
          description: The failover.
          headers: {X-Lockstep-Index: {$ref: "#/components/headers/index"}}
          content: {application/json: {schema: failover}}
  /v1/failovers/{id}/unverified-volumes:
    get:
      summary: List the volumes that a forced failover has promoted with unverified changes
      description: A volume is listed only for the last such failover.
      query: [limit, marker, consistency]
      answers: {200: {record: {volumes: [unverified_volume], next: {is: text, description: "Marker of the next page; empty on the last one."}}}}
  /v1/failovers/{id}/abort:
    post:
      summary: Abort a failover
      description: Possible only until an executor has claimed the failover.
      responses: {"202": *begun}
components:
  schemas:
    mode: {type: string, enum: [forced, planned]}
    plan:
      record:
        primary_site_name?: primary_site_name
        version: {is: text, description: "Changes with the request, the cluster's site, the result of any check, and what stays behind."}
        cluster: text
        group: text
        from: text
        target: text
        mode: mode
        situation?: {is: text, description: "Opaque, for the header `X-Lockstep-Situation`."}
        completes?: {is: boolean, description: The failover would promote only pending volumes.}
        attached_clients?: {is: number, description: 'Clients that a planned failover would not stop. They need `allow_attached_volume`.'}
        possible: {is: boolean, description: No check has failed.}
        expected: {is: text, description: "Median duration of the last failovers like it, for example 2.1s. Empty without one."}
        checks: [plan_check]
        made_at: {type: string, format: date-time}
        servers?: {is: server_plan, description: "Only if servers are to follow, and Nova has answered. The version does not cover them."}
    plan_check:
      record:
        name: {type: string, enum: [request, quorum, reach, replication, points, copies, blocked, members, volumes, attachments, backups, migrations, keys, steps, servers, promise, replicas, setup, consistency, readiness, zone, capacity]}
        result: {type: string, enum: [ok, warning, failed]}
        value: {is: text, description: "What was found, in a few words, such as a number or a duration."}
        threshold: {is: text, description: The values that pass.}
        message: {is: text, description: "What was found, and what to do about it."}
        measured_at: {is: nullable_time, description: "Null if the replicated state says so."}
    phase: {type: string, enum: [draining, promoting, switching, done, failed, aborted, preparing], description: "A planned failover is `preparing` during the earlier steps of its run. Lists and events show only the run until then."}
    nullable_boolean: {type: [boolean, "null"], description: Null if unknown.}
    failover:
      record:
        primary_site_name?: primary_site_name
        id: uuid
        cluster?: {is: text, description: "The cluster that fails over."}
        host?: {is: text, description: "The service that fails over, if it is outside clusters."}
        group?: {is: text, description: "The only group of the cluster that fails over, if there is one."}
        target: text
        from: text
        mode: mode
        phase: phase
        attempt: number
        executor: text
        reason: text
        requested_by: text
        error: text
        requested_at: nullable_time
        promoting_at: nullable_time
        switched_at: nullable_time
        finished_at: nullable_time
        epoch: {is: number, description: Epoch of the cluster after the switch; 0 before it.}
        results: {record: {staged: number, failed: number, volumes: [failed_volume], unreplicated: number, disks?: number}}
        members: [failover_member]
        index: number
        attempts: [failover_attempt]
        unknown: {type: boolean, description: "Some attempt may have promoted the target. If such a failover fails, no member serves until another one succeeds."}
        completes?: {is: boolean, description: 'It promotes only the pending volumes of an earlier failover, and switches no site.'}
        expired?: {is: boolean, description: The leader aborted the failover because its request was committed late.}
        last_contact?:
          description: The last measurement before the request in which the old site worked. Absent if no member knew one.
          record:
            at: {type: string, format: date-time}
            lag: {is: text, description: How far the target was behind then; empty if unknown.}
            down: {is: boolean, description: The cluster has not worked since.}
        recovery?:
          description: How old the data are that a forced failover has promoted. Absent if `last_contact` tells everything.
          record:
            measured_at?: {type: string, format: date-time}
            recovery_point?: {type: string, format: date-time, description: "Every promoted volume, apart from the exceptions, has all earlier writes."}
            lag: {is: text, description: The time between those two; empty if unknown.}
            exception_count: {is: number, description: Promoted volumes that may have lost more.}
            exceptions?: {is: [recovery_exception], description: The first 200. Events leave them out.}
            unmeasured?: {const: true, description: "The executor had no measurement, so exceptions may be missing."}
            inconsistent_servers: {is: number, description: "Servers whose volumes replicate separately, and could be `lag` apart at the measurement."}
            inconsistent_groups: {is: number, description: The same for groups whose type demands consistent replication.}
            points?: failover_points
            replicated_at?: {type: string, format: date-time, description: "Like `recovery_point`, for the volumes that return to no point."}
            replication_lag?: {is: duration, description: "Like `lag`, for those volumes."}
        blocked?:
          is: {record: {count: number, volumes: [{record: {id: text, causes: [text]}}]}}
          description: Volumes that the switch has promoted, and blocked until an operator accepts them. It names the first 50.
        returning?:
          description: Sets of disks that are blocked until they have returned to their recovery points. Lists leave it out.
          record:
            count: number
            stuck: {is: number, description: Those whose tries keep failing.}
            unattended?: {const: true, description: No member works on them now.}
            rollbacks: {is: [rollback], description: "The first 50, the stuck ones before the others."}
        closed_snapshot_count?: {is: number, description: "Snapshots that the switch has put into error, because their replicas had not been compared."}
        closed_snapshots?: {is: [text], description: The first of them.}
        returned?: {is: [returned_instance], description: "The first 50, the one with the oldest point first."}
        changed_snapshot_count?: {is: number, description: Snapshots that the switch has promoted with other bytes.}
        changed_snapshots?: {is: [text], description: The IDs of the first 20.}
        damage_risk?: damage_risk
        unverified_volumes?: {is: [unverified_volume], description: The first of the volumes that the damage risk counts. Lists leave them out.}
        attached_clients?: {is: number, description: Clients that a planned failover has not stopped. Their last writes may be lost.}
        record?: {type: object, description: "The facts of a failover that has ended. The audit files of the nodes hold the SHA-256 of this text. Lists leave it out."}
        run?: {is: uuid, description: The run around this failover.}
        runs?: {is: [run], description: "That run, and the later ones in which servers followed, oldest first. Lists leave them out."}
        now?:
          description: How an unfinished failover stands. Lists leave it out.
          is:
            record:
              at: {type: string, format: date-time, description: By the clock of the node that answers.}
              waits_for: [{record: {host: text, given_up_in: {is: duration, description: "After that time at the latest, the failover continues without this member."}}}]
      # Not oneOf: generators of clients make a type of each alternative.
      if: {required: [cluster]}
      then: {properties: {host: false}}
      else: {required: [host]}
    recovery_exception:
      record:
        id: text
        cause: {type: string, enum: [broken, syncing, rolled_back, unmeasured, faulty, late]}
        recovery_point?: {type: string, format: date-time, description: Absent if unknown.}
    failover_attempt:
      description: One assignment of the failover to an executor. The record has the last 32.
      record:
        number: number
        executor: text
        assigned_at: nullable_time
        claimed_at: nullable_time
        claim_index: number
        ended_at: nullable_time
        end: {type: string, enum: ["", switched, refused, not-begun, unknown, unclaimed, lost], description: Empty while the attempt is under way.}
        error: text
    member_progress: {type: string, enum: [waiting, drained, switched, error]}
    failed_volume:
      description: A volume that did not follow. The record names the first 50; results.failed counts all of them.
      record: {id: text, reason: text, name?: {is: text, description: "Only of a pending disk that Nova keeps itself."}}
    failover_member:
      record:
        host: text
        epoch: number
        active_backend_id: text
        state: member_progress
        error: text
        at: nullable_time
        up: nullable_boolean
        reports: [member_report]
    member_report:
      description: One state of a member before the failover ended.
      record: {state: member_progress, at: nullable_time, error: text}
