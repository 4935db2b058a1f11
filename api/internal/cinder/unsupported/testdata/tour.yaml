# Requests that show each described answer: see api/tour_test.go.
- {request: "GET /v3/cgsnapshots"}
- {request: "GET /v3/cgsnapshots/detail"}
- {request: "GET /v3/consistencygroups"}
- {request: "GET /v3/consistencygroups/detail"}
- {request: "POST /v3/workers/cleanup", body: '{"cluster_name": "mycluster@aa"}'}
