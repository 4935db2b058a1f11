version: "2"

run:
  timeout: 30m # a first run compiles every test
  build-tags: [attack, backups, badday, clients, compat, contract, decide, disaster, diskfaults, keep, keystone, monitoring, move, openapi, placement, policy, qemu, root, terminal, ui] # make lint-tags has the others
  allow-parallel-runners: true # several checkouts of one machine

linters:
  default: none
  enable:
    # Is it wrong?
    - bodyclose       # leaks connections when forwarding
    - contextcheck    # a context that was dropped on the way
    - copyloopvar
    - durationcheck
    - errcheck        # an unchecked error
    - errorlint       # == and type assertions on wrapped errors
    - exhaustive      # a phase that a switch forgot
    - fatcontext
    - govet
    - ineffassign
    - makezero
    - nilerr          # returns nil although err is set
    - nilnesserr
    - noctx           # HTTP and exec without a context
    - staticcheck
    - unused
    - wastedassign
    # Is it in the right place?
    - depguard        # the arrows between packages
    - forbidigo       # clocks, sleeps, contexts and prints where they do not belong
    - gochecknoglobals
    - gochecknoinits
    # Can it be read?
    - funlen
    - gocognit
    - godot
    - intrange
    - misspell
    - modernize
    - nestif
    - nolintlint
    - revive
    - unconvert
    - unparam
    - usestdlibvars
    # Tests
    - testpackage
    - usetesting

  settings:
    errcheck:
      check-type-assertions: true
      exclude-functions:
        # Closing what was only read from has nothing to lose. The Close of a
        # file is not in this list: it may be where a write fails.
        - (io.Closer).Close
    govet:
      enable-all: true
      disable: [fieldalignment, shadow]
    staticcheck:
      checks: [all]
    exhaustive:
      default-signifies-exhaustive: false
    # Limits on functions alone move the mess into files; revive's
    # file-length-limit below is the other half.
    funlen: {lines: 100, statements: 70, ignore-comments: true}
    gocognit: {min-complexity: 30}
    nestif: {min-complexity: 6}
    nolintlint:
      require-explanation: true
      require-specific: true
    testpackage:
      allow-packages: [main, sim]
    depguard:
      rules:
        fsm:
          list-mode: strict
          files: ["**/fsm/**", "!$test"]
          allow:
            - $gostd
            - github.com/fxamacker/cbor/v2
            - github.com/tidwall/btree
            - github.com/lockstep-storage/lockstep/fsm
          deny:
            - {pkg: context, desc: "nothing in fsm can wait"}
            - {pkg: crypto/rand, desc: "fsm is deterministic"}
            - {pkg: math/rand, desc: "fsm is deterministic"}
            - {pkg: net, desc: "fsm does no I/O"}
            - {pkg: os, desc: "fsm does no I/O"}
            - {pkg: sync, desc: "fsm has no goroutines"}
        driverhost:
          files: ["**/driverhost/**", "!$test"]
          deny:
            - {pkg: github.com/lockstep-storage/lockstep/api, desc: "take an interface"}
            - {pkg: github.com/lockstep-storage/lockstep/raftnode, desc: "take an interface"}
            - {pkg: github.com/hashicorp/memberlist, desc: "only raftnode knows gossip"}
            - {pkg: github.com/hashicorp/raft, desc: "only raftnode knows raft"}
            - {pkg: github.com/lockstep-storage/lockstep/driverhost/internal/testkit, desc: "it is for tests"}
        drivers: # and their SDK
          files: ["**/driverhost/**", "!**/driverhost/worker/**", "!$test"]
          deny:
            - {pkg: github.com/lockstep-storage/lockstep/driverhost/worker, desc: "the worker calls drivers, and no driver calls the worker"}
            - {pkg: github.com/lockstep-storage/lockstep/fsm, desc: "a driver knows storage, not the state machine"}
        ceph-program: # lockstep-driver-rbd, with the parts of the backup store in Ceph that it runs
          files: ["**/cmd/lockstep-driver-rbd/**", "**/backups/blocks/**", "**/backups/ceph/**", "**/backups/objects/*.go", "**/backups/record/**", "!$test"]
          deny:
            - {pkg: github.com/lockstep-storage/lockstep/fsm, desc: "a driver knows storage, not the state machine"}
            - {pkg: github.com/lockstep-storage/lockstep/driverhost/worker, desc: "it imports fsm"}
            - {pkg: github.com/lockstep-storage/lockstep/cmd/internal/backups/catalog, desc: "it imports fsm"}
            - {pkg: github.com/lockstep-storage/lockstep/cmd/internal/network, desc: "it imports fsm"}
        raftnode:
          files: ["**/raftnode/**", "!$test"]
          deny:
            - {pkg: github.com/lockstep-storage/lockstep/api, desc: "api is above raftnode"}
            - {pkg: github.com/lockstep-storage/lockstep/driverhost, desc: "raftnode knows no drivers"}
            - {pkg: net/http, desc: "only api speaks HTTP"}
            - {pkg: github.com/lockstep-storage/lockstep/raftnode/internal/testkit, desc: "it is for tests"}
        gossip:
          files: ["**/raftnode/**", "!**/raftnode/internal/gossip/**", "!$test"]
          deny:
            - {pkg: github.com/hashicorp/memberlist, desc: "only raftnode/internal/gossip knows gossip"}
        disk:
          files: ["**/raftnode/**", "!**/raftnode/internal/disk/**", "!$test"]
          deny:
            - {pkg: github.com/hashicorp/raft-, desc: "only raftnode/internal/disk knows the stores"}
            - {pkg: go.etcd.io/bbolt, desc: "only raftnode/internal/disk knows the stores"}
        membership:
          files: ["**/raftnode/internal/membership/**", "!$test"]
          deny:
            - {pkg: context, desc: "membership only calculates"}
            - {pkg: os, desc: "membership only calculates"}
            - {pkg: sync, desc: "membership only calculates"}
        api:
          files: ["**/api/**", "!$test"]
          deny:
            - {pkg: github.com/lockstep-storage/lockstep/raftnode$, desc: "take an interface"}
            - {pkg: github.com/lockstep-storage/lockstep/driverhost, desc: "take an interface"}
            - {pkg: github.com/hashicorp/memberlist, desc: "only raftnode knows gossip"}
            - {pkg: github.com/hashicorp/raft, desc: "only raftnode knows raft"}
        surfaces: # Go itself refuses the other arrows that point up
          files: ["**/api/internal/v1/**", "**/api/internal/ui/**", "!$test"]
          deny:
            - {pkg: github.com/lockstep-storage/lockstep/api/internal/v1, desc: "surfaces share only web"}
            - {pkg: github.com/lockstep-storage/lockstep/api/internal/cinder, desc: "surfaces share only web"}
            - {pkg: github.com/lockstep-storage/lockstep/api/internal/ui, desc: "surfaces share only web"}
        cinder:
          files: ["**/api/internal/cinder/**", "!$test"]
          deny:
            - {pkg: github.com/lockstep-storage/lockstep/api/internal/v1, desc: "surfaces share only web"}
            - {pkg: github.com/lockstep-storage/lockstep/api/internal/ui, desc: "surfaces share only web"}
        resources: # Go itself keeps kit from importing them
          list-mode: lax
          files: ["**/api/internal/cinder/*/**", "!$test"]
          allow:
            - github.com/lockstep-storage/lockstep/api/internal/cinder/kit
            - github.com/lockstep-storage/lockstep/api/internal/cinder/snapshot$
            - github.com/lockstep-storage/lockstep/api/internal/cinder/volume$
          deny:
            - {pkg: github.com/lockstep-storage/lockstep/api/internal/cinder, desc: "resources share only kit, volume and snapshot"}
        files:
          list-mode: strict
          files: ["**/api/text/**", "!$test"]
          allow:
            - $gostd
            - github.com/goccy/go-yaml
            - golang.org/x/text
            - github.com/lockstep-storage/lockstep/api/text/userfile
        runs: # the simulation runs them, too
          list-mode: lax
          files: ["**/api/instances/**", "**/cmd/internal/node/steps/**", "!$test"]
          allow:
            - github.com/lockstep-storage/lockstep/api/instances
            - github.com/lockstep-storage/lockstep/api/text/visible
          deny:
            - {pkg: github.com/lockstep-storage/lockstep/api, desc: "take an interface"}
            - {pkg: github.com/lockstep-storage/lockstep/driverhost, desc: "take an interface"}
            - {pkg: github.com/lockstep-storage/lockstep/raftnode, desc: "take an interface"}
            - {pkg: os, desc: "only cmd runs programs"}
        product:
          files: ["**/api/**", "**/cmd/**", "**/driverhost/**", "**/fsm/**", "**/raftnode/**"]
          deny:
            - {pkg: github.com/lockstep-storage/lockstep/scripts, desc: "the product does not need its instruments"}
        all:
          files: ["$all"]
          deny:
            - {pkg: github.com/pkg/errors, desc: "use errors and fmt"}
            - {pkg: github.com/stretchr/testify, desc: "use testing, with got and want"}
            - {pkg: io/ioutil, desc: "use io and os"}
            - {pkg: log$, desc: "use hclog"}
            - {pkg: log/slog, desc: "use hclog"}
    forbidigo:
      analyze-types: true
      forbid:
        - pattern: ^fmt\.Print.*$
          msg: only commands print
        - pattern: ^time\.(Now|Since|Until|After|AfterFunc|NewTicker|NewTimer|Tick)$
          pkg: ^time$
          msg: fsm reads no clock
        - pattern: ^time\.Sleep$
          pkg: ^time$
          msg: a sleep cannot be cancelled; select on a timer and the context
        - pattern: ^context\.(Background|TODO)$
          msg: a context comes from the caller; only a command makes one
        - pattern: ^fsm\.State\.(Apply|Clone|PlanAfter)$
          pkg: lockstep/fsm$
          msg: readers share a state, and even a clone writes to it
    revive:
      rules:
        - name: context-as-argument
        - name: error-naming
        - name: error-return
        - name: error-strings
        - name: exported
        - name: file-length-limit
          arguments: [{max: 500, skipComments: true, skipBlankLines: true}]
        - name: flag-parameter
        - name: import-shadowing
        - name: indent-error-flow
        - name: package-comments
        - name: receiver-naming
        - name: superfluous-else
        - name: unexported-return
        - name: unused-parameter
        - name: var-naming

  exclusions:
    generated: strict
    warn-unused: true
    rules:
      - path: _test\.go
        linters: [forbidigo, funlen, gochecknoglobals, gocognit]
      - path: _test\.go
        linters: [errcheck]
        source: defer .*\.Close\(\)$
      - path: ^(cmd|scripts)/
        linters: [forbidigo]
        text: only commands print|only a command makes one
      # A failed write to standard output cannot be reported.
      - path: ^(cmd|scripts)/
        linters: [errcheck]
        source: fmt\.Fprint
      - path: ^(api/internal/apitest|raftnode/internal/replica|scripts/test/core/sim)/
        linters: [forbidigo]
        text: readers share a state
      # An Exchange carries the context of its request, which the linter cannot follow.
      - path: ^api/(serve|routes|internal/ui/action_backups)\.go
        linters: [contextcheck]
      - path-except: ^fsm/
        linters: [forbidigo]
        text: fsm reads no clock

formatters:
  enable: [gci, gofumpt]
  settings:
    gci: {sections: [standard, default, prefix(github.com/lockstep-storage/lockstep)]}
    gofumpt: {extra: {group-params: true}}

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
