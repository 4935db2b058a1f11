tag: deployment
paths:
  /v1/points:
    get:
      summary: List the recovery points of an instance, a group or a volume
      description: A name takes longer than an ID, because the node asks Nova.
      query: [points_subject, points_at, consistency]
      answers: {200: {record: {subject: text, histories: [point_history]}}}
  /v1/clusters/{name}/points:
    get:
      summary: Show the policy of a cluster's recovery points, and what they cover
      query: [consistency]
      answers: {200: point_status}
    put:
      summary: Change the policy of a cluster's recovery points
      description: An absent field keeps its value. A change that shortens the history or ends a hold waits for the retention lock. The answer has the policy in force.
      body: points_set
      answers: {200: point_status}
  /v1/clusters/{name}/points/{set}/rollback:
    get:
      summary: Show the last rollback of a set of disks
      query: [consistency]
      answers: {200: rollback}
    post:
      summary: Return the disks of stopped instances to a recovery point
      description: "`volumes` must be the point's `restores`. The instances are locked in Nova until `unlock`. Until then, a repeat answers with the same rollback."
      body: points_restore
      answers: {202: rollback}
  /v1/clusters/{name}/points/{set}/unlock:
    post:
      summary: Unlock the instances after their rollback
      description: Other locks stay. It is refused until the rollback has ended.
      answers: {204: }
  /v1/clusters/{name}/points/{set}/copies:
    post:
      summary: Create a volume from a recovery point
      description: It belongs to the project that had the disk at that time, even beyond the quota.
      body: points_copy
      answers: {202: {record: {volume_id: text}}}
  /v1/clusters/{name}/points/{set}/kept/{point}:
    delete:
      summary: Discard the writes that a rollback has kept
      answers: {204: }
  /v1/clusters/{name}/points/{set}/history:
    delete:
      summary: Discard the history of a set of disks
      description: No point joins it for an hour, in which its volumes can migrate or stop replicating. Kept writes stay. A hold and the retention lock refuse it.
      answers: {204: }
components:
  parameters:
    path_set: {in: path, name: set, required: true, description: The `set` of a history of recovery points., schema: {type: string}}
    path_point: {in: path, name: point, required: true, schema: {type: string}}
    points_subject: {name: subject, in: query, required: true, description: "An ID, its first 4 or more characters, or a name.", schema: {type: string}}
    points_at: {name: at, in: query, description: Selects the point that stands for this time., schema: {type: string, format: date-time}}
  schemas:
    point_status:
      record:
        primary_site_name?: primary_site_name
        cluster: text
        policy:
          record:
            recovery: {type: string, enum: [consistent, point, newest]}
            interval: {is: text, description: "A duration, or `auto`."}
            history: {is: text, description: "A duration, or `off`."}
            rate: {is: number, description: The most snapshots per second.}
            hold: {is: boolean, description: The points from before the hold do not expire.}
        interval: {is: duration, description: The interval that follows from the policy.}
        no_points?: {is: text, description: Why the cluster takes no points.}
        slowed_to?: {is: duration, description: "The interval that is achieved, if that is longer."}
        slowed_by?: {type: string, enum: [rate, slow_storage, trim_backlog, failures]}
        needed_rate?: {is: number, description: "With which the interval could be kept, if the rate is too low."}
        misses_rpo?: {type: string, description: "The RPO target, if the achieved interval is too long for it."}
        low_space?: {const: true, description: No point joins the history.}
        sites: [site_cover]
        kept_writes?:
          description: The points that hold the data from before rollbacks. A cluster's coverage names only the first 50.
          record:
            count: number
            points: [{record: {set: text, id: text, at: {type: string, format: date-time}}}]
        rollbacks?: {is: [rollback], description: The first 50 that have not ended.}
        history_gap?: point_gap
    site_cover:
      description: Counts the sets of disks by what a forced failover to one site would do. Instances and consistent groups that share a volume are one set.
      record:
        backend_id: text
        covered: {is: number, description: They have a usable point of all their disks.}
        waiting: {is: number, description: "They have just changed, and their point is on its way."}
        uncovered: {is: number, description: Their disks can recover to different moments.}
        newest: {is: number, description: The newest writes were chosen.}
        needless: {is: number, description: "They have one disk, or their storage replicates them as one."}
        oldest_at?: {type: string, format: date-time, description: Of the points that the failover would use.}
        gaps?: [point_gap]
        awaited?: {is: number, description: The kept writes and points of the history for which a planned failover waits.}
        awaited_set?: {is: text, description: The instance or group of one of them.}
        awaited_point?: text
    point_gap:
      record:
        code: {type: string, enum: [driver, split, too_many_disks, no_point, partial, overdue, history]}
        count: number
        sets: {is: [text], description: The first 50.}
        message: text
        detail?: {is: text, description: The driver's words about one of them.}
    point_history:
      record:
        primary_site_name?: primary_site_name
        cluster: text
        set: {is: text, description: The ID of one of its instances or groups.}
        instances: {is: [text], description: Those that have its disks now.}
        site: {is: text, description: Where the disks are.}
        recovery?: {type: string, enum: [consistent, point, newest]}
        problem?: {is: text, description: Why the last point has failed.}
        points: {is: [point], description: The oldest comes first.}
        rollback?: rollback
        disks?: {is: [point_disk], description: "All that its instances write to now, also those without points."}
        gaps?:
          description: The spans for which it has only much older data. One that lasts has no `to`.
          is: [{record: {from: {type: string, format: date-time}, "to?": {type: string, format: date-time}}}]
        selected?: {is: text, description: The point that stands for the time `at`.}
        in_gap?: {const: true, description: That point is much older than the time.}
    point_disk:
      record:
        volume_id: text
        name: text
        project_id: text
        size: number
        retained?: {const: true, description: "It has been deleted, and stays for its points."}
    returned_instance:
      description: Disks that a forced failover takes back to a recovery point.
      record:
        set: text
        name?: text
        project_id: text
        as_of: {type: string, format: date-time}
        kept_as: {is: text, description: The point with the later writes that had arrived.}
    point:
      record:
        id: text
        at: {type: string, format: date-time, description: "When it was taken, or its disks were last found unchanged."}
        sites: {is: [text], description: Those that have all its data.}
        taken_at?: {type: string, format: date-time, description: "When it was taken, if that was earlier. The disks had its data from then on."}
        abandoned?: {const: true, description: "The disks have changed, but their guest has crashed. The point lacks the guest's last writes."}
        kept?: {const: true, description: It has the data from before a rollback.}
        disks: [point_disk]
        restores: {is: [text], description: The volumes that a rollback would change.}
        lacks?: {is: [text], description: The present disks that it would leave as they are.}
    rollback:
      record:
        set: text
        point: text
        kept_as: {is: text, description: The point that has the data from before.}
        remaining: {is: [text], description: The volumes that have yet to return. Empty once it has ended.}
        problem?: {is: text, description: "Of the last try; after the end, why it was given up."}
        failover?: {is: text, description: The failover that has begun it.}
        as_of?: {type: string, format: date-time, description: The moment to which the volumes return.}
    failover_points:
      description: Counts the sets of disks that belong together, by what the failover has done with them.
      record:
        returned?: {is: number, description: To a recovery point. Their later writes are kept.}
        oldest_at?: {type: string, format: date-time, description: Of those points.}
        complete?: {is: number, description: All their writes had arrived.}
        one_changed?: {is: number, description: No disk had changed since the point.}
        newest?: {is: number, description: The newest writes were chosen.}
        uncovered?: {is: number, description: "They had no point, or it lacked a disk."}
        unfinished?: {is: number, description: "They are still returning, or their end is not recorded."}
        abandoned?: {is: number, description: "They are in use without having returned: a disk lacked the point, or an operator has accepted one."}
        named_abandoned?: {is: [text], description: The first of those sets.}
        before?: {type: string, format: date-time, description: The `point` of the request.}
        not_earlier?: {is: number, description: "They had no point from before that time, and count above too."}
