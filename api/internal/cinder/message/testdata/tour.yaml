# Requests that show each described answer: see api/tour_test.go.
- {request: "POST /v3/volumes", body: '{"volume": {"size": 1}}', makes: broken, then: fail}
- {request: "GET /v3/messages", version: "3.3"}
- {request: "GET /v3/messages?limit=1", makes: message}
- {request: "GET /v3/messages/{message}"}
- {request: "DELETE /v3/messages/{message}"}
- {request: "DELETE /v3/volumes/{broken}", then: work}
