# Requests that show each described answer: see api/tour_test.go.
- {request: "POST /v3/types", body: '{"volume_type": {"name": "luks"}}', makes: t, then: upgrade}
- {request: "POST /v3/types/{t}/encryption", body: '{"encryption": {"provider": "luks", "control_location": "front-end"}}'}
- {request: "PUT /v3/types/{t}/encryption/provider", body: '{"encryption": {"cipher": "aes-xts-plain64", "key_size": 256}}'}
- {request: "GET /v3/types/{t}/encryption"}
- {request: "GET /v3/types/{t}/encryption/cipher"}
- {request: "DELETE /v3/types/{t}/encryption/provider"}
- {request: "POST /v3/volumes", body: '{"volume": {"size": 1}}', makes: v}
- {request: "GET /v3/volumes/{v}/encryption"}
- {request: "GET /v3/volumes/{v}/encryption/encryption_key_id"}
