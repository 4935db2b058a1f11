##@ Measurements
#: Benchmarks to run, a regular expression
BENCH ?= .
#: Runs of each benchmark; benchstat wants 6 or more
COUNT ?= 1
#: Volumes in bench-files
FILES ?= 10000
#: Instances in the larger cloud of bench-instances
INSTANCES ?= 10000
#: Turns of bench-peers
ROUNDS ?= 5
#: Images of Ceph in bench-peers and bench-ceph-verify
IMAGES ?= 100
#: Lease settings that recovery compares with the default, such as LEASES='2s/1s/3500ms'
LEASES ?=
#: A command that moves servers, with which bench-follow compares
BASELINE ?=

.PHONY: bench
bench: build ## The state machine's benchmarks and those of three processes over HTTP
	go test -run='^$$' -bench='$(BENCH)' -benchmem -count=$(COUNT) -timeout=2h ./fsm ./api ./cmd/internal/openstack ./scripts/bench | tee bin/bench.txt

#step 190 bench; aside; all: bench-check
.PHONY: bench-check
bench-check: ## Run the state machine's benchmarks once, on a small state, and lint the comparison with etcd
	go test -run='^$$' -bench='/volumes=1000$$' -benchtime=1x ./fsm
	lint=$$($(subst tool ,tool -n ,$(LINT))); cd scripts/bench/peers; $$lint run

.PHONY: bench-idle
bench-idle: build ## Fail unless idle nodes take less processor time than those of 0.3.0, or of PREVIOUS, and about as much memory at most
	$(MAKE) previous-program PREVIOUS=$(or $(PREVIOUS),f03c42b8)
	go test -run='^$$' -bench='Idle' -benchtime=4x ./scripts/bench -previous=$(CURDIR)/bin/lockstep-previous

.PHONY: bench-guards
bench-guards: build ## Fail if 1,000 guards cost a voter a tenth of a core, or if a guard takes 30 MiB, or 5 s to stop 200 guests; needs root
	$(INSTALL) virsh=libvirt-clients /usr/sbin/libvirtd=libvirt-daemon virt-qemu-run=libvirt-daemon-driver-qemu qemu-system-x86_64=qemu-system-x86
	go build -o bin/guard-standin ./cmd/internal/guard/standin/main.go
	go test -tags=decide -run='^$$' -bench='ThousandGuards|StopGuests' -benchtime=1x -timeout=30m ./scripts/test/openstack/decide -bin=$(CURDIR)/bin/lockstep

.PHONY: bench-files
bench-files: build ## Fail if a planned failover of FILES files takes over 1.5 times as long as with 0.3.0, or with PREVIOUS
	$(MAKE) previous-program PREVIOUS=$(or $(PREVIOUS),f03c42b8)
	go test -run='^$$' -bench='PlannedFiles' -benchtime=3x -timeout=1h ./scripts/bench -files=$(FILES) -previous=$(CURDIR)/bin/lockstep-previous

.PHONY: bench-status
bench-status: build ## Fail if status or the web overview takes over 1.5 times as long as with 0.6.0, at 100,000 volumes
	$(MAKE) previous-program PREVIOUS=2084af5c
	go test -run='^$$' -bench='Status' -benchtime=201x -timeout=30m ./scripts/bench -previous=$(CURDIR)/bin/lockstep-previous

.PHONY: bench-rules
bench-rules: build ## Fail if 200 policy rules and notifications make creating or listing volumes over a fifth slower
	$(INSTALL) /usr/lib/rabbitmq/bin=rabbitmq-server
	go test -run='^$$' -bench='CloudRules' -benchtime=9x -timeout=30m ./scripts/bench

.PHONY: bench-migration
bench-migration: build ## Fail if a migration to Ceph takes 1.5 times as long as qemu-img, or 256 MiB; ARGS=-gib=10
	$(INSTALL) $(BACKUP_STORES)
	$(MAKE) driver-rbd
	go test -vet=off -tags=backups -run='^$$' -bench=Migration -benchtime=1x -timeout=1h ./scripts/test/cinder/backups -bin=$(CURDIR)/bin/lockstep $(ARGS)

.PHONY: bench-backups
bench-backups: build ## Fail if a backup or a restore is slower than with Cinder's driver, or takes 256 MiB; ARGS=-gib=10
	$(INSTALL) $(BACKUP_STORES)
	$(MAKE) driver-rbd
	go test -vet=off -tags=backups -run='^$$' -bench='BesideCinder|RefusedRequests' -benchtime=1x -timeout=1h ./scripts/test/cinder/backups -bin=$(CURDIR)/bin/lockstep $(ARGS)
	go test -vet=off -run='^$$' -bench=RefusedRequests -benchtime=1x ./cmd/internal/backups

.PHONY: bench-move
bench-move: build ## Time and memory for the import of a Cinder with 100,000 volumes
	$(INSTALL) $(CINDER_DATABASE)
	scripts/test/cinder/move/run -bin bin/lockstep -bench

.PHONY: bench-instances
bench-instances: ## Fail if recovering 1,000 or INSTANCES instances in a simulated cloud takes over 1.2 times the floor (1.3 and a timeout with faults from SEED), or half the time of 0.6.0
	source=$$(mktemp -d); trap 'rm -rf "$$source"' EXIT; \
		git archive '$(or $(PREVIOUS),2084af5c)' | tar -x -C "$$source"; mkdir "$$source/measure"; \
		cp scripts/bench/instances/{nova,site,measure}_test.go "$$source/measure"; \
		sed -i -e 's|"\(.*\)/api/instances"|instances "\1/api/servers"|' -e 's|/api/instances/|/api/servers/|' "$$source"/measure/*; \
		go mod edit -C "$$source" -go="$$(go list -m -f '{{.GoVersion}}')"; \
		go test -C "$$source" -vet=off -c -o $(CURDIR)/bin/instances-previous.test ./measure
	go test -vet=off -count=1 -v -timeout=1h -run=Floor ./scripts/bench/instances -instances=$(INSTANCES) -seed=$(or $(SEED),201) -previous=$(CURDIR)/bin/instances-previous.test

.PHONY: bench-follow
bench-follow: build ## Time until the last of 100 servers works after a failover, beside that of BASELINE
	$(INSTALL) $(CLOUD)
	scripts/test/openstack/cloud/run bench -baseline '$(BASELINE)'

# Shows its input, and lists the lines that match in bin/peers.md. Fails if none does.
results = awk -v wanted="$1" '{ print; fflush() } $$0 ~ wanted { sub(/\t.*ns\/op/, ":"); $$1 = $$1; print "- " $$0 >>"bin/peers.md"; found = 1 } \
	END { if (!found) { print "no result matches " wanted ": see the output above" >"/dev/stderr"; exit 1 } }'

.PHONY: bench-peers
bench-peers: build ## Compare Lockstep with etcd and bare Raft in ROUNDS turns, then with round trips, bare files, Cinder and librbd; bin/peers.md
	go build -C scripts/bench/peers -o $(CURDIR)/bin/etcd go.etcd.io/etcd/server/v3
	go build -C scripts/bench/peers -o $(CURDIR)/bin/peers .
	bin/peers -rounds $(ROUNDS)
	printf '\n## Far sites, and many files\n\n' >>bin/peers.md
	go test -run='^$$' -bench='FarSites|ManyFiles' -benchtime=1x -timeout=30m ./scripts/bench | $(call results,^Benchmark)
	$(INSTALL) $(CINDER_DATABASE)
	printf '\n## Beside Cinder\n\n' >>bin/peers.md
	scripts/test/cinder/move/run -bin bin/lockstep -run failover -volumes 1000 | $(call results,^failover of)
	printf '\n## With Ceph\n\n' >>bin/peers.md
	for bench in librbd floor ours; do \
		$(MAKE) ceph ARGS="-test.run=none -test.bench=Failover/$$bench -test.benchtime=1x -volumes=$(IMAGES)" | $(call results,^$$bench|preflight); done

.PHONY: bench-ceph-verify
bench-ceph-verify: ceph-programs ## Fail if a planned failover of IMAGES verified images takes over 1.5 times as long as with 0.6.0, in either mode, or if verification slows a writer by a tenth
	$(MAKE) previous-ceph-programs PREVIOUS=2084af5c
	$(TESTCEPH) -test.run='^$$' -test.bench=VerifiedSwitchover/journal -test.benchtime=1x -volumes=$(IMAGES)
	$(TESTCEPH) -test.run='^$$' -test.bench=VerifiedSwitchover/snapshot -test.benchtime=1x -volumes=$(IMAGES)
	$(TESTBUSY) -test.run='^$$' -test.bench=WriterDuringVerification -test.benchtime=1x $(BUSY)

.PHONY: bench-ceph-idle
bench-ceph-idle: ceph-programs ## Fail unless 1 and 3 idle members with 300 images send at most a tenth of the Ceph requests of 0.4.0
	$(MAKE) previous-ceph-programs PREVIOUS=6c7dd233
	$(TESTBUSY) -test.run='^$$' -test.bench=IdleRequests -test.benchtime=1x $(BUSY)

.PHONY: bench-ceph-scale
bench-ceph-scale: ceph-programs ## Fail if a forced failover costs over 1.5 times as much per image at 1,000 images as at 100
	$(TESTBUSY) -test.run='^$$' -test.bench=SiteLossScaling -test.benchtime=1x $(BUSY)

.PHONY: bench-ceph-disks
bench-ceph-disks: ceph-programs ## Fail if 1,000 of Nova's disks cost over 1.5 times the idle requests or the failover time of 1,000 volumes
	$(TESTBUSY) -test.run='^$$' -test.bench='^BenchmarkDisks$$' -test.benchtime=1x $(BUSY)

.PHONY: bench-ceph-rollback
bench-ceph-rollback: ceph-programs ## Fail if the rollback of a thin 1 TiB volume takes over twice as long as that of 1 GiB with the same changes
	$(TESTCEPH) -test.run='^$$' -test.bench=ThinRollback -test.benchtime=1x

.PHONY: ceph-bench
ceph-bench: ## Planned and forced failovers of 100 images: RBDDriver alone, our driver, and Ceph's own part
	set -e; for bench in Failover/alone Failover/ours Failover/librbd Failover/floor SnapshotMode; do \
		$(MAKE) ceph ARGS="-test.run=none -test.bench=$$bench -test.benchtime=1x -volumes=100"; done
	$(MAKE) ceph ARGS='-test.run=Disaster -volumes=100'
	$(MAKE) ceph ARGS='-test.run=none -test.bench=VolumeFromImage -test.benchtime=15x'

#step 540 recovery; all: recovery RUNS=1
.PHONY: recovery
recovery: build ## How long it takes to continue after kill -9, RUNS times each; fails if a failover takes over the grace plus 3 s; bin/recovery.json, and the nodes' logs in bin/_artifacts
	@mkdir -p bin
	go test -v -count=1 -parallel=7 -timeout=2h ./scripts/bench -run '^TestRecovery$$' -recovery $(RUNS) -recovery-leases '$(LEASES)' -recovery-json $(CURDIR)/bin/recovery.json \
		-artifacts -outputdir $(CURDIR)/bin
