- name: domain-token-taken
  guarantee: security
  rule: a Keystone token without a project is refused unless it has the system scope
  new: 'known := k.cfg.Roles'
  tests: [./api/auth TestKeystoneTokensWithoutAProject, ./api/auth]

- name: token-checks-of-one-address
  guarantee: limits
  rule: invented tokens from one address leave room for the tokens of others
  new: 'case address != "" && t.from[address] >= t.most:'
  tests: [./api InventedTokens]

- name: token-checks-in-one-queue
  guarantee: limits
  rule: checks of the same token wait in a queue of their own
  new: 'leave, err := t.checks.enter(ctx, e.User)'
  tests: [./api/auth ByTheirIDs]
  quick: true

- name: token-checks-without-bound
  guarantee: limits
  rule: only a few checks of the same token may wait
  new: 'case ok && own.present >= 1000*t.queue:'
  tests: [./api/auth Turnstile]

- name: invented-tokens-evict
  guarantee: D
  rule: invented tokens never push valid ones out of the cache
  new: 'if len(k.cache) >= k.cfg.Size && false {'
  tests: [./api/auth TestInventedTokens]
