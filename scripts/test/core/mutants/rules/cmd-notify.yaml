- name: struck-without-a-confirm
  guarantee: G13
  rule: a notification leaves the outbox only after a broker's confirm
  new: '_ = err'
  tests: [./cmd/internal/node/notify OutageOfTheBroker]

- name: outbox-dropped-without-consent
  guarantee: data
  rule: a leader without brokers keeps the outbox
  new: 'case false:'
  tests: [./cmd/internal/node/notify OnlyConsentDrops]
