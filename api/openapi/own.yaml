tag: deployment
paths:
  /v1/own/instances/{id}:
    get:
      summary: Show an owner what a site loss would do to her instance
      answers: {200: own_instance}
  /v1/own/instances/{id}/copies:
    get:
      summary: List the copies of an instance for its owner
      description: Here and below, the ID may also be that of a volume, or of a deleted instance.
      query: [consistency]
      answers: {200: own_copies}
    post:
      summary: Create volumes from a recovery point, as its owner
      description: They need free quota together. Each volume is one task.
      body: own_copy
      answers: {202: own_tasks}
  /v1/own/instances/{id}/points:
    post:
      summary: Save all disks of an instance at one moment, under a name
      description: The task is done when the active site has the point. It fails unless the storage begins within 30 seconds.
      body: own_save
      answers: {202: own_tasks}
  /v1/own/instances/{id}/restore:
    post:
      summary: Return a stopped instance to a recovery point, as its owner
      description: The task is done when the instance is unlocked again.
      body: own_restore
      answers: {202: own_tasks}
  /v1/own/instances/{id}/discard:
    post:
      summary: Discard a saved point or kept writes, as their owner
      body: own_discard
      answers: {204: }
  /v1/own/instances/{id}/tasks/{task}:
    get:
      summary: Show how far a saved point, a restore or a new volume is
      query: [consistency]
      answers: {200: own_task}
  /v1/own/deleted-volumes:
    get:
      summary: List the newest 1000 deleted volumes of the caller's project
      query: [consistency]
      answers: {200: own_copies}
  /v1/own/deleted-volumes/{id}/restore:
    post:
      summary: Undelete a volume, as its owner
      description: It needs free quota, for its whole group if it has one.
      answers: {204: }
components:
  parameters:
    path_task: {in: path, name: task, required: true, schema: {type: string}}
