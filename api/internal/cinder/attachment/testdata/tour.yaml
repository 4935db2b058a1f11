# Requests that show each described answer: see api/tour_test.go.
- {request: "POST /v3/volumes", body: '{"volume": {"size": 1}}', makes: v, then: work}
- {request: "POST /v3/attachments", body: '{"attachment": {"volume_uuid": "{v}"}}', makes: a}
- {request: "GET /v3/attachments"}
- {request: "PUT /v3/attachments/{a}", body: '{"attachment": {"connector": {"host": "h"}}}'}
- {request: "GET /v3/attachments/detail"}
- {request: "GET /v3/attachments/{a}"}
- {request: "POST /v3/attachments/{a}/action", body: '{"os-complete": {}}'}
- {request: "GET /v3/volumes/{v}"}
- {request: "DELETE /v3/attachments/{a}"}
