// Package openapi generates the OpenAPI 3.1 document of the HTTP API from existing
// sources. Handlers validate request bodies with the same JSON Schemas. Those of /v1, and
// schemas.gen.yaml, are generated from package client. The router supplies policies and
// microversions. YAML files here and beside the handlers add the rest; DESIGN.md of package
// api explains their format.
package openapi
