- name: users-text-becomes-sql
  guarantee: security
  rule: a quote in a user's text does not end a string of the exported SQL
  new: 'if strings.ContainsFunc(text, func(r rune) bool { return r < 32 || r > 126 || r == 92 }) {'
  tests: [./cmd/internal/cinder/move/back NeverSQL]

- name: export-empties-another-cloud
  guarantee: data
  rule: an export refuses the dump of another Cinder, whose records it would delete
  new: 'case cloud.ID == "-":'
  tests: [./cmd/internal/cinder/move/back WrongDump]

- name: export-deletes-what-cinder-made
  guarantee: data
  rule: an export keeps the records that Cinder has created since the import
  new: 'if len(known) > 0 {'
  tests: [./cmd/internal/cinder/move/back MadeSince]

- name: export-deletes-backups-that-stayed
  guarantee: data
  rule: an export deletes no backup that the import has left in Cinder
  new: 'return records'
  tests: [./cmd/internal/cinder/move/back BackupsThatNeverMoved]
