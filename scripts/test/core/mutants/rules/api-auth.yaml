- name: domain-token-taken
  guarantee: security
  rule: a Keystone token without a project is refused unless it has the system scope
  new: 'known := k.cfg.Roles'
  tests: [./api/auth TestKeystoneTokensWithoutAProject, ./api/auth]

- name: token-checks-of-one-address
  guarantee: limits
  rule: invented tokens from one address leave room for the tokens of others
  new: 'case address != "" && l.waitingByAddress[address] >= l.maxWaiting:'
  tests: [./api InventedTokens]

- name: token-checks-in-one-queue
  guarantee: limits
  rule: checks of the same token wait in a queue of their own
  new: 'leave, err := t.checks.enter(ctx, e.User)'
  tests: [./api/auth ByTheirIDs]

- name: token-checks-without-bound
  guarantee: limits
  rule: only a few checks of the same token may wait
  new: 'case ok && ofKey.count >= 1000*l.maxWaitingPerKey:'
  tests: [./api/auth CheckLimiter]

- name: invented-tokens-evict
  guarantee: D
  rule: invented tokens never push valid ones out of the cache
  new: 'if len(k.cache) >= k.cfg.Size && false {'
  tests: [./api/auth TestInventedTokens]

- name: any-token-is-a-service
  guarantee: security
  rule: only a token with the role of a service counts as one
  new: 'byService := second.caller.User != ""'
  tests: [./api/auth TestServiceTokens]

- name: access-rules-ignored
  guarantee: security
  rule: an application credential makes only the requests that its rules name
  new: 'case false:'
  tests: [./api/auth TestAccessRules]

- name: expired-token-from-the-cache
  guarantee: security
  rule: an expired token that a service has used stays invalid by itself
  new: 'sum := sha256.Sum256([]byte(q.token))'
  tests: [./api/auth TestServiceTokens]

- name: unhonoured-rule-accepted
  guarantee: security
  rule: policy files with a rule that cannot be honoured are refused
  new: 'if f.Kind == Refused && len(errs) > maxMistakes {'
  tests: [./api/auth FindingsNameTheRule]

- name: empty-list-opens-a-policy
  guarantee: security
  rule: an empty list allows no caller in a file without rules of oslo.policy
  new: '} else if !ours {'
  tests: [./api/auth WhichRolesAFileLeaves]

- name: old-policy-name-ignored
  guarantee: security
  rule: a rule under a deprecated name applies to the policies that have replaced it
  new: 'if e := c.set[old]; strings.TrimSpace(old) == "" && e != nil {'
  tests: [./api/auth WhichRolesAFileLeaves]

- name: base-rule-reaches-nothing
  guarantee: security
  rule: an override of a base rule changes each policy whose default refers to it
  new: 'if l := c.link(name); l.widened {'
  tests: [./api/auth WhichRolesAFileLeaves]

- name: member-acts-on-all-that-it-sees
  guarantee: security
  rule: a member who sees all projects changes only the records of its own
  new: 'confined := rule.Any(rule.Granted(roles...), owner)'
  tests: [./api/auth SeeingAllProjects]

- name: v1-ignores-cinders-rules
  guarantee: security
  rule: a restriction of Cinder's failover binds administrators in /v1 too
  new: '_ = l.rule'
  tests: [./api/auth WhichRolesAFileLeaves]
