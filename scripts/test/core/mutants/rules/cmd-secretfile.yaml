- name: loose-secret-file
  guarantee: security
  rule: a file of tokens, policies or keys that other users may read or change is refused
  new: 'if info.Mode().Perm()&loose&0o007 != 0 {'
  tests: [./cmd/internal/files/secretfile TestALooseFileIsRefused, ./cmd/internal/files/secretfile]

- name: loose-directory-of-a-secret
  guarantee: security
  rule: a file that another user could replace is refused
  new: 'if info.Mode().Perm()&0o002 != 0 && info.Mode()&fs.ModeSticky == 0 {'
  tests: [./cmd/internal/files/secretfile TestAFileInALooseDirectoryIsRefused, ./cmd/internal/files/secretfile]
