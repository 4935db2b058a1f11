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
