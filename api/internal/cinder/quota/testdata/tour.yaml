# Requests that show each described answer: see api/tour_test.go.
- {request: "GET /v3/limits"}
- {request: "PUT /v3/os-quota-sets/{project}", body: '{"quota_set": {"volumes": 50}}'}
- {request: "GET /v3/os-quota-sets/{project}?usage=true"}
- {request: "GET /v3/os-quota-sets/{project}/defaults"}
- {request: "DELETE /v3/os-quota-sets/{project}"}
- {request: "PUT /v3/os-quota-class-sets/default", body: '{"quota_class_set": {"volumes": 60}}'}
- {request: "GET /v3/os-quota-class-sets/default"}
