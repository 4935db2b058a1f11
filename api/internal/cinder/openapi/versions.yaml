tag: versions
paths:
  /:
    get:
      summary: List the versions of Cinder's API
      description: If the request's header X-Lockstep-Deployment names this deployment, the answer repeats that header.
      answers: {300: versions}
  /v3:
    get:
      summary: Point to /v3/
      responses: {"302": {description: Found., headers: {Location: {$ref: "#/components/headers/location"}}}}
  /v3/:
    get:
      summary: Show the version of Cinder's API
      answers: {200: versions}
  /v3/extensions:
    get:
      summary: List extensions
      answers: {200: {record: {extensions: [extension]}}}
  /v3/extensions/{alias}:
    get:
      summary: Show an extension
      answers: {200: {record: {extension: extension}}}
components:
  schemas:
    versions: {record: {versions: [version]}}
    version:
      record:
        id: {const: v3.0}
        status: {const: CURRENT}
        version: {const: "3.71"}
        min_version: {const: "3.0"}
        updated: {type: string, format: date-time}
        links: {type: array, items: {record: {rel: text, type?: text, href: {type: string, format: uri}}}}
        media-types: {type: array, items: {record: {base: text, type: text}}}
    extension: {record: {name: text, alias: text, description: text, updated: {type: string, format: date-time}, links: {type: array, maxItems: 0}}}
