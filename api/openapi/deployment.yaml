tag: deployment
paths:
  /v1/status:
    get:
      summary: Show the state of this node
      description: Works without a leader.
      answers: {200: status}
  /v1/clusters:
    get:
      summary: List clusters with their committed and reported states
      description: A service outside clusters is listed as a cluster with one member.
      query: [consistency, outlook]
      answers: {200: {record: {clusters: [cluster_truth]}}}
  /v1/clusters/{name}:
    get:
      summary: Show a cluster
      query: [consistency, outlook]
      answers: {200: cluster_truth}
    delete:
      summary: Remove a cluster from the deployment
      description: Rejected while the cluster has a service, a volume, a group or an unfinished failover. The error names it.
      answers: {204: }
  /v1/clusters/{name}/adopt:
    post:
      summary: Adopt the state of a storage that is ahead of the log
      description: Commits the site that the storage uses, and an epoch above every fencing token that the storage has seen.
      body: cluster_adopt
      answers: {200: cluster_truth}
  /v1/clusters/{name}/primary-site:
    put:
      summary: Name the primary site of a cluster
      description: >-
        Requests below /v1 then accept the name in place of `default`. Responses keep `default` in their fields for sites,
        and have the name in `primary_site_name` and in their messages. The name `default` removes the name.
      body: primary_site_set
      answers: {200: cluster_truth}
  /v1/clusters/{name}/reprotect:
    post:
      summary: Resynchronise a site that a failover has left
      description: >-
        Discards what only that site has. The request fails until the cluster has closed the site. Without `backend_id`, it selects the only
        site that was left. The record of the cluster shows the progress. With `set_aside`, it discards what the site has set aside, if
        that still has this mark. It fails with `conflict` or `failing_over` unless the cluster serves at its active site.
      query: [situation]
      body: {record: {backend_id?: short_text, set_aside?: short_text, force?: {type: [boolean, "null"], description: "Discard even if the cluster does not serve, and these data may be the best that is left."}}}
      answers: {202: cluster_truth}
  /v1/clusters/{name}/settle:
    post:
      summary: Bring back volumes that were switched at the storage
      description: Takes ids from the cluster's `strays`, which also show the progress. No data are discarded.
      body: {record: {volumes: [short_text]}}
      answers: {204: }
  /v1/clusters/{name}/sites/{site}/lost-writes:
    get:
      summary: List the copies that only this site has
      description: A request to reprotect the site discards them. It fails while the site does not answer.
      query: [marker]
      answers: {200: {record: {copies: [lost_copy], next: {is: text, description: "Marker of the next page; empty at the end."}}}}
    post:
      summary: Turn a listed copy into a new volume
      description: >-
        The volume has the project and the type of the original. If the list knows no project, an administrator must name one. If the
        copy is rescued already, the answer names that volume, unless the request gives another name.
      body: {record: {reference: short_text, name?: short_text, project_id?: short_text}}
      answers: {202: {record: {volume_id: uuid, name?: text, existing?: {is: boolean, description: An earlier rescue has made the volume.}}}}
  /v1/clusters/{name}/sites/{site}/rescues:
    post:
      summary: Turn up to 1,000 listed copies into new volumes
      description: Each copy is rescued as by a request of its own, without a name or a project. One that is refused does not stop the others.
      body: {record: {references: [short_text]}}
      answers: {202: {record: {outcomes: [{record: {reference: text, volume_id?: text, name?: text, existing?: boolean, error?: text, cause?: text, subject?: text}}]}}}
  /v1/clusters/{name}/rescues:
    get:
      summary: Show how far the rescues since the last switch are
      description: Counts the volumes from copies, backups and recovery points, and lists the first 1,000. The failed ones come first.
      query: [consistency]
      answers: {200: {record: {copying: number, done: number, failed: number, volumes: [rescued_volume]}}}
  /v1/clusters/{name}/sites/{site}:
    delete:
      summary: Allow a site to bind to a new storage
      answers: {204: }
  /v1/services/{host}:
    delete:
      summary: Remove a service from the deployment
      description: >-
        Rejected while the service may hold a lease, has an unfinished operation or failover, or is the last one that serves a volume. The
        error names the reason.
      answers: {204: }
  /v1/volumes/{id}:
    get:
      summary: Show why a volume is in error
      description: >-
        The reason says why the volume is in error, or why the last operation on it failed. Only administrators and operators see what the
        storage driver said. `GET /v3/volumes/{id}` shows the other fields.
      query: [consistency]
      answers: {200: volume_problem}
  /v1/volumes/{id}/sites/{site}:
    delete:
      summary: Forget a volume at a lost site
      description: >-
        Use this for a volume that a failover left at a site that will not return. It removes the volume and its snapshots from the log, but
        deletes no data from the storage. Rejected if the volume is reachable, is attached, or was left at another site.
      answers: {204: }
  /v1/attachments:
    get:
      summary: List the attachments of all projects
      description: >-
        A failover moves volumes to another site, and servers keep their old connections. `stale=true` lists the attachments whose servers must
        connect again. The servers of Nova need `POST /v1/runs`. For any other consumer, `PUT /v3/attachments/{id}` with its connector
        returns the new connection, and ends the entry here.
      query: [limit, marker, stale, consistency]
      answers: {200: {record: {attachments: [attachment_site], next: {is: text, description: "Marker of the next page; empty on the last one."}}}}
  /v1/peers:
    get:
      summary: List the nodes of the deployment
      answers: {200: {record: {peers: [peer]}}}
    post:
      summary: Add a node that gossip has not found
      description: >-
        The leader contacts the node at `address`, the host:port at which it gossips, and adds it without a vote. The answer comes once the node
        is a member, which it may have been before. Rejected if the node does not answer or cannot join. The error says what to do. The log does
        not record the request, so one that is repeated with the same idempotency key looks for the node again.
      body: peer_add
      answers: {200: {record: {id: text}}}
  /v1/peers/{id}:
    delete:
      summary: Remove a node from the deployment
      answers: {204: }
  /v1/snapshot:
    get:
      summary: Save the state of the deployment
      description: >-
        The answer is a backup with a checksum at its end. `lockstep state inspect` shows it, and `lockstep state restore` restores it,
        or founds a deployment with it. It holds no data of volumes.
      query: [consistency]
      responses:
        "200": {description: The backup., content: {application/octet-stream: {}}}
  /v1/peers/{id}/promote:
    post:
      summary: Let a node vote
      description: The leader gives it a vote as soon as it keeps up, and prefers it to nodes without such a request. Another node may lose its vote.
      answers: {204: }
  /v1/peers/{id}/revoke:
    post:
      summary: Revoke the certificates of a node
      description: >-
        All nodes refuse the certificates with `key`, the SHA-256 of a SubjectPublicKeyInfo in hex. Without `key`, they refuse all keys that the
        node has used. Rejected if that would break the quorum. It needs log format 7.
      body: peer_revoke
      answers: {204: }
  /v1/peers/{id}/demote:
    post:
      summary: Take the vote of a node
      description: Rejected if the other voters have no majority that is up. The node gets no vote until it is promoted. A reason needs log format 2.
      answers: {204: }
  /v1/peers/{id}/lead:
    post:
      summary: Make a voter the leader
      description: The log does not record this, so a request repeated with the same idempotency key moves the leadership again.
      answers: {204: }
  /v1/certificate:
    put:
      summary: Renew the certificate of the node that answers
      description: >-
        The certificate, in PEM, must have the node's name and key, and come from an authority that the node trusts. The node uses it if it
        outlasts the present one. This needs no leader.
      body: certificate_renew
      answers: {204: }
  /v1/autopilot:
    get:
      summary: Show the rules for votes and members
      description: >-
        The leader changes the votes and members by itself. Where operators have set no rule for all nodes, the configuration of the
        leading node applies.
      query: [consistency]
      answers: {200: autopilot}
    put:
      summary: Set the rules for votes and members
      description: >-
        Sets rules for all nodes, and keeps those that the body does not name. `unset` names rules that the configuration gives again. Needs
        log format 2.
      body: autopilot_set
      answers: {200: autopilot}
  /v1/upgrade:
    get:
      summary: Show which log formats the nodes read
      description: >-
        A new release can read a newer log format than the deployment uses. The leader uses it only after it is finalized. Until then the
        previous release can be started again on each node, with the same data directory.
      answers: {200: upgrade}
  /v1/upgrade/finalize:
    post:
      summary: Use a newer log format
      description: >-
        Afterwards a release that does not read the format cannot be started any more. Rejected if a node does not read it or does not answer.
        The error names the node. A format that is finalized already changes nothing.
      body: upgrade_finalize
      answers: {200: upgrade}
  /v1/restores/{id}/parts:
    post:
      summary: Send a part of a backup
      description: >-
        The parts of a backup come in order, under an id that the client chooses. They change nothing before the restore itself. The first
        part of another restore drops them. A part has at most 512 KiB, in Base64.
      body: restore_part
      answers: {204: }
  /v1/restores/{id}:
    post:
      summary: Restore a backup
      description: >-
        Restores the records that users have made on every node at once, and keeps newer ones. Rejected during a failover. A cluster that has
        switched since the backup serves nothing until `POST /v1/clusters/{name}/adopt`. `confirm` is the name of the deployment.
      body: restore
      answers: {200: status}
  /v1/unconfirmed-volumes:
    get:
      summary: List the volumes that are closed since a state restore or a quorum recovery
      description: Counts all of them, and lists the first 1,000. `used_by` and `nova_instance` are a project and an instance that have the volume in Nova, but not on record. With `nova_may_be_older`, either Nova or the record may be the older one.
      answers:
        200:
          record:
            count: number
            volumes: [{record: {id: text, "name?": text, project_id: text, "instances?": [text], owner_in_doubt: boolean, use_in_doubt: boolean, "used_by?": text, "nova_instance?": text, "nova_may_be_older?": boolean}}]
  /v1/unconfirmed-volumes/confirm:
    post:
      summary: Open volumes that are closed since a state restore or a quorum recovery
      description: Takes either `all` or `volumes`. With `project_id`, the volumes go to that project, and stay closed until their use is confirmed. With `from_nova`, Nova's attachments replace those on record. `all` omits the volumes with `used_by` or `nova_instance`.
      body: volumes_confirm
      answers: {204: }
  /v1/events:
    get:
      summary: Stream changes
      description: >-
        Each server-sent event contains the current record of a failover, run, server, cluster or service. A client that reconnects sends the last
        ID that it has seen, in `Last-Event-ID` or in `index`, and misses no change. The stream then starts with `present`, the names of
        all current clusters and services, so that the client can drop all others. While a stream is open, `removed` names removed
        clusters and services. These two events have no ID. The stream has no volumes, snapshots or groups.
      query: [index, last_event_id]
      responses:
        "200":
          description: "The stream. The name of an event determines the JSON schema of its data."
          content:
            text/event-stream:
              schema: {type: string}
              x-lockstep-events:
                failover: {$ref: "#/components/schemas/failover"}
                run: {$ref: "#/components/schemas/run"}
                server: {$ref: "#/components/schemas/server_event"}
                cluster: {$ref: "#/components/schemas/cluster_truth"}
                service: {$ref: "#/components/schemas/member_event"}
                removed: {$ref: "#/components/schemas/names"}
                present: {$ref: "#/components/schemas/names"}
  /v1/openapi.json:
    get:
      summary: Show this description
      responses:
        "200":
          description: "The description. Its content type is application/openapi+json if the request accepts that."
          headers: {ETag: {$ref: "#/components/headers/etag"}}
          content: {application/json: {schema: {type: object}}, application/openapi+json: {schema: {type: object}}}
        "304": {description: Unchanged since the version in If-None-Match.}
  /internal/v1/{method}:
    post:
      summary: Serve another node
      description: For the nodes of the deployment only. A node authenticates with its certificate. Without TLS, the header X-Lockstep-Node names it. The method guard serves the guards of compute hosts, which authenticate with their tokens.
      requestBody: {required: true, content: {application/octet-stream: {}}}
      responses:
        "200": {description: The answer., content: {application/octet-stream: {}}}
        default:
          description: An error.
          content: {application/json: {schema: refusal}, application/problem+json: {schema: problem}}
components:
  schemas:
    refusal: {record: {code: problem_code, message: text, field?: text, value?: text, allowed?: [text]}}
    autopilot_rules:
      record:
        voters: {is: number, description: How many nodes vote at most.}
        replace_voter_after: {is: duration, description: A spare takes the vote of a voter that is unreachable for this long.}
        remove_node_after: {is: duration, description: A node without a vote is removed after so much silence. 0s if never.}
    autopilot:
      extends: autopilot_rules
      record:
        set: {is: [text], description: Names of the rules that operators have set for all nodes.}
        node: {is: text, description: "The leading node, whose configuration gives the other rules."}
        configured: autopilot_rules
    upgrade:
      record:
        finalized: {is: number, description: The log format that the deployment uses.}
        next: {is: number, description: The newest log format that a node reads. `finalized` if there is no newer one.}
        can_finalize: {is: boolean, description: Whether `next` can be finalized now.}
        automatic_in: {is: duration, description: Time until the leader finalizes `next` by itself. Empty if it does not.}
        nodes:
          - record:
              id: text
              version: text
              format: {is: number, description: The newest log format that the node reads. It also reads all earlier ones. 0 if the node has not answered yet.}
              alive: boolean
              problem: {is: text, description: Why `next` cannot be finalized because of this node. Empty if it can.}
    site: {record: {epoch: number, active_backend_id: text}}
    status:
      record:
        node: text
        deployment: text
        version: text
        leader: {is: text, description: Empty if unknown.}
        leading: boolean
        last_contact?: {is: duration, description: Time since this node heard from a leader. It is missing if that never happened since the start.}
        term: number
        applied_index: number
        commit_index: number
        failure_tolerance: {type: integer, minimum: -1, description: How many more voters may be lost; -1 if there is no majority.}
        quorum?:
          description: The voters as this node sees them, also without a leader.
          record: {voters: number, able: {is: number, description: Voters that can vote.}, needed: {is: number, description: Votes that elect a leader.}}
        ready: boolean
        not_ready: {is: text, description: Reason; empty if the node is ready.}
        requests_expire_in?: {is: duration, description: "How long a failover or run may still begin after its caller has given up. Absent before log format 4."}
        auto?: {is: [auto_policy], description: The policies for automatic failovers without their checks.}
        unavailable_stores?: [text]
        unreplicated_default_type?: {is: text, description: "The default volume type, if it neither replicates nor opts out although a cluster has a replication target."}
        retention?: {record: {delayed_changes: number, size_in_full_pools: {is: number, description: GiB of retained volumes in pools that are nearly full.}}}
        guards?: {record: {enforcing: {type: integer}, fenced: {type: integer}, faulty: {type: integer}}}
        unconfirmed_volumes?: {is: number, description: Volumes that are closed since a state restore or a quorum recovery.}
        untransferred_volumes?: {is: {record: {count: number, volumes: [{record: {id: text, causes: [text]}}]}}, description: Volumes that the storage has failed to give to their new projects.}
        stalled_jobs?: {is: number, description: Jobs that wait for a store or a service.}
        notifications?:
          description: The outbox of notifications. Absent while they are off.
          record:
            waiting: {is: number, description: Notifications that no broker has confirmed.}
            oldest?: {type: string, format: date-time}
            outbox_percent: {is: number, description: Share of the outbox that is taken.}
            lost: {is: number, description: Notifications that found the outbox full.}
            lost_at?: {type: string, format: date-time}
            audited_until?: {type: string, format: date-time, description: End of the last period that the usage audit has reported.}
        not_started: {is: text, description: "Why the deployment has not started, and what to do. Empty once this node has joined it."}
        awaited_nodes?: {type: integer, description: "With not_started: how many more nodes with bootstrap_expect must start."}
        expelled: {is: boolean, description: The other nodes reject this one. It will stop soon.}
        refused_peers:
          description: Nodes whose Raft messages this node has rejected since it started.
          is: [{record: {node: text, reason: text, count: number, at: {type: string, format: date-time}}}]
        disk:
          record: {dir: text, stalled_since?: {type: string, format: date-time}, free_bytes: number, reserve_bytes: {is: number, description: The node rejects new changes if less than this is free.}}
        clusters: number
        services: number
        volumes: number
        unfinished_failovers: [uuid]
        move?: move_phase
        keys?: {is: [text], description: The ids of the keys that this node has for the secrets of drivers. Absent without a key.}
        recovered?:
          description: The last time an operator continued the deployment from one copy of its state. Absent if that never happened.
          record: {incarnation: {is: number, description: Grows with each recovery.}, node: text, at: {type: string, format: date-time}, by: text, reason: text, backup: {is: boolean, description: The copy was a backup.}}
    member_state: {type: string, enum: [current, behind, error, down, stuck, standby, unknown]}
    member:
      record:
        host: text
        node: text
        up: nullable_boolean
        disabled: boolean
        disabled_reason: text
        committed: site
        reported: {extends: site, record: {error: text, at: nullable_time}}
        state: member_state
        error: {is: text, description: "Why the member cannot serve; empty if it can."}
        age: {is: duration, description: Age of the report.}
    names: {record: {clusters: {is: [text], description: "Names of clusters, and hosts of services outside clusters."}, services: {is: [text], description: Hosts.}}}
    member_event: {extends: member, record: {cluster: {is: text, description: Empty outside clusters.}, index: number}}
    storage_site: {record: {backend_id: text, identity: text, in_use: {is: boolean, description: "The cluster works at this site. If the storage is ahead of the log, the storage decides."}, epoch: {is: number, description: Together with `claim` the greatest fencing token that the site had seen at `seen_at`.}, claim: number, volumes: {is: number, description: Number of volumes at `seen_at`.}, seen_at: {type: [string, "null"], format: date-time, description: When a member last reported the site.}, seen_by: {is: text, description: The member.}, bound_by: text, set_aside?: set_aside}}
    primary_site_name: {type: string, description: The name of the site that other fields call `default`. Absent until an operator has named it.}
    set_aside:
      description: Data that only this site had when it began to follow again. They stay until an operator discards them.
      record:
        copies: {is: number, description: Of volumes and snapshots.}
        mark: {is: text, description: Changes whenever the copies do.}
        where: {is: text, description: How to get at them.}
        discarding: {is: boolean, description: An operator has given them up.}
        message: {is: text, description: "What that means, and what to do."}
    group_site: {record: {id: text, name: text, site: text}}
    group_protection:
      record: {group: group_site, backend_id: text, health: {type: string, enum: [follows, broken, untold, stale, unmeasured]}, lag: text, error: text, replicas?: replica_counts, primary_site_name?: primary_site_name}
    stray:
      record:
        id: text
        name: text
        site: {is: text, description: Where it should be writable.}
        open_at: {is: text, description: "The other site at which it is, if any."}
        twice: {is: boolean, description: It is writable at both.}
        message: text
        settling: {is: boolean, description: A member is bringing it back.}
        error: {is: text, description: Why that has failed.}
    lost_copy:
      record:
        primary_site_name?: primary_site_name
        backend_id: text
        reference: text
        id: {is: text, description: Of the volume or snapshot.}
        kind: {type: string, enum: [volume, snapshot, disk, ""], description: A disk is one that Nova keeps itself. Empty if that has no record any more.}
        name: text
        project_id: {is: text, description: Empty if it is not certain whose the data are.}
        size: number
        written_at?: instant
        rescued_id?: {is: text, description: "The volume into which this very copy was rescued, if that is known."}
        rescued_name?: text
        rescuing_id?: {is: text, description: The volume that is still getting the data of this copy.}
        earlier_rescue_id?: {is: text, description: "For a copy without `written_at`, the volume of an earlier rescue. The copy may have changed since."}
    rescued_volume:
      record:
        id: text
        name: text
        project_id: text
        size: number
        state: {type: string, enum: [failed, copying, done]}
        replicated: boolean
        created_at: instant
    old_site:
      record:
        backend_id: text
        state: {type: string, enum: [unreachable, open, closed, resyncing, forgotten], description: "Unreachable and open sites may accept writes: the cluster closes them. A closed one waits for an operator, and a forgotten one for new storage."}
        message: {is: text, description: "What the state means, and what to do."}
        owner: {is: text, description: The member that closes and resynchronises the site.}
        left_at: nullable_time
        asked_by: {is: text, description: The user who requested the resync.}
        remaining: {is: number, description: Volumes that do not follow yet.}
        note: {is: text, description: What the driver is waiting for.}
        damage_risk?: damage_risk
    replication: {record: {backend_id: text, replica_lag?: {is: duration, description: "The lag of the replicas themselves, if `lag` counts from a recovery point."}, reachable: boolean, healthy: {is: boolean, description: The target follows the site in use.}, health_unknown?: {const: true, description: The driver cannot tell whether it follows.}, lag: {is: text, description: Age of the oldest write that the target may lack; empty if unknown.}, error: {is: text, description: Why the target is not healthy.}, seen_by: {is: text, description: The member.}, age: {is: duration, description: Of the measurement.}, replicas?: replica_counts, past?: {is: [duration], description: "Longest lag in each of the last minutes, up to an hour, the newest last; empty if unknown. Lists leave it out."}}}
    replica_counts:
      description: Absent unless the driver measures single volumes. The lag covers only the replicating ones.
      record:
        replicating: number
        syncing: {is: number, description: "Being copied, or not measured yet."}
        broken: number
        first_broken?: {is: text, description: The ID of a volume with a broken replica.}
        first_broken_disk?: {is: text, description: "Its name, if it is a disk that Nova keeps itself."}
        error?: {is: text, description: The driver's words about that replica.}
    setup_fault:
      description: A problem of the storage's configuration or capacity that prevents replication to a site, or soon will.
      record:
        code: {is: text, description: "Such as `pool_mode`, `peer`, `mirror_daemon`, `mirror_stalled`, `schedule`, `pool_full`, `pool_nearly_full`, `unreadable`, `rights`, `empty_site` or `journal_growth`."}
        backend_id: text
        message: text
        remedy: text
    journals:
      description: The space that replication journals take at one site. They grow while replication is behind.
      record:
        backend_id: text
        bytes: number
        free_bytes: {is: number, description: What the pool of the journals can still store.}
        seconds_until_full?: {is: number, description: "When that pool is full, at its recent growth. Absent unless replication is behind and the journals grow."}
    prospect: {record: {possible: {is: boolean, description: A failover in this mode can work now.}, why_not: {is: text, description: Empty if it can.}}}
    site_outlook:
      description: The condition of a site, and what a failover to it would do. It rests on the last measurements. A dry run asks the members again.
      record:
        backend_id: text
        in_use: boolean
        silent_for?: {is: text, description: "How long ago the active site last answered, if it may be lost and no member has reported that yet."}
        state: {type: string, enum: [working, failing, lost, following, standby, behind, away, unknown], description: "The site in use is working, failing (unusable, as when it is full) or lost. Another site is following, standby (it answers, and the site in use is lost), behind (it does not follow) or away."}
        message: {is: text, description: The state in a sentence.}
        error: {is: text, description: The driver's own words. Empty if it reports no problem.}
        planned: prospect
        forced: prospect
        readiness?:
          description: Whether the target fully protects its cluster. Absent for the active site.
          record:
            state: {type: string, enum: [ready, not_ready, unknown]}
            code?: {is: text, description: "The first condition that stands in the way, such as `stuck_member`. Later releases add codes."}
            message?: {is: text, description: That condition in words.}
        location?: {is: text, description: The physical site of the storage. Absent if that is ambiguous.}
        drillable?: {is: boolean, description: "A drill of the site would be admitted now, and has volumes to copy."}
        loss?:
          description: What a forced failover would lose. Absent unless one can work.
          record:
            newer?: {is: text, description: A third site that has newer data.}
            lag: {is: text, description: How far the site was behind when the site in use last worked. Empty if unknown.}
            at?: {type: string, format: date-time, description: Time of that measurement.}
            stay: {is: number, description: "Volumes that stay behind, because they are not replicated."}
            excluded?: {is: number, description: "Volumes with a broken or syncing replica, which `lag` does not cover."}
            uncopied: {is: number, description: "Volumes created since the last sync, which may have no replica. 0 while the site keeps catching up."}
            message: {is: text, description: All of that in words.}
    cluster_truth:
      record:
        primary_site_name?: primary_site_name
        name: text
        move?: move_phase
        binary: {const: cinder-volume}
        single?: {const: true, description: A service outside clusters.}
        epoch: number
        active_backend_id: text
        replication_status: replication_status
        frozen: boolean
        disabled: boolean
        disabled_reason: text
        targets: sites
        not_ready: {is: sites, description: Targets that were not ready when a member last looked.}
        unreached: {is: sites, description: "If the storage is ahead of the log: sites that no live member has found. One of them may be the site in use."}
        held: {is: boolean, description: "A failed failover may have promoted volumes. The cluster stays closed until another failover succeeds."}
        held_group?: {is: group_site, description: "The group whose failed failover holds the cluster. A failover of that group alone ends the hold."}
        held_target?: {type: string, description: "The target of the failover that has left the cluster held, if that was forced."}
        error: {is: text, description: "Why the storage is unusable until an operator decides; empty if it is usable."}
        site_unknown?: {is: boolean, description: "A request to adopt the storage must name the active `site`, because the storage does not tell it."}
        shown: {is: text, description: "Site in use, epoch and claim of a storage that is ahead of the log. A request to adopt it must repeat this text. Otherwise empty."}
        sites: [storage_site]
        run?: {is: run, description: "The newest run, without its servers."}
        promise?: {is: promise, description: Absent if the cluster has neither a promise nor a drill.}
        drill?: {is: run, description: "The newest drill, without its volumes."}
        cleaning?: {is: [run], description: Earlier drills that still cannot clean up.}
        missing_steps?: {is: [text], description: A clause for each program that some node cannot start.}
        pending?:
          is: [{record: {site: text, group?: text, count: number, disks?: number, volumes: [failed_volume]}}]
          description: Volumes that have missed a forced failover because `site` could not promote them. Another forced failover to that site completes them, and must name the `group` if there is one. Each entry names the first 50.
        blocked?: {is: {record: {count: number, volumes: [{record: {id: text, name?: text, causes: [text]}}]}}, description: Volumes that a failover has blocked until an operator accepts them. It names the first 50.}
        strays?: {record: {count: number, volumes: [stray]}, description: Volumes that someone has switched at the storage. It names the first 1000.}
        setup_faults?: [setup_fault]
        journals?: [journals]
        group_replication?: {is: [group_protection], description: How each site follows each of `groups`.}
        nova?: {is: boolean, description: A member can make servers follow.}
        site_hosts?: {is: boolean, description: Its sites have compute hosts of their own.}
        previous_site?: {is: text, description: The site that it has left last. Only with Nova.}
        stale_attachments?: {is: number, description: Attachments of servers that lead to an old site. Counted only with `outlook` and `nova`.}
        stale_disks?: {is: number, description: Replicated disks of servers that are still on the hosts of an old site. Counted only with `outlook` and `nova`.}
        coverage?: coverage
        last_finished?: {is: failover_summary, description: "The newest failover of the whole cluster that has ended. Only with `outlook=true`."}
        situation?: {is: text, description: "Opaque, for the header `X-Lockstep-Situation`. Only with `outlook=true`."}
        last_failover?: {is: text, description: "ID of the latest failover, which may have ended."}
        outlook?: {is: [site_outlook], description: "One for each site, the primary first. Only with `outlook=true`."}
        old_sites: {is: [old_site], description: "Sites that failovers have left, and that do not follow the active one yet."}
        replication: {is: [replication], description: Last measurement by the member on this node; empty without one.}
        volumes: {is: number, description: Number of volumes in the log.}
        out_of_reach: {is: number, description: Number of volumes that failovers have left at other sites.}
        disks?: {is: number, description: Those of `volumes` that Nova keeps itself.}
        disks_out_of_reach?: {is: number, description: Likewise of `out_of_reach`.}
        changed_snapshot_count?: {is: number, description: Snapshots that replication has damaged. The cluster's verification lists them.}
        rescuable?: {is: number, description: "How many of those are unreplicated, have a restorable backup, and are not rescued yet."}
        groups: {is: [group_site], description: Replication groups that work at another site.}
        failover: {is: text, description: "ID of the unfinished failover, or empty."}
        members: [member]
        index: number
    volume_problem:
      record:
        id: uuid
        status: text
        reason: {is: text, description: Empty if nothing is wrong.}
        snapshots: {is: [snapshot_problem], description: "Its snapshots that are in error, at most 1000. Empty while the volume is out of reach, because that explains them all."}
        doubts?: {is: [text], description: "What is wrong with its copies, whatever its status."}
    snapshot_problem: {record: {id: uuid, name: text, status: text, reason: text}}
    attachment_site:
      record:
        primary_site_name?: primary_site_name
        id: text
        volume_id: text
        volume_name: text
        project_id: text
        server: {is: text, description: UUID of the instance; may be empty.}
        host: {is: text, description: The host that runs the server.}
        mountpoint: text
        site: {is: text, description: The site to which the server's connection leads; empty without a connection.}
        volume_site: {is: text, description: The site of the volume.}
        stale: {is: boolean, description: The volume has moved since the server connected.}
    peer:
      record:
        primary_site_name?: primary_site_name
        id: text
        raft: {is: text, description: "Its address in the Raft configuration."}
        dialled: {is: text, description: "The newest address that the node has proved. This node connects to it there."}
        error: {is: text, description: "Why this node cannot reach it, at most 300 bytes; empty if it can."}
        api: text
        gossip: text
        suffrage: {type: string, enum: [voter, nonvoter]}
        vote?: {type: string, enum: [able, silent, emptied, incompatible], description: "Whether a voter can vote. It cannot if it does not answer, has lost its data directory, or runs a release before 0.6.0."}
        no_vote: {is: text, description: Why it does not vote; empty for a voter.}
        site: {is: text, description: Where the node stands; empty if that is not configured.}
        leader: boolean
        alive: boolean
        last_contact: duration
        slow_sync?: {is: duration, description: How long a sync of the node's disk takes. It is absent below 100ms.}
        upkeep?:
          description: What the node last said of itself, some seconds ago if it is alive.
          record:
            lost_entries?: {is: text, description: "Path of a state backup on the node, with committed entries that the leader lacks."}
            backups:
              record:
                directory: {is: text, description: Where it saves backups of the state; empty if it saves none.}
                error: {is: text, description: Why they fail or are stale; empty if they are neither.}
            certificates?: [{record: {use: {type: string, enum: [ca, node, api]}, until: {type: string, format: date-time}, days_left: {type: integer}}}]
            policies?:
              record:
                digest?: {is: text, description: The same for the same rules. Absent for the defaults.}
                error?: {is: text, description: Why the node keeps its previous rules. Absent if it has taken its files.}
            access?:
              record:
                no_emergency_token?: {is: boolean, description: "The node uses Keystone, and has no valid emergency token of an operator or administrator."}
                account_error?: {is: text, description: Why its Keystone service account has last failed. Absent if it has worked since.}
                keystone_error?: {is: text, description: Why its last probe of Keystone has failed.}
            down_compute_hosts?: {type: array, items: {type: string}, description: "Up to 1,000 compute hosts that Nova reports down, and that are neither disabled nor forced down."}
            catalog?:
              description: Its last check of the volume endpoints in Keystone's catalog. Empty before the first check, and absent if the node makes none.
              record:
                endpoints?:
                  - record:
                      url: {is: text, description: Without the API version and the project.}
                      result: {type: string, enum: [own, foreign, unknown], description: Whether this deployment answers there.}
                      error?: {is: text, description: Why the result is unknown.}
                error?: {is: text, description: Why no endpoint was checked.}
        last_term: {is: number, description: Term of the last entry in the node's log.}
        last_index: {is: number, description: Index of that entry. It may be uncommitted.}
        version: text
        format: number
