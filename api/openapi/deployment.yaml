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
      answers: {200: cluster_list}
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
      body: cluster_reprotect
      answers: {202: cluster_truth}
  /v1/clusters/{name}/settle:
    post:
      summary: Bring back volumes that were switched at the storage
      description: Takes ids from the cluster's `strays`, which also show the progress. No data are discarded.
      body: cluster_settle
      answers: {204: }
  /v1/clusters/{name}/sites/{site}/lost-writes:
    get:
      summary: List the copies that only this site has
      description: A request to reprotect the site discards them. It fails while the site does not answer.
      query: [marker]
      answers: {200: lost_writes}
    post:
      summary: Turn a listed copy into a new volume
      description: >-
        The volume has the project and the type of the original. If the list knows no project, an administrator must name one. If the
        copy is rescued already, the answer names that volume, unless the request gives another name.
      body: lost_writes_rescue
      answers: {202: rescue_outcome}
  /v1/clusters/{name}/sites/{site}/rescues:
    post:
      summary: Turn up to 1,000 listed copies into new volumes
      description: Each copy is rescued as by a request of its own, without a name or a project. One that is refused does not stop the others.
      body: lost_writes_rescues
      answers: {202: rescue_outcome_list}
  /v1/clusters/{name}/rescues:
    get:
      summary: Show how far the rescues since the last switch are
      description: Counts the volumes from copies, backups and recovery points, and lists the first 1,000. The failed ones come first.
      query: [consistency]
      answers: {200: rescues}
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
      answers: {200: attachment_page}
  /v1/peers:
    get:
      summary: List the nodes of the deployment
      answers: {200: peer_list}
    post:
      summary: Add a node that gossip has not found
      description: >-
        The leader contacts the node at `address`, the host:port at which it gossips, and adds it without a vote. The answer comes once the node
        is a member, which it may have been before. Rejected if the node does not answer or cannot join. The error says what to do. The log does
        not record the request, so one that is repeated with the same idempotency key looks for the node again.
      body: peer_add
      answers: {200: added_peer}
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
        node has used. Rejected if that would break the quorum.
      body: peer_revoke
      answers: {204: }
  /v1/peers/{id}/demote:
    post:
      summary: Take the vote of a node
      description: Rejected if the other voters have no majority that is up. The node gets no vote until it is promoted.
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
        Sets rules for all nodes, and keeps those that the body does not name. `unset` names rules that the configuration gives again.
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
      answers: {200: unconfirmed_volumes}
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
