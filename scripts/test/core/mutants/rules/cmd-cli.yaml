- name: files-of-the-agent-for-all
  guarantee: trust
  rule: the files of an agent are readable only by its user, whatever the umask was
  new: '_ = unix.Umask(0o022)'
  tests: [./cmd/internal/cli FilesAreFor]

- name: waiting-ends-with-the-node
  guarantee: CLI
  rule: a command that waits for a volume or a snapshot continues when its node restarts
  new: 'case err != nil && ctx.Err() == nil && (true || client.Passing(err)):'
  tests: [./cmd/internal/cli TestWaiting]

- name: empty-argument-left-out
  guarantee: CLI
  rule: an argument that is given but empty differs from a missing one
  new: 'case i < len(args) && args[i] == " ":'
  tests: [./cmd/internal/cli TestWrongCommandLines]

- name: empty-flag-left-out
  guarantee: CLI
  rule: a flag that is given without a value differs from a missing one
  new: 'if value := f.Value.String(); (value == " " || value == "[]") && !texts[f.Name] && err == nil {'
  tests: [./cmd/internal/cli TestWrongCommandLines]

- name: silent-leader-taken-for-no-node
  guarantee: CLI
  rule: every command says so when its node is up but reaches no leader
  new: 'if _, ok := errors.AsType[*exitError](err); ok || ExitCode(err) != ExitNoLeader {'
  tests: [./cmd/internal/cli EveryCommand]

- name: refused-node-told-to-wait
  guarantee: CLI
  rule: a user of a node that the others refuse is told to ask another node
  new: 'e := &Leaderless{node: s.Node}'
  tests: [./cmd/internal/cli TestStatusOfANode]

- name: export-proved-by-its-name
  guarantee: trust
  rule: an exported failover is proved only by the hash that a node recorded at its end
  new: 'm.Genuine = true'
  tests: [./cmd/internal/cli AnExportIsChecked]

- name: first-of-two-flags-dropped
  guarantee: G14
  rule: a flag with two values is refused
  new: 'if s.flag.Changed && text == "" {'
  tests: [./cmd/internal/cli WrongCommandLines]

- name: save-overwrites
  guarantee: survive
  rule: state save replaces a file only on request
  new: 'if info, err := os.Stat(args[0]); err == nil && info.Size() < 0 && !replace {'
  tests: [./cmd/internal/cli WrongCommandLines]

- name: restore-without-its-key-in-silence
  guarantee: trust
  rule: a restore names a key that is missing
  new: 'if missing := keyFiles(s, atHand); missing == "none" {'
  tests: [./cmd/internal/cli TestRestoreNamesAMissingKey]

- name: ambiguous-id-taken
  guarantee: CLI
  rule: a shortened id must fit only one record
  new: 'case n > 2:'
  tests: [./cmd/internal/cli IDsMayBeShortened]

- name: mistyped-name-taken-for-an-id
  guarantee: CLI
  rule: a command that changes something takes no short word for the start of an id
  new: 'case len(typed) < ToRead:'
  tests: [./cmd/internal/cli IDsMayBeShortened]

- name: finish-beside-cinder
  guarantee: CLI
  rule: an import does not finish while Cinder's services are up
  new: 'if err := l.refuseImport(d.app); err != nil {'
  tests: [./cmd/internal/cli MovesInAndOut]

- name: export-of-two-states
  guarantee: CLI
  rule: an export whose pause was interrupted writes no SQL
  new: 'if now.Index < released.Index {'
  tests: [./cmd/internal/cli MovesInAndOut]

- name: export-overwrites
  guarantee: CLI
  rule: an export replaces no file but an earlier export
  new: 'if old, err := os.Lstat(path); err == nil && !old.Mode().IsRegular() {'
  tests: [./cmd/internal/cli MovesInAndOut]
