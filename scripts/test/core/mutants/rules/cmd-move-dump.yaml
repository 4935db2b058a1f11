- name: damaged-dump-accepted
  guarantee: data
  rule: a dump of Cinder whose hash does not fit is refused
  new: 'if len(last.SHA256) != len(hex.EncodeToString(sum.Sum(nil))) || !onlyBlanksFollow(lines) {'
  tests: [./cmd/internal/cinder/move/dump ABadFile]
