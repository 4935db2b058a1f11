- name: event-passed-undelivered
  guarantee: events
  rule: the position of a webhook moves only after its receiver has accepted the event
  new: |
    at = e.Number
    break
  tests: [./cmd/internal/node/webhook TestExpiredEventsAreSaid, ./cmd/internal/node/webhook]

- name: event-follows-a-redirect
  guarantee: trust
  rule: an event and its signature go only to the configured receiver
  new: 'CheckRedirect: func(*http.Request, []*http.Request) error { return nil },'
  tests: [./cmd/internal/node/webhook Receivers]

- name: events-lost-in-silence
  guarantee: events
  rule: a webhook says how many events the state dropped before its receiver got them
  new: 'b.dropped = 0'
  tests: [./cmd/internal/node/webhook Expired]
