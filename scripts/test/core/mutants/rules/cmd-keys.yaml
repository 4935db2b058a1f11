- name: key-of-a-forgotten-volume-deleted
  guarantee: data
  rule: no key is deleted because a restore has forgotten its record
  new: 'case time.Since(r.at) > keepReleased:'
  tests: [./cmd/internal/node/keys .]

- name: used-key-deleted
  guarantee: data
  rule: only a key that no record names is deleted
  new: 'for _, id := range slices.Collect(maps.Keys(owners)) {'
  tests: [./cmd/internal/node/keys .]
