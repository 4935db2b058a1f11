tag: deployment
paths:
  /v1/auto:
    get:
      summary: List the policies for automatic failovers, with their checks
      query: [consistency]
      answers: {200: auto_policy_list}
  /v1/auto/{name}:
    put:
      summary: Create a policy, or replace its terms
      description: The mode `on` is refused, with all causes, if the policy could not act. It needs `accept_downtime` if the fence would stop clusters or instances that the policy does not recover. It needs `accept_no_drill` if a driver cannot run drills. An omitted `site`, `tolerate` or `accept_no_drill` keeps its value.
      body: auto_set
      answers: {204: }
    delete:
      summary: Remove a policy
      answers: {204: }
  /v1/auto/{name}/pause:
    post:
      summary: Keep a policy from acting for a while
      description: Refused if the policy is disarmed, and has nothing left to do.
      body: auto_pause
      answers: {204: }
  /v1/auto/{name}/arm:
    post:
      summary: End a pause, and let a policy act again
      answers: {204: }
