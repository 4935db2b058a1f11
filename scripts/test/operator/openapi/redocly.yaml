# All recommended rules count, as errors, except those that the description breaks on purpose.
extends: [recommended-strict]
rules:
  # Cinder's API, which OpenStack's clients speak. The project in its paths is optional, so
  # /v3/volumes/{id} and /v3/{project_id}/volumes have the same form. The router tells them apart.
  no-ambiguous-paths: off
  no-path-trailing-slash: off # Cinder's clients ask for /v3/
  operation-2xx-response: off # Cinder answers GET / with 300
  # Health checks do not refuse requests, and one node asks another in their own protocol.
  operation-4xx-response: off
  # The rule does not find fields that are defined beside anyOf, or by a driver.
  no-required-schema-properties-undefined: off
  # The schemas of events are in x-lockstep-events, since OpenAPI 3.1 cannot describe a stream.
  no-unused-components: off
