tag: drills
paths:
  /v1/drills:
    get:
      summary: List drills, newest first
      description: All but the last 16 of a cluster are abridged. The state keeps drills of the last 750 days on which a site had any.
      query: [limit, move_marker, cluster_filter, drills_since, drills_before, drills_reports, consistency]
      answers: {200: drill_page}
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
