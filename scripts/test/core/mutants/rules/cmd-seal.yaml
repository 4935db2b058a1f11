- name: key-of-a-minority
  guarantee: trust
  rule: a key is used only once a majority of the voters has it
  new: 'if r.exchange(ctx, everybody); false {'
  tests: [./cmd/internal/node/seal TestMinority]
