tag: deployment
paths:
  /v1/auto:
    get:
      summary: List the policies for automatic failovers, with their checks
      query: [consistency]
      answers: {200: {record: {policies: [auto_policy]}}}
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
components:
  schemas:
    auto_check:
      record:
        name: text
        passed: boolean
        unchecked?: {is: boolean, description: "The check cannot be made, and an operator has waived it."}
        message: text
    auto_policy:
      record:
        primary_site_name?: primary_site_name
        name: text
        clusters: [text]
        target: text
        mode: {enum: ["off", advise, "on"]}
        after: text
        servers: boolean
        enable: boolean
        site?: {is: text, description: The physical site that it fences. Missing if that is ambiguous.}
        tolerate: {is: text, description: "How many replicas of each cluster may be late or faulty, as in `3` or `5%`."}
        accepted_clusters?: [text]
        undrilled_clusters?: [text]
        changed_by: text
        paused_until?: {type: string, format: date-time}
        disarmed?: {is: boolean, description: "It starts no further failover until it is armed, whatever its state."}
        run?: {is: text, description: The last run that it has opened.}
        fence?: {enum: [failed, in_doubt], description: "Why that run waits for an operator. With `in_doubt`, the site does not count as silent any more."}
        waits_for?: {is: text, description: "The step that this run retries, and the fault."}
        timeout_in?: {is: duration, description: "In the state `waiting`: the rest of the detection timeout."}
        failover?: {is: failover_summary, description: "From its failover until it is armed again. Of several, the one with the greatest loss."}
        command: {is: text, description: Does its failover by hand.}
        state: {enum: ["off", unknown, ready, unready, paused, disarmed, waiting, refused, due, acting]}
        why?: text
        judged_at?: {type: string, format: date-time}
        checks?: [auto_check]
        history?: [{record: {state: text, why?: text, judged_at: {type: string, format: date-time}, checks: [auto_check]}}]
