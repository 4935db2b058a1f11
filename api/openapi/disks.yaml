tag: deployment
paths:
  /v1/clusters/{name}/disks:
    get:
      summary: Show for which instances the disks that Nova keeps itself are replicated
      description: It does not ask Nova. A newly selected instance appears within some seconds.
      query: [consistency]
      answers: {200: disk_replication}
    put:
      summary: Select the instances whose disks are replicated
      description: >-
        It replaces the selection, and so ends the replication for all other instances. An instance is selected if it meets any condition.
        The rate of flattening is in bytes per second. If it is absent or 0, it keeps its value.
      body: disks_select
      answers: {200: disk_replication}
  /v1/clusters/{name}/disks/plan:
    get:
      summary: Show what a selection of instances would change and cost
      description: >-
        It asks Nova and the storage, and leaves out the instances for which Nova keeps no disk.
        It refuses a newly selected project that has no instance, unless that looks like an ID of Keystone.
      query: [disks_all, disks_projects, disks_property, disks_rate, disks_cost, consistency]
      answers: {200: disk_plan}
      responses: {"409": {$ref: "#/components/responses/v1_409"}}
    post:
      summary: Show the same for a selection that does not fit into a URL
      description: It changes nothing.
      query: [disks_cost]
      body: disks_select
      answers: {200: disk_plan}
components:
  parameters:
    disks_all: {name: all, in: query, description: Select all instances., schema: {type: string, enum: ["true", "false"]}}
    disks_projects: {name: projects, in: query, description: Select the instances of these projects., schema: {type: array, items: {type: string}}}
    disks_property: {name: property, in: query, description: Select the instances with this KEY=VALUE in their metadata., schema: {type: string}}
    disks_rate: {name: rate, in: query, description: Bytes that are flattened in a second., schema: {type: integer}}
    disks_cost: {name: cost, in: query, description: Measure each disk that is not replicated yet., schema: {type: string, enum: ["true", "false"]}}
  schemas:
    disk_selection:
      record:
        all: boolean
        projects: [text]
        property: {is: text, description: "KEY=VALUE, or empty."}
        rate: {is: number, description: Bytes that are flattened in a second.}
    disk_replication:
      record:
        cluster: text
        selection: disk_selection
        instances: {is: [instance_disks], description: "The first 1000: those with a problem, and then by stage."}
        left_behind: {is: number, description: Only another site has their current disks.}
        failover_pending: {is: number, description: A forced failover could not promote one of their replicas.}
        not_reprotected: {is: number, description: "Their disks have failed over, and the former primary does not follow yet."}
        waiting: number
        flattening: number
        copying: number
        replicated: number
        problems: {is: number, description: Instances with a problem in any stage.}
        advancing: {is: number, description: "Instances that are not replicated yet, and have no problem."}
        shared_bytes: {is: number, description: What is left to flatten.}
    instance_disks:
      record:
        id: text
        name: text
        project: text
        host: {is: text, description: Empty if Nova no longer knows the instance.}
        stage: {type: string, enum: [left_behind, failover_pending, not_reprotected, waiting, flattening, copying, replicated]}
        problem: {is: text, description: Cause and remedy.}
        disks: [instance_disk]
    instance_disk:
      record:
        id: text
        name: {is: text, description: On the storage.}
        display_name: {is: text, description: "With the name of the instance in place of its ID, as other reports show it."}
        size: {is: number, description: "GiB, rounded up."}
        replicated: {is: boolean, description: "Its replication is enabled, but the replica may be incomplete."}
        shared_bytes: {is: number, description: What it still shares with its image.}
    disk_plan:
      record:
        cluster: text
        selection: disk_selection
        instances: {is: [planned_disks], description: "The first 1000: those with a problem, and then stop, start and keep."}
        start: {is: number, description: Selected instances that are not replicated yet.}
        keep: number
        stop: {is: number, description: Instances that are no longer selected.}
        problems: {is: number, description: Instances whose change needs an operator.}
        unmeasured: {is: number, description: "Replicated instances with a disk whose protection is unknown, as it is until the driver's next measurement."}
        cost?: disk_cost
        problem?: {is: text, description: Why the driver would replicate no further disk.}
        warnings?: [text]
    planned_disks:
      record:
        id: text
        name: text
        project: text
        host: text
        change: {type: string, enum: [start, keep, stop]}
        problem?: text
        cost?: disk_cost
    disk_cost:
      record:
        flatten_bytes: {is: number, description: Additional space at the active site.}
        target_bytes: {is: number, description: Space for the replicas.}
        flatten_time: {is: duration, description: How long flattening takes at the rate.}
