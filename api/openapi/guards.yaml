tag: deployment
paths:
  /v1/guards:
    get:
      summary: List the guards of compute hosts, and the hosts that the built-in fence would miss
      query: [consistency]
      answers: {200: guards}
  /v1/guards/{host}:
    put:
      summary: Register a guard
      description: A new guard only observes, and needs a token of its own. Changing the site or the token needs a released guard.
      body: guard_add
      answers: {204: }
    delete:
      summary: Remove a guard that has confirmed its release
      answers: {204: }
  /v1/guards/{host}/forget:
    post:
      summary: Remove the guard of a host that is gone
      description: A guard that still enforces loses its lease, and pauses its guests.
      answers: {204: }
  /v1/guards/{host}/enforce:
    post:
      summary: Order a guard to pause guests when its lease expires
      answers: {204: }
  /v1/guards/{host}/release:
    post:
      summary: Order a guard to only observe
      description: The guard may enforce until it has confirmed the order.
      answers: {204: }
  /v1/guards/{host}/start-compute:
    post:
      summary: Order the guard of a fenced host to start nova-compute
      description: The host stays fenced, and starts no guest with a replicated volume or disk.
      answers: {204: }
  /v1/compute-hosts:
    get:
      summary: List Nova's compute hosts, with their sites in a cluster
      query: [servers_cluster]
      answers: {200: compute_host_list}
      responses: {"409": {$ref: "#/components/responses/v1_409"}}
  /v1/guards/{host}/readmit:
    post:
      summary: Let a fenced host run guests again
      description: Without `queue_empty`, it is refused for a host that the list of guards has in `harmful_queues`.
      query: [queue_empty]
      answers: {204: }
