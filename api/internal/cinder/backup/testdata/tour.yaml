# Requests that show each described answer: see api/tour_test.go.
- {request: "GET /v3/backups", then: upgrade}
- {request: "POST /v3/volumes", body: '{"volume": {"size": 1}}', makes: v, then: work}
- {request: "POST /v3/backups", body: '{"backup": {"volume_id": "{v}"}}', makes: b, then: work}
- {request: "GET /v3/backups/detail?limit=1&with_count=true"}
- {request: "GET /v3/backups/{b}"}
- {request: "PUT /v3/backups/{b}", body: '{"backup": {"name": "n"}}'}
- {request: "GET /v3/backups/{b}/export_record"}
- {request: "POST /v3/backups/{b}/restore", body: '{"restore": {"volume_id": "{v}"}}', then: work}
- {request: "POST /v3/backups/{b}/action", body: '{"os-reset_status": {"status": "error"}}'}
- {request: "DELETE /v3/backups/{b}"}
- request: POST /v3/backups/import_record
  body: '{"backup-record": {"backup_service": "cinder.backup.drivers.posix", "backup_url": "eyJpZCI6IjExMTExMTExLTExMTEtNDExMS04MTExLTExMTExMTExMTExMSIsInZvbHVtZV9pZCI6IjIyMjIyMjIyLTIyMjItNDIyMi04MjIyLTIyMjIyMjIyMjIyMiIsInNpemUiOjF9"}}'
