- name: rbd-left-behind-is-a-stray
  guarantee: G17
  rule: an image that a failover has left behind does not count as switched by hand
  new: 'if other.due {'
  tests: [./driverhost/rbd MakesAStray]

- name: rbd-open-twice-unseen
  guarantee: G17
  rule: an image that was promoted by hand beside its volume is reported
  new: 'return !home.primary'
  tests: [./driverhost/rbd MakesAStray]

- name: rbd-write-hides-damage
  guarantee: G17
  rule: a write excuses only its own sectors of a suspect replica
  new: 'if bytes.Equal(before, after) && !bytes.Equal(before[at:end], replica[at:end]) {'
  tests: [./driverhost/rbd HidesNoDamage]
