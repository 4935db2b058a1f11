- name: request-of-any-user
  guarantee: G7
  rule: the same idempotency key of two users means two requests
  new: 'scope := strings.Join([]string{"lockstep", x.Project, x.Request.Method, x.Request.URL.Path, key}, "\x00")'
  tests: [./api TestAKey]

- name: request-of-any-body
  guarantee: G7
  rule: the same idempotency key with another body is another request
  new: 'asked := sha256.Sum256([]byte(scope + "\x00" + x.Query.Encode() + string(body[:0])))'
  tests: [./api TestAKey]

- name: repeat-is-refused
  guarantee: G7
  rule: a repeated request gets the answer of the first one, even if a new one would be refused now
  new: 'if _, err = x.repeated(); err != nil || !x.Repeated {'
  tests: [./api TestARepeat, ./api/internal/cinder/attachment TestARepeat, ./api/internal/cinder/attachment TestARepeat]

- name: repeat-refused-by-a-node-that-is-behind
  guarantee: G7
  rule: a node catches up with the log before it refuses a request that may be a repeat
  new: 'if refused == nil || !keyed || !Final(refused) {'
  tests: [./api TestARepeat, ./api/internal/cinder/attachment TestARepeat, ./api/internal/cinder/attachment TestARepeat]

- name: first-of-two-tokens
  guarantee: security
  rule: a request with two tokens is refused
  new: 'if len(x.Request.Header.Values(name)) > 2 {'
  tests: [./api TestOfSeveralTokens]

- name: writes-not-paced
  guarantee: limits
  rule: a project that writes too often is refused
  new: 'return of.limiter.AllowN(now, 0)'
  tests: [./api TooOften]

- name: paces-without-bound
  guarantee: limits
  rule: the number of projects whose pace is remembered is bounded
  new: 'if len(p.by) < 100*maxPaced {'
  tests: [./api/internal/web Paces]

- name: bodies-without-bound
  guarantee: limits
  rule: the bytes of request bodies in progress are bounded
  new: 'if err := x.hold(x.bodies, 1); err != nil {'
  tests: [./api Bodies, ./api/internal/cinder Bodies, ./api Bodies, ./api/internal/cinder Bodies]

- name: streams-without-bound
  guarantee: limits
  rule: event streams and blocking reads of one caller are bounded
  new: 'if err := x.hold(x.mw.waiting, 0); err != nil {'
  tests: [./api EventStreams]

- name: requests-under-way-without-bound
  guarantee: limits
  rule: requests of users leave room for those who run the deployment
  new: 'err = x.hold(x.mw.running, 0)'
  tests: [./api RequestsUnderWay]

- name: nodes-are-paced
  guarantee: limits
  rule: questions between nodes do not count towards a project's write limit
  new: 'if rt.OfNodes && rt.Path == "" {'
  tests: [./api NodesAreNotPaced]

- name: metadata-in-the-audit-log
  guarantee: trust
  rule: the record of a user's request holds no field whose name the user chose
  new: 'if  strings.Contains(x.Route, "_specs") {'
  tests: [./api HoldsNoSecret]

- name: guesses-fill-the-disk
  guarantee: trust
  rule: refused callers are recorded only up to a limit
  new: 'if (refused || !x.known) && (!d.ofOne.Allow(x.ID, now)) {'
  tests: [./api RefusalsAreRecorded]

- name: removal-repeated
  guarantee: G7
  rule: a repeated request removes no node that has returned since
  new: 'if _, err := x.repeated(); err != nil {'
  tests: [./api ARepeatIsAnswered]

- name: demoted-node-keeps-changes
  guarantee: Cinder
  rule: users of a demoted node notice nothing, because it passes their changes on
  new: 'if !rt.Public {'
  tests: [./api TestDemotedNodePassesChangesOn]

- name: reason-not-recorded
  guarantee: trust
  rule: the record of a change holds the reason that the user gave
  new: 'reason := cmp.Or(asked["disabled_reason"])'
  tests: [./api EveryChangeRecords]

- name: demotion-refuses-a-change
  guarantee: Cinder
  rule: a change that was on its way while its node lost the vote is passed on to the leader
  new: 'if true {'
  tests: [./api DemotionDuring]

- name: repeat-calls-the-driver
  guarantee: G7
  rule: a repeated request ends no connection that was made since
  new: 'return seen && false'
  tests: [./api/internal/cinder/attachment TestARepeatLeavesLaterAttachmentsAlone]

- name: success-not-recorded
  guarantee: G7
  rule: the log remembers a request that had nothing to do
  new: 'if x.ids.key == "" || x.Known() != nil {'
  tests: [./api/internal/cinder/attachment TestARepeatLeavesLaterAttachmentsAlone]

- name: bodies-of-users-hold-up-operators
  guarantee: D
  rule: the bodies of others never keep an operator from asking for a failover
  new: 'case x.Operates() && false:'
  tests: [./api TestBodiesOfOthersDoNotHoldUpAnOperator]

- name: anyone-is-a-proxy
  guarantee: security
  rule: forwarded headers count only from configured proxies
  new: 'if false {'
  tests: [./api TestForwardedHeaders]

- name: client-chooses-its-address
  guarantee: security
  rule: a client behind a proxy cannot choose its address in the audit
  new: 'if !previous.IsValid() {'
  tests: [./api TestForwardedHeaders]

- name: unproven-service-counts
  guarantee: security
  rule: a second token of an ordinary user does not open the guard of attachments
  new: 'if false {'
  tests: [./api/internal/cinder/attachment IsGuarded]

- name: abandoned-request-proposed
  guarantee: G20
  rule: a node proposes no failover for a client that has left
  new: 'if c := x.Conn(); x.Context().Err() != nil && c != nil {'
  tests: [./api G20]

- name: closed-tab-halves-a-site
  guarantee: CLI
  rule: the page requests all failovers of a site, even if the browser leaves
  new: 'x.Request = original.WithContext(detached)'
  tests: [./api/internal/ui AClosedTab]
