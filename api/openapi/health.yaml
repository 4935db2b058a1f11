tag: health
paths:
  /livez:
    get:
      summary: Check that the process responds
      responses: {"200": &ok {description: OK., content: {text/plain: {schema: {const: "ok\n"}}}}}
  /readyz:
    get:
      summary: Check that the node has caught up and its drivers use the committed sites
      responses: {"200": *ok, "503": {$ref: "#/components/responses/v1_503"}}
  /healthcheck:
    get:
      summary: Check the node and one of its drivers, in the format of Cinder's healthcheck
      responses:
        "200": &health
          description: "`OK`, or the reason why the node is not ready."
          content:
            text/plain: {schema: {type: string, minLength: 1}}
            text/html: {schema: {type: string, pattern: "^<HTML>"}}
            application/json: {schema: {record: {detailed: {const: false}, reasons: {type: array, items: text, minItems: 1, maxItems: 1}}}}
        "503": *health
    head:
      summary: Check the same without a body
      responses: {"204": {description: The node is ready.}, "503": {description: The node is not ready.}}
  /metrics:
    get:
      summary: Show metrics for Prometheus
      responses:
        "200": {description: The metrics., content: {text/plain: {schema: {type: string}}}}
        "401": {$ref: "#/components/responses/v1_401"}
        "403": {$ref: "#/components/responses/v1_403"}
        "503": {$ref: "#/components/responses/v1_503"}
