tag: deployment
paths:
  /v1/clusters/{name}/verification:
    get:
      summary: Show which replicas are verified, and which differ
      query: [verified_volume, consistency]
      answers: {200: verification}
    put:
      summary: Change the period or the rate of replica verification, or turn it off
      description: An absent field keeps its value. The rate is in bytes per second.
      body: verification_set
      answers: {200: verification}
    post:
      summary: Verify replicas now
      description: >-
        Without `volumes`, the request covers all volumes of the cluster. It is done when `requested` is 0. With `trust_volumes`, replicas are
        repaired although a forced failover has promoted the named volumes from faulty replicas.
      body: verification_start
      answers: {204: }
