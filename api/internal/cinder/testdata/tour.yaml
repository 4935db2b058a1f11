# Requests that show each described answer: see api/tour_test.go.
- {request: "GET /"}
- {request: "GET /v3"}
- {request: "GET /v3/"}
- {request: "GET /v3/extensions"}
- {request: "GET /v3/extensions/os-services"}
