- name: following-ends-with-the-node
  guarantee: CLI
  rule: the command line follows a failover through a restart of all known nodes
  new: 'case err != nil && (true || !c.answered.Load() || pause(ctx, networkPause) != nil):'
  tests: [./api/client Following]

- name: lost-answer-is-the-end
  guarantee: CLI
  rule: the client repeats a request whose answer was lost
  new: 'case sent && last != nil:'
  tests: [./api/client AnswerWasLost]
