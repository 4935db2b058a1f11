- name: length-believed
  guarantee: trust
  rule: a value reaches the decoder only when all its bytes have arrived
  new: '} else if _, err := r.take(min(f.length, 8) + f.fixed); err != nil {'
  tests: [./raftnode/internal/msgpack]
