tag: deployment
paths:
  /v1/protection:
    get:
      summary: Show which volumes and instances are not protected, and why
      description: >-
        The counts and causes cover all volumes and servers of `cluster` and `project_id`. The other parameters narrow only the lists.
        The volumes are a first page. `marker` continues the servers, and asks Nova again.
      query: [protection_cluster, protection_project, with_cause, protection_search, protection_all, protection_limit, protection_marker, protection_volume, protection_sort, nova_wait, consistency]
      answers: {200: protection}
  /v1/protection/volumes:
    get:
      summary: List volumes with their protection
      description: An owner gets the volumes of its own project, without the cluster's name and the driver's words.
      query: [protection_cluster, protection_project, with_cause, protection_search, protection_all, protection_limit, protection_marker, protection_volume, protection_sort, consistency]
      answers: {200: volume_protections}
  /v1/protection/volumes/{id}:
    get:
      summary: Show a volume with its attachments, replicas, recovery points, backups and drills
      description: >-
        A part for which the caller lacks a policy is empty, and named in `unread`. An owner gets no name of a cluster or
        a store, and no words of a driver. Operators may also give the ID of a disk that Nova keeps itself.
      query: [consistency]
      answers: {200: volume_report}
  /v1/protection/instances:
    get:
      summary: List instances with their protection
      description: >-
        It waits 3 s for Nova. `sort` is `risk`, which is the default, or `name`. `marker` is the number of rows before the page.
      query: [protection_cluster, protection_project, with_cause, protection_search, protection_all, protection_limit, protection_marker, protection_sort, consistency]
      answers: {200: instance_list}
  /v1/protection/instances/{id}:
    get:
      summary: Show an instance with its disks, their replicas, recovery points, backups and drills
      description: It waits 3 s for Nova. A part that could not be read is named in `unread`.
      query: [consistency]
      answers: {200: instance_report}
  /v1/clusters/{name}/lag:
    get:
      summary: Show the lag of the last day or of the last 30 days
      description: Each node keeps this history in its data directory, and completes it from the others after a restart.
      query: [lag_step, consistency]
      answers: {200: lag_history}
