SHELL         := /bin/bash
.SHELLFLAGS   := -euo pipefail -c
.DEFAULT_GOAL := help
MAKEFLAGS     += --no-print-directory

# All targets build with the same flags, so that they share Go's cache. Each other
# combination compiles every library again, which takes two minutes on two cores.
export CGO_ENABLED := 0
export GOFLAGS     := $(shell go env GOFLAGS) -trimpath -buildvcs=false

# The version is stamped here and not by Go's own look at the repository, which
# fails the build where git distrusts the owner of a mounted checkout.
VERSION := $(shell scripts/packages/version)
STAMP   := -ldflags '-s -w -X main.version=$(VERSION)'
GOBUILD := go build $(STAMP)
BIN     := bin
LINT    := go tool -modfile=scripts/dev/tools/go.mod golangci-lint

# The Debian packages of each step of .ci/run, as scripts/testenv/debian-install takes them.
INSTALL          := scripts/testenv/debian-install
PYTHON_LIBRARIES := /usr/lib/python3/dist-packages
PYTHON_DRIVER    := $(PYTHON_LIBRARIES)/grpc=python3-grpcio $(PYTHON_LIBRARIES)/google/protobuf=python3-protobuf openssl=openssl
NEEDS_tags       := /usr/include/rbd/librbd.h=librbd-dev /usr/include/rados/librados.h=librados-dev
NEEDS_scripts    := /usr/bin/flake8=flake8 /usr/bin/mypy=mypy shellcheck=shellcheck npm=npm
NEEDS_compat     := $(PYTHON_DRIVER)
NEEDS_disaster   := $(PYTHON_DRIVER)
NEEDS_keep       := $(PYTHON_DRIVER)
NEEDS_drivers    := $(PYTHON_DRIVER)
NEEDS_cinder     := $(PYTHON_DRIVER) $(PYTHON_LIBRARIES)/cinder=python3-cinder qemu-img=qemu-utils
NEEDS_python     := $(NEEDS_cinder)
NEEDS_twin       := $(NEEDS_cinder)
NEEDS_policy     := $(PYTHON_LIBRARIES)/cinder=python3-cinder
NEEDS_placement  := $(PYTHON_LIBRARIES)/cinder=python3-cinder
NEEDS_clients    := cinder=python3-cinderclient openstack=python3-openstackclient /usr/sbin/nginx=nginx-light
NEEDS_keystone   := $(NEEDS_clients) keystone-manage=python3-keystone curl=curl openssl=openssl /usr/sbin/haproxy=haproxy \
                    ansible=ansible-core jq=jq $(foreach name,cinder nova,$(PYTHON_LIBRARIES)/$(name)=python3-$(name))
NEEDS_notifications := $(NEEDS_cinder) /usr/lib/rabbitmq/bin=rabbitmq-server $(PYTHON_LIBRARIES)/ceilometer=python3-ceilometer openssl=openssl
NEEDS_openapi    := npm=npm
NEEDS_ui         := chromium=chromium npm=npm
NEEDS_terminal   := tmux=tmux
NEEDS_monitoring := $(PYTHON_DRIVER) promtool=prometheus
NEEDS_install    := $(NEEDS_tags) rpm=rpm jq=jq curl=curl
NEEDS_root       := mkfs.ext4=e2fsprogs mkfs.xfs=xfsprogs
NEEDS_cache      := strace=strace
NEEDS_diskfaults := strace=strace mkfs.xfs=xfsprogs
NEEDS_ceph       := $(NEEDS_tags) $(NEEDS_cinder) ceph-mon=ceph-mon ceph-mgr=ceph-mgr ceph-osd=ceph-osd rbd-mirror=rbd-mirror rbd=ceph-common iptables=iptables
NEEDS_deployment := $(NEEDS_ceph)
NEEDS_backups    := $(NEEDS_tags) $(foreach name,swift boto3,$(PYTHON_LIBRARIES)/$(name)=python3-$(name)) \
	ceph-mon=ceph-mon ceph-mgr=ceph-mgr ceph-osd=ceph-osd rbd=ceph-common radosgw=radosgw curl=curl $(NEEDS_cinder) /usr/share/doc/qemu-block-extra=qemu-block-extra
CONTAINERS       := $(NEEDS_ceph) buildah=buildah mmdebstrap=mmdebstrap jq=jq socat=socat $(PYTHON_LIBRARIES)/pip=python3-pip
NEEDS_images     := qemu-img=qemu-utils
CLOUD            := $(NEEDS_images) $(foreach name,keystone glance placement nova pymysql,$(PYTHON_LIBRARIES)/$(name)=python3-$(name)) \
	curl=curl /usr/sbin/nginx=nginx-light /usr/sbin/mariadbd=mariadb-server-core /usr/lib/rabbitmq/bin=rabbitmq-server
BARBICAN         := $(PYTHON_LIBRARIES)/barbican=python3-barbican openstack=python3-openstackclient /usr/share/doc/qemu-block-extra=qemu-block-extra openssl=openssl
NEEDS_backups    += $(BARBICAN) keystone-manage=python3-keystone
NEEDS_tempest    := $(CLOUD) $(BARBICAN) $(PYTHON_LIBRARIES)/tempest=tempest $(PYTHON_LIBRARIES)/cinder_tempest_plugin=cinder-tempest-plugin
NEEDS_horizon    := $(CLOUD) $(PYTHON_LIBRARIES)/horizon=python3-django-horizon
NEEDS_nova       := $(CLOUD) $(BARBICAN) $(NEEDS_ceph) $(PYTHON_LIBRARIES)/libvirt.py=python3-libvirt virt-qemu-run=libvirt-daemon-driver-qemu qemu-system-x86_64=qemu-system-x86
NEEDS_decide     := $(CLOUD) /usr/sbin/fence_ipmilan=fence-agents ipmitool=ipmitool jq=jq /usr/lib/python3/dist-packages/pyghmi=python3-pyghmi \
	/usr/sbin/libvirtd=libvirt-daemon virt-qemu-run=libvirt-daemon-driver-qemu virsh=libvirt-clients qemu-system-x86_64=qemu-system-x86 \
	/usr/share/doc/busybox-static=busybox-static cpio=cpio /usr/share/doc/linux-image-amd64=linux-image-amd64 \
	systemd-nspawn=systemd-container /lib/systemd/systemd=systemd
NEEDS_follow     := $(CLOUD)
NEEDS_stack      := $(NEEDS_tags) mmdebstrap=mmdebstrap ip=iproute2
NEEDS_move       := $(NEEDS_cinder) /usr/sbin/mariadbd=mariadb-server-core mariadb=mariadb-client-core $(PYTHON_LIBRARIES)/pymysql=python3-pymysql \
	sqlite3=sqlite3 pgrep=procps
NEEDS_systemd    := $(NEEDS_cinder) sudo=sudo systemd-nspawn=systemd-container dbus-daemon=dbus /usr/share/doc/systemd-sysv=systemd-sysv
NEEDS_ansible    := ansible-lint=ansible-lint
NEEDS_deploy     := $(NEEDS_systemd) $(CONTAINERS) ansible-playbook=ansible-core $(PYTHON_LIBRARIES)/apt=python3-apt ip=iproute2 jq=jq openssl=openssl pgrep=procps

#: Packages to test, lint, fuzz and measure
PKG ?= ./...
#: Longest time for the tests of one package
TIMEOUT ?= 20m
#: Seed of the order of the tests, or "on" for a new one; with it, make test uses no cached results
SHUFFLE ?=
# Four packages run at once, so that tests which compute fill the pauses of those which wait.
TESTFLAGS = -vet=off -p=4 -timeout=$(TIMEOUT) $(if $(SHUFFLE),-count=1 -shuffle=$(SHUFFLE))
TESTRUN  := go run ./scripts/dev/testrun
#: Time for each fuzz target
FUZZ ?= 10s
#: Seed for fuzz, chaos, bad-day and ceph-busy; without one, each run of the first two is new
SEED ?=
#: Benchmarks to run, a regular expression
BENCH ?= .
#: Runs of each benchmark; benchstat wants 6 or more
COUNT ?= 1
#: How long chaos injects random faults
DURATION ?= 10m
#: Flags for contract, such as CONTRACT='-run Contract/volumes/0..'
CONTRACT ?=
#: Flags for policy, such as POLICY='-worlds=1000 -first=41'
POLICY ?=
#: Flags for clients and keystone, such as CLIENTS='-short -v'
CLIENTS ?=
#: KEYSTONE=-short leaves out the clients and the guides
KEYSTONE ?=
#: Flags for tempest, such as TEMPEST='-short -run test_qos'
TEMPEST ?=
#: Flags for nova, such as NOVA='-run ceph:.*image -hold'
NOVA ?=
#: MOVE=-short leaves out newer Cinders, the cloud and Ceph; -hold keeps the cloud
MOVE ?=
#: TWIN=-short is a quick form, without the newest Cinder; -run and -action choose parts; -seed and -walks search further
TWIN ?=
#: FOLLOW=-short is a quick form; -run chooses parts; -hold keeps the cloud
FOLLOW ?=
#: Values of Nova's images_type with which stack runs
IMAGES_TYPES ?= rbd qcow2
#: The stories of stack-stories
STORIES ?= repairs tenants controllers
#: The Debian in whose root stack and the stack-* targets run: trixie or sid
DEBIAN ?= trixie
#: Flags for those targets, such as STACK=-hold or STACK='-until lose_site'
STACK ?=
#: A command that moves servers, with which bench-follow compares
BASELINE ?=
#: Flags for ceph, such as CEPH='-test.run=Disaster -volumes=100'
CEPH ?=
#: Flags for ceph-busy and bench-ceph-*, such as BUSY='-busy.images=6 -busy.clients=3'
BUSY ?=
#: Mirroring modes that ceph-busy runs
MODES ?= journal snapshot
#: Newer Debians in whose roots cinder, ceph and ceph-busy-small run again, such as SUITES='trixie forky'
SUITES ?=
#: Flags for ceph in trixie, which has Ceph 18
CEPH_trixie ?= $(CEPH)
#: Flags for ceph in forky, which has Ceph 20
CEPH_forky ?= $(CEPH)
#: Flags for backups, such as BACKUPS='-v -run Ceph/S3'
BACKUPS ?=
#: Flags for attack, such as ATTACK='-short -run Attacks/raft'
ATTACK ?=
#: Flags for diskfaults, such as DISKFAULTS='-run Faults/xfs/clone.fsync'
DISKFAULTS ?=
#: Flags for compat, such as COMPAT='-v -run Commands'
COMPAT ?=
#: Flags for disaster, such as DISASTER=-short
DISASTER ?=
#: Flags for keep, such as KEEP='-run Simulated -histories=20000'
KEEP ?= -histories=12
#: Parts of ansible-test, such as DEPLOY='take_over upgrade'
DEPLOY ?=
#: Folder that readme writes to
INTO ?= .
#: Flags for ui, such as UI=-short
UI ?=
#: Flags for terminal, such as TERMINAL='-short -v'
TERMINAL ?=
#: Flags for monitoring, such as MONITORING=-v
MONITORING ?=
#: Which mutants to judge, and how; see scripts/test/core/mutants
MUTANTS ?=
#: What model runs; see scripts/test/core/model
MODEL ?= -suite full
#: Further flags for chaos, such as CHAOS=-far
CHAOS ?=
#: Scenarios that chaos runs first
SCENARIO ?= all
#: Random fault histories for sim
SEEDS ?= 2000
#: Time for sim instead, as in 3m
FOR ?=
#: Seed of the first of them; date +%s explores
FIRST ?= 1
#: Faults and requests in each of them
EVENTS ?= 60

#: Previous lockstep from which disaster upgrades; empty: this source, with one log format less
EARLIER ?=

#: Commit that disaster upgrades to this source and back; empty: the newest release
PREVIOUS ?=
RELEASE := $(shell awk '!/^\#/ && NF { last = $$1 } END { print last }' scripts/test/core/compat/releases.txt)

#: Image on which container-image builds; empty: the stable Debian
BASE ?=

#: How often recovery measures each case, and ceph-chaos fails over
RUNS ?= 20
#: Lease settings that recovery compares with the default, such as LEASES='2s/1s/3500ms'
LEASES ?=
#: Volumes in bench-files
FILES ?= 10000
#: Instances in the larger cloud of bench-instances
INSTANCES ?= 10000
#: Turns of bench-peers
ROUNDS ?= 5
#: Images of Ceph in bench-peers and bench-ceph-verify
IMAGES ?= 100

##@ Everyday
.PHONY: build
build: ## Build bin/lockstep
	$(GOBUILD) -o $(BIN)/ ./cmd/lockstep

.PHONY: install
install: ## Install lockstep into Go's bin directory, or into GOBIN
	go install $(STAMP) ./cmd/lockstep

# Linking takes much of the time of these targets, and less with fewer garbage collections.
test race searches: export GOGC := 400

.PHONY: test
test: ## The tests of all Go packages, with short searches; repeats only what a change affects
	go test -short $(TESTFLAGS) $(PKG)

.PHONY: race
race: ## The same under the race detector
	$(TESTRUN) race '$(TESTFLAGS)' $(PKG)

.PHONY: searches
searches: ## The random searches and exhaustive sweeps of make test, at full length
	$(TESTRUN) searches '$(TESTFLAGS)' $(PKG)

.PHONY: lint
lint: ## Static checks of Go and of prose
	go run ./scripts/dev/prose
	$(LINT) run $(PKG)

.PHONY: fmt
fmt: ## Format the code
	$(LINT) fmt $(PKG)

PROTOGEN := go run ./scripts/dev/protogen
PROTO    := driverhost/process/driverpb/driver.proto

.PHONY: generate
generate: ## Generated code, and the references of commands, configuration, metrics and states
	$(PROTOGEN) $(PROTO) driverhost/python/lockstep_driver
	go run ./cmd/internal/cli/manual -references

.PHONY: demo
demo: build ## Three nodes, real files, kill -9, failover and failback, in a minute
	go run ./scripts/demo -bin bin/lockstep

.PHONY: check
check: ## What CI runs: a fixed list of steps
	.ci/run

.PHONY: clean
clean: ## Remove what was built
	rm -rf bin

.PHONY: help
help: ## These targets; make help-all adds the suites and their variables
	@$(MAKE) help-all | sed -n '2,/^$$/p'
	@echo 'To test or lint one package: make test lint PKG=./fsm'

.PHONY: help-all
help-all:
	@awk 'BEGIN { FS = ":.*## " } \
		/^##@ / { printf "\n%s\n", substr($$0, 5) } \
		/^[a-z-]+:.*## / { printf "  %-14s %s\n", $$1, $$2 } \
		/^#: / { says = substr($$0, 4) } \
		/^[A-Za-z_]+ \?=/ && says { split($$0, a, / \?= ?/); vars = vars sprintf("  %-14s %s%s\n", a[1], says, a[2] == "" ? "" : " (default " a[2] ")"); says = "" } \
		END { printf "\nVariables, as in make fuzz FUZZ=1m\n%s", vars }' $(MAKEFILE_LIST)

##@ Parts of check
# cgo's output names the checkout that built it, and the linter reads the source from there. With
# -trimpath, checkouts share that output. This flag has no effect but to give each its own.
CGO_PACKAGES := ./driverhost/rbd/internal/native ./cmd/internal/backups/ceph/images
OWN_CGO       = $(foreach package,$(CGO_PACKAGES),-gcflags=$(package)=-D=$(firstword $(shell pwd | cksum)))

# Only the Ceph driver needs cgo, so the linter must be built without it.
.PHONY: lint-tags
lint-tags: ## Static checks of the Go files that lint does not see: the Ceph driver, and the earlier log format
	$(INSTALL) $(NEEDS_tags)
	go vet -tags=earlierformat ./fsm/...
	lint=$$($(subst tool ,tool -n ,$(LINT))); CGO_ENABLED=1 GOFLAGS='$(GOFLAGS) $(OWN_CGO)' $$lint run --build-tags=ceph \
		./driverhost/rbd/... ./cmd/lockstep-driver-rbd ./cmd/internal/backups/ceph/images

.PHONY: lint-scripts
lint-scripts: ## Lint JavaScript, new Python and shell files, and check the types of new Python source
	$(INSTALL) $(NEEDS_scripts)
	scripts/dev/lint/test
	scripts/dev/lint/run
	scripts/dev/lint/javascript

.PHONY: lint-ansible
lint-ansible: ## Lint the role, its playbook and the inventories
	$(INSTALL) $(NEEDS_ansible)
	yamllint --strict -c scripts/ansible/.yamllint scripts/ansible scripts/test/operator/deploy
	cd scripts/ansible && LC_ALL=C.UTF-8 ansible-lint --offline --strict --nocolor deploy.yml guards.yml roles/lockstep roles/lockstep_guard </dev/null 2>&1 | cat

.PHONY: sim
sim: ## SEEDS random fault histories of whole deployments, or as many as fit into FOR
	@mkdir -p bin/sim
	go test -c -o bin/sim/sim.test ./scripts/test/core/sim
	cd bin/sim && ./sim.test -test.timeout=0 -test.run='Histories|LostMajority' -returns=$$(($(SEEDS) / 20)) -seeds=$(SEEDS) $(if $(FOR),-for=$(FOR)) -first=$(FIRST) -events=$(EVENTS) -evidence=.

.PHONY: compat
compat: build ## Hold this tree to the releases in scripts/test/core/compat/releases.txt: what they stored, and what their docs show
	$(INSTALL) $(NEEDS_compat)
	go test -count=1 -tags=compat -parallel=4 -timeout=20m ./scripts/test/core/compat -bin=$(CURDIR)/bin/lockstep -dir=$(CURDIR)/bin/compat $(COMPAT)

.PHONY: contract
contract: build ## Replay what a running Cinder was asked, and compare the answers
	go test -count=1 -tags=contract -timeout=5m ./scripts/test/cinder/contract -bin=$(CURDIR)/bin/lockstep $(CONTRACT)

.PHONY: needs
needs: ## Install Debian's packages for some steps of check, as in make needs OF='ui ceph'
	$(INSTALL) $(sort $(foreach step,$(OF),$(NEEDS_$(step))))

# The race detector needs a C compiler with its headers, and not every platform
# has it. Building the one package that needs all of that asks Go itself.
.PHONY: race-check
race-check:
	CGO_ENABLED=1 go build -race runtime/cgo

.PHONY: fmt-check
fmt-check:
	$(LINT) fmt --diff $(PKG)

.PHONY: generate-check
generate-check:
	$(PROTOGEN) -check $(PROTO) driverhost/python/lockstep_driver

.PHONY: tidy-check
tidy-check:
	go mod tidy -diff
	go mod tidy -C scripts/bench/peers -diff

##@ Faults
.PHONY: check-all
check-all: ## Every suite once, for hours; resumes where it stopped; ALL=-k goes on after a failure
	.ci/run -all $(ALL)

.PHONY: chaos
chaos: build ## Break real processes for DURATION while clients work, and check every promise
	go build -o bin/chaos ./scripts/test/core/chaos
	bin/chaos -duration $(DURATION) -scenario $(SCENARIO) $(if $(SEED),-seed $(SEED)) $(CHAOS)

# The runs mostly wait, so ten go side by side.
TESTBADDAY := bin/badday.test -test.parallel=10 -bin=$(CURDIR)/bin/lockstep

.PHONY: bad-day-program
bad-day-program: build
	go test -c -vet=off -tags=badday -o bin/badday.test ./scripts/test/core/badday

.PHONY: bad-day
bad-day: bad-day-program ## Lose the primary site 30 times, while the other nodes stall, sync slowly and restart; SEED repeats one run
	$(INSTALL) $(NEEDS_cinder)
	$(TESTBADDAY) $(if $(SEED),-seed=$(SEED) -runs=1)

.PHONY: bad-day-ceph
bad-day-ceph: bad-day-program ceph-programs ## The same three times, each with two new Ceph clusters
	for seed in $(or $(SEED),1 2 3); do bin/ceph-lab $(TESTBADDAY) -storage=ceph -seed=$$seed -runs=1; done

.PHONY: disaster-programs
disaster-programs: build previous-program
	$(subst version=,version=earlier-,$(GOBUILD)) -tags=earlierformat -o bin/lockstep-earlier ./cmd/lockstep

.PHONY: previous-program
previous-program:
	source=$$(mktemp -d); trap 'rm -rf "$$source"' EXIT; \
		git archive '$(or $(PREVIOUS),$(RELEASE))' | tar -x -C "$$source"; \
		cd "$$source"; $(subst version=,version=previous-,$(GOBUILD)) -o $(CURDIR)/bin/lockstep-previous ./cmd/lockstep

.PHONY: disaster
disaster: disaster-programs ## Lose disks, nodes and the whole deployment, and bring it back with the commands of docs/runbooks.md and docs/failover.md; upgrade and roll back
	$(INSTALL) $(NEEDS_disaster)
	go test -count=1 -tags=disaster -timeout=25m -v ./scripts/test/operator/disaster -bin=$(CURDIR)/bin/lockstep -earlier=$(or $(EARLIER),$(CURDIR)/bin/lockstep-earlier) -previous=$(CURDIR)/bin/lockstep-previous $(DISASTER)

.PHONY: keep
keep: build ## Random histories of writes, lost sites and restores, simulated and on an agent: the newest bytes must survive
	$(INSTALL) $(NEEDS_keep)
	go test -count=1 -tags=keep -parallel=6 -timeout=0 ./scripts/test/core/keep -bin=$(CURDIR)/bin/lockstep $(KEEP)

# A mount namespace that another program opens meanwhile would keep a file system that has lost its
# power, and the next mount would get that dead one. So the test has a namespace of its own.
.PHONY: diskfaults
diskfaults: ## Kill the file driver, or fail its system call, at each change of a file
	$(INSTALL) $(NEEDS_diskfaults)
	$$(unshare --mount true 2>/dev/null && echo unshare --mount) go test -count=1 -tags=diskfaults -timeout=0 ./scripts/test/drivers/diskfaults $(DISKFAULTS)

.PHONY: attack
attack: build ## Play a stranger, a holder of the gossip key, a member and a flood against real nodes
	go test -count=1 -tags=attack -timeout=12m ./scripts/test/core/attack -bin=$(CURDIR)/bin/lockstep $(ATTACK)

.PHONY: model
model: ## Search every state of the failover protocol for a broken guarantee
	go run ./scripts/test/core/model $(MODEL)

.PHONY: mutants
mutants: ## Break one safety rule after the other in a copy of the source: the tests must notice
	go run ./scripts/test/core/mutants $(MUTANTS)

.PHONY: fuzz
fuzz: ## Every fuzz target, FUZZ long each
	scripts/test/core/fuzz $(FUZZ) '$(SEED)' $(PKG)

.PHONY: sim-race
sim-race: ## All tests of the simulation and 12 random histories, under the race detector
	CGO_ENABLED=1 go test -race -vet=off -count=1 -cpu=1 -timeout=$(TIMEOUT) ./scripts/test/core/sim -seeds=12

.PHONY: race-sweeps
race-sweeps: ## The slow tests that make race leaves out, and the searches at full length, under the race detector
	$(TESTRUN) race-sweeps '$(TESTFLAGS)' $(PKG)

.PHONY: cache-check
cache-check: ## Fail if a test of make test depends on a file that Go's test cache does not see
	$(INSTALL) $(NEEDS_cache)
	$(TESTRUN) cache-check '$(TESTFLAGS)' $(PKG)

.PHONY: root-test
root-test: ## The tests that mount file systems or change owners; needs root
	$(INSTALL) $(NEEDS_root)
	scripts/test/core/root-test

##@ Drivers
# The file driver checks the kit, too: it is known to be sound.
.PHONY: drivers
drivers: build ## Check the file driver and the example in Python against the driver contract
	$(INSTALL) $(NEEDS_drivers)
	scripts/test/drivers/verify bin/lockstep file example

.PHONY: python-test
python-test: ## The unit tests of the Python driver library, and of the host of Cinder's drivers
	$(INSTALL) $(NEEDS_python)
	scripts/test/drivers/python-test

.PHONY: cinder
cinder: build ## Hold the host of Cinder's drivers to the driver contract, a real Cinder and models of arrays; also in SUITES='trixie forky'
	$(INSTALL) $(NEEDS_cinder)
	scripts/test/cinder/drivers/run $(SUITES)

# Programs that are built with this machine's librbd also load with the newer one of a root.
.PHONY: ceph-programs
ceph-programs: build
	$(INSTALL) $(NEEDS_ceph)
	CGO_ENABLED=1 go build -tags=ceph -o bin/ ./cmd/lockstep-driver-rbd
	CGO_ENABLED=1 go test -c -vet=off -tags=ceph -o bin/rbd.test ./driverhost/rbd
	go build -o bin/ceph-lab ./scripts/testenv/ceph

TESTCEPH := bin/ceph-lab bin/rbd.test -test.v -test.timeout=3h

.PHONY: ceph
ceph: ceph-programs ## The Ceph driver and rbddriver.py against two real clusters, and three nodes with each; also in SUITES='trixie forky'
	$(TESTCEPH) $(CEPH)
	$(foreach suite,$(SUITES),scripts/testenv/debian-run $(suite)-ceph $(TESTCEPH) $(CEPH_$(suite));)

# A selection that matches no test would pass, so the output must name the test.
.PHONY: ceph-deployment
ceph-deployment: ceph-programs ## Three nodes with the Ceph driver lose a site, fail back and compare checksums
	$(TESTCEPH) -test.run='^TestDeployment$$/lockstep' | tee bin/ceph-deployment.log
	grep -q -e '--- PASS: TestDeployment/lockstep' bin/ceph-deployment.log

.PHONY: ceph-chaos
ceph-chaos: ## RUNS forced failovers between the two Ceph clusters, each with a fault in the middle
	$(MAKE) ceph CEPH='-test.run=Chaos -runs=$(RUNS) -test.timeout=0'

# These tests start their own clusters, and end by themselves when nothing makes progress.
TESTBUSY  := bin/rbd.test -test.v -test.timeout=0
SMALLBUSY := $(TESTBUSY) -test.run=BusyPool -busy.seed=$(or $(SEED),1) -busy.images=12 -busy.clients=4

.PHONY: ceph-busy
ceph-busy: ceph-programs ## Failovers of 300 images with 50 writing clients, at Ceph's default timings; three seeds in each of MODES
	for seed in $(or $(SEED),1 2 3); do for mode in $(MODES); do \
		$(TESTBUSY) -test.run=BusyPool -busy.seed=$$seed -busy.mode=$$mode $(BUSY); done; done

.PHONY: ceph-busy-small
ceph-busy-small: ceph-programs ## The same with 12 images and one seed; with SUITES='trixie forky', on Ceph 18 and 20 instead
	for mode in $(MODES); do for suite in $(or $(SUITES),''); do \
		$${suite:+scripts/testenv/debian-run $$suite-ceph} $(SMALLBUSY) -busy.mode=$$mode $(BUSY); done; done

.PHONY: ceph-points
ceph-points: ceph-programs ## What recovery points cost a writer and a forced failover, at Ceph's default timings; in each of MODES
	set -e; for mode in $(MODES); do for bench in 'Point(Stall|Throughput)' PointFailover; do \
		bin/ceph-lab -default-timings $(TESTBUSY) -test.run=none -test.bench=$$bench -test.benchtime=1x -busy.mode=$$mode $(BUSY); done; done

.PHONY: ceph-drills
ceph-drills: ## Drills of faulty replicas and RUNS killed ones; then drills of 100 images beside Ceph's own part
	$(MAKE) ceph CEPH='-test.run="DrillNames|NodesDrill"'
	$(MAKE) ceph CEPH='-test.run=KilledDrills/lockstep -runs=$(RUNS)'
	set -e; for bench in lockstep snapshot Cinder; do \
		$(MAKE) ceph CEPH="-test.run=none -test.bench=Drill/$$bench -test.benchtime=1x -volumes=100"; done

##@ OpenStack
# Three commands at a time, since each Python client occupies a whole processor.
TESTCLIENTS := go test -count=1 -tags=clients -parallel=3 -timeout=15m ./scripts/test/openstack/clients -bin=$(CURDIR)/bin/lockstep

.PHONY: keystone
keystone: build ## Tokens of a real Keystone and the clients of its users, all installed from Debian's packages first
	$(INSTALL) $(NEEDS_keystone)
	scripts/test/openstack/keystone/run go test -count=1 -tags=keystone -run=RealKeystone -v ./api/auth
ifeq ($(filter -short,$(KEYSTONE)),)
	scripts/test/openstack/keystone/run $(TESTCLIENTS) -keystone -short $(CLIENTS)
	scripts/test/openstack/keystone/run go test -count=1 -tags=keystone ./scripts/test/openstack/keystone -bin=$(CURDIR)/bin/lockstep
endif

.PHONY: clients
clients: build ## OpenStack's own cinder and openstack, installed from Debian's packages, against three nodes
	$(INSTALL) $(NEEDS_clients)
	go test -count=1 -run=OpenstackSends ./cmd/internal/cli/openrc -openstack="$$(command -v openstack)"
	$(TESTCLIENTS) $(CLIENTS)

.PHONY: twin
twin: build ## Send the same requests to Lockstep and to a real Cinder, this machine's and the newest; each difference needs a reason
	$(INSTALL) $(NEEDS_twin)
	scripts/test/cinder/twin/run $(TWIN)
ifeq ($(filter -short,$(TWIN)),)
	scripts/testenv/debian-run forky scripts/test/cinder/twin/run $(TWIN)
endif

.PHONY: policy
policy: ## Compare the decisions on random policy files with those of Cinder and oslo.policy
	$(INSTALL) $(NEEDS_policy)
	go test -count=1 -tags=policy -timeout=0 -run=OsloDecidesAlike ./api/auth $(POLICY)

.PHONY: images
images: ## Stage sound and hostile images with the real qemu-img
	$(INSTALL) $(NEEDS_images)
	go test -count=1 -tags=qemu ./cmd/internal/node/staging

.PHONY: tempest
tempest: build ## OpenStack's own tests of the volume API, in a small cloud, before and after a failover
	$(INSTALL) $(NEEDS_tempest)
	scripts/test/openstack/cloud/run tempest $(TEMPEST)

.PHONY: nova
nova: ceph-programs ## A real Nova and Glance use volumes in files and in Ceph, also through a crash and a failover
	$(INSTALL) $(NEEDS_nova)
	bin/ceph-lab scripts/test/openstack/cloud/run nova $(NOVA)

.PHONY: horizon
horizon: build ## Horizon's real pages list, create, extend and snapshot volumes
	$(INSTALL) $(NEEDS_horizon)
	scripts/test/openstack/cloud/run horizon

TESTBACK := go test -count=1 -tags=move -timeout=20m ./cmd/internal/cinder/move/back

.PHONY: placement
placement: ## Hold functions and whole decisions to Cinder's real scheduler; PLACEMENT='-rounds=1000 -seed=2'
	$(INSTALL) $(NEEDS_placement)
	go test -count=1 -tags=placement -timeout=25m -run=Cinder ./api/internal/cinder/kit/placement $(PLACEMENT)

.PHONY: move
move: build ## A real Cinder moves in and out again: first with a driver of files, then on Ceph under a real Nova
	$(INSTALL) $(NEEDS_move)
	scripts/test/cinder/move/run -bin bin/lockstep
	$(TESTBACK)
ifeq ($(filter -short,$(MOVE)),)
	$(TESTBACK) -root trixie
	$(TESTBACK) -root forky
	$(INSTALL) $(CLOUD) $(BARBICAN)
	$(MAKE) ceph-programs
	bin/ceph-lab scripts/test/openstack/cloud/run move $(MOVE)
	$(INSTALL) chromium=chromium
	bin/ceph-lab scripts/test/openstack/cloud/run assess
endif

.PHONY: notifications
notifications: build ## Compare notifications with a real Cinder's, for RabbitMQ and Ceilometer; then kill the leader and the broker
	$(INSTALL) $(NEEDS_notifications)
	scripts/test/cinder/notifications/run -bin bin/lockstep

.PHONY: backups
backups: build ## Cinder's backup drivers restore Lockstep's chains, and Lockstep theirs: in a directory, Swift, S3 and Ceph
	$(INSTALL) $(NEEDS_backups)
	$(MAKE) driver-rbd
	go test -count=1 -vet=off -tags=backups -timeout=25m ./cmd/internal/backups -rbd=$(CURDIR)/bin/lockstep-driver-rbd $(BACKUPS)
	go test -count=1 -vet=off -tags=backups -timeout=1h ./scripts/test/cinder/backups -bin=$(CURDIR)/bin/lockstep $(BACKUPS)
	scripts/test/openstack/cloud/run backups

.PHONY: follow
follow: build ## The servers of a real Nova follow failovers and failbacks, in two zones and in one, also through kills
	$(INSTALL) $(NEEDS_follow)
	go build -o bin/terraform-requests ./scripts/test/openstack/terraform
ifeq ($(filter -short,$(FOLLOW)),)
	$(INSTALL) $(BARBICAN)
	$(MAKE) ceph-programs
	bin/ceph-lab scripts/test/openstack/cloud/run follow $(FOLLOW)
	$(if $(FOLLOW),,bin/ceph-lab scripts/test/openstack/cloud/run follow -run retention)
else
	scripts/test/openstack/cloud/run follow $(FOLLOW)
endif

# The first seed runs on Ceph, and the others on the file driver.
OUTAGE_SEEDS ?= 1 2 3 4 5 6 7 8 9 10

.PHONY: decide
decide: ceph-programs ## A policy fails over by itself: in 10,000 histories, between network namespaces, and under a real Nova on Ceph
	$(INSTALL) $(NEEDS_decide)
	go test -count=1 -timeout=0 ./cmd/internal/node/auto ./cmd/internal/guard/host -histories=10000
	go build -o bin/guard-standin ./cmd/internal/guard/standin/main.go
	go test -count=1 -tags=decide -timeout=1h ./scripts/test/openstack/decide -bin=$(CURDIR)/bin/lockstep
	bin/ceph-lab scripts/test/openstack/cloud/run decide
	bin/ceph-lab -default-timings scripts/test/openstack/cloud/run outages -seed=$(firstword $(OUTAGE_SEEDS))
	for seed in $(wordlist 2,$(words $(OUTAGE_SEEDS)),$(OUTAGE_SEEDS)); do scripts/test/openstack/cloud/run outages -seed=$$seed || exit; done

.PHONY: stack-programs
stack-programs: build
	$(INSTALL) $(NEEDS_stack)
	CGO_ENABLED=1 go build -tags=ceph -o bin/ ./cmd/lockstep-driver-rbd
	go build -o bin/ceph-lab ./scripts/testenv/ceph

REALCLOUD = DEBIAN=$(DEBIAN) scripts/test/openstack/cloud/stack $(STACK)

.PHONY: stack
stack: stack-programs ## Linux guests on Nova's libvirt driver, with OVN and Ceph, go through failovers and failbacks; needs root
	for images in $(IMAGES_TYPES); do $(REALCLOUD) stack -images=$$images; done

.PHONY: stack-disks
stack-disks: stack-programs ## In the cloud of make stack, instances that boot from an image go through failovers with their disks, in each of MODES; needs root
	for mode in $(MODES); do $(REALCLOUD) disks -mirroring=$$mode; done

.PHONY: stack-stories
stack-stories: stack-programs ## In the cloud of make stack, each of STORIES: moves fail, tenants work through a site loss, and the controllers are lost; needs root
	for story in $(STORIES); do $(REALCLOUD) $$story; done

.PHONY: stack-guards
stack-guards: stack-programs ## In the cloud of make stack, guards stop the guests of an isolated site, and a policy recovers them, for each of IMAGES_TYPES; needs root
	go build -o bin/guard-standin ./cmd/internal/guard/standin/main.go
	for images in $(IMAGES_TYPES); do $(REALCLOUD) guards -images=$$images; done

##@ Screens and monitoring
.PHONY: terminal
terminal: build ## Compare what an operator sees at a terminal with the truth, through seven disasters and home again
	$(INSTALL) $(NEEDS_terminal)
	go test -count=1 -tags=terminal -timeout=10m ./scripts/test/operator/terminal -bin=$(CURDIR)/bin/lockstep $(TERMINAL)

.PHONY: browser
browser: build
	$(INSTALL) $(NEEDS_ui)
	scripts/test/operator/ui/install
	cp scripts/test/operator/ui/*.mjs bin/ui

.PHONY: readme
readme: browser ## Take the README's picture and its output of a failover anew
	scripts/test/operator/ui/readme '$(INTO)'

.PHONY: readme-test
readme-test: ## Type the commands of the README and the Ceph tutorial, on three hosts with systemd and real Ceph
	$(INSTALL) $(NEEDS_deploy) $(NEEDS_ceph)
	go build -o bin/ceph-lab ./scripts/testenv/ceph
	go tool -n -modfile=scripts/dev/tools/packages.mod nfpm >/dev/null && go mod download # the lab has no network
	scripts/test/operator/deploy/hosts bin/ceph-lab -address 192.0.2.254 scripts/test/operator/deploy/readme

.PHONY: ui
ui: browser ## The web pages of three nodes in a real browser; screenshots in bin/ui
	go test -count=1 -tags=ui -timeout=25m -v ./scripts/test/operator/ui -bin=$(CURDIR)/bin/lockstep -dir=$(CURDIR)/bin/ui $(UI)

.PHONY: openapi
openapi: build ## Lint the description of the API, and call a node with clients that are generated from it
	$(INSTALL) $(NEEDS_openapi)
	@mkdir -p bin/openapi
	cp -r scripts/test/operator/openapi/. bin/openapi
	rm bin/openapi/openapi_test.go # or it would be a package of this module
	npm ci --prefix bin/openapi --ignore-scripts --no-audit --no-fund --silent
	go test -count=1 -tags=openapi -timeout=8m ./scripts/test/operator/openapi -bin=$(CURDIR)/bin/lockstep -dir=$(CURDIR)/bin/openapi

.PHONY: monitoring
monitoring: build ## Test the alert rules and the dashboard, with a Prometheus that watches three nodes
	$(INSTALL) $(NEEDS_monitoring)
	promtool test rules scripts/monitoring/rules_test.yaml
	go test -count=1 -tags=monitoring -timeout=5m ./scripts/monitoring -bin=$(CURDIR)/bin/lockstep $(MONITORING)

##@ Measurements
.PHONY: bench
bench: build ## The state machine's benchmarks and those of three processes over HTTP
	go test -run='^$$' -bench='$(BENCH)' -benchmem -count=$(COUNT) -timeout=2h ./fsm ./api ./cmd/internal/openstack ./scripts/bench | tee bin/bench.txt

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
bench-status: build ## Fail if status or the web overview takes over 1.5 times as long as with 0.5.0, at 100,000 volumes
	$(MAKE) previous-program PREVIOUS=$(or $(PREVIOUS),28694eb5)
	go test -run='^$$' -bench='Status' -benchtime=201x -timeout=30m ./scripts/bench -previous=$(CURDIR)/bin/lockstep-previous

.PHONY: bench-rules
bench-rules: build ## Fail if 200 policy rules and notifications make creating or listing volumes over a fifth slower
	$(INSTALL) /usr/lib/rabbitmq/bin=rabbitmq-server
	go test -run='^$$' -bench='CloudRules' -benchtime=9x -timeout=30m ./scripts/bench

.PHONY: bench-migration
bench-migration: build ## Fail if a migration to Ceph takes 1.5 times as long as qemu-img, or 256 MiB; BACKUPS=-gib=10
	$(INSTALL) $(NEEDS_backups)
	$(MAKE) driver-rbd
	go test -vet=off -tags=backups -run='^$$' -bench=Migration -benchtime=1x -timeout=1h ./scripts/test/cinder/backups -bin=$(CURDIR)/bin/lockstep $(BACKUPS)

.PHONY: bench-backups
bench-backups: build ## Fail if a backup or a restore is slower than with Cinder's driver, or takes 256 MiB; BACKUPS=-gib=10
	$(INSTALL) $(NEEDS_backups)
	$(MAKE) driver-rbd
	go test -vet=off -tags=backups -run='^$$' -bench='BesideCinder|RefusedRequests' -benchtime=1x -timeout=1h ./scripts/test/cinder/backups -bin=$(CURDIR)/bin/lockstep $(BACKUPS)
	go test -vet=off -run='^$$' -bench=RefusedRequests -benchtime=1x ./cmd/internal/backups

.PHONY: bench-move
bench-move: build ## Time and memory for the import of a Cinder with 100,000 volumes
	$(INSTALL) $(NEEDS_move)
	scripts/test/cinder/move/run -bin bin/lockstep -bench

.PHONY: bench-instances
bench-instances: ## Fail if recovering 1,000 or INSTANCES instances in a simulated cloud takes over 1.2 times the floor, or half the time of 0.6.0
	source=$$(mktemp -d); trap 'rm -rf "$$source"' EXIT; \
		git archive '$(or $(PREVIOUS),2084af5c)' | tar -x -C "$$source"; mkdir "$$source/measure"; \
		cp scripts/bench/instances/{nova,site,measure}_test.go "$$source/measure"; \
		sed -i -e 's|"\(.*\)/api/instances"|instances "\1/api/servers"|' -e 's|/api/instances/|/api/servers/|' "$$source"/measure/*; \
		go test -C "$$source" -vet=off -c -o $(CURDIR)/bin/instances-previous.test ./measure
	go test -vet=off -count=1 -v -timeout=1h -run=Floor ./scripts/bench/instances -instances=$(INSTANCES) -previous=$(CURDIR)/bin/instances-previous.test

.PHONY: bench-follow
bench-follow: build ## Time until the last of 100 servers works after a failover, beside that of BASELINE
	$(INSTALL) $(NEEDS_follow)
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
	$(INSTALL) $(NEEDS_move)
	printf '\n## Beside Cinder\n\n' >>bin/peers.md
	scripts/test/cinder/move/run -bin bin/lockstep -run failover -volumes 1000 | $(call results,^failover of)
	printf '\n## With Ceph\n\n' >>bin/peers.md
	for bench in librbd floor ours; do \
		$(MAKE) ceph CEPH="-test.run=none -test.bench=Failover/$$bench -test.benchtime=1x -volumes=$(IMAGES)" | $(call results,^$$bench|preflight); done

.PHONY: previous-ceph-programs
previous-ceph-programs:
	source=$$(mktemp -d); trap 'rm -rf "$$source"' EXIT; \
		git archive '$(or $(PREVIOUS),$(RELEASE))' | tar -x -C "$$source"; cd "$$source"; \
		go build -o $(CURDIR)/bin/lockstep-previous ./cmd/lockstep; \
		CGO_ENABLED=1 go build -tags=ceph -o $(CURDIR)/bin/lockstep-driver-rbd-previous ./cmd/lockstep-driver-rbd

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
		$(MAKE) ceph CEPH="-test.run=none -test.bench=$$bench -test.benchtime=1x -volumes=100"; done
	$(MAKE) ceph CEPH='-test.run=Disaster -volumes=100'
	$(MAKE) ceph CEPH='-test.run=none -test.bench=VolumeFromImage -test.benchtime=15x'

.PHONY: recovery
recovery: build ## How long it takes to continue after kill -9, RUNS times each; fails if a failover takes over the grace plus 3 s; bin/recovery.json, and the nodes' logs in bin/_artifacts
	@mkdir -p bin
	go test -v -count=1 -parallel=7 -timeout=2h ./scripts/bench -run '^TestRecovery$$' -recovery $(RUNS) -recovery-leases '$(LEASES)' -recovery-json $(CURDIR)/bin/recovery.json \
		-artifacts -outputdir $(CURDIR)/bin

.PHONY: cover
cover: ## Coverage of all packages by all tests
	@mkdir -p bin
	go test -count=1 -coverpkg=./... -coverprofile=bin/cover.out -timeout=$(TIMEOUT) $(PKG)
	go tool cover -func=bin/cover.out | tail -1

.PHONY: vuln
vuln: ## Known vulnerabilities (asks the Go vulnerability database)
	go tool -modfile=scripts/dev/tools/go.mod govulncheck $(PKG)

##@ Packages
# The only program that needs cgo, for Ceph's own libraries.
.PHONY: driver-rbd
driver-rbd: ## Build bin/lockstep-driver-rbd, which needs librbd-dev and a C compiler
	CGO_ENABLED=1 $(GOBUILD) -tags=ceph -o $(BIN)/ ./cmd/lockstep-driver-rbd

.PHONY: packages
packages: ## Packages for Debian and RPM of this machine's kind, in bin/packages
	rm -f bin/packages/lockstep[_-][0-9]*
	scripts/packages/build '$(VERSION)' "$$(go env GOARCH)" bin/packages deb rpm

.PHONY: packages-rbd
packages-rbd: ## Packages of the Ceph driver for this machine's distribution, in bin/packages; needs librbd-dev
	rm -f bin/packages/lockstep-driver-rbd*
	scripts/packages/build-rbd '$(VERSION)' bin/packages deb rpm

.PHONY: container-image
container-image: ## The image localhost/lockstep with the Ceph driver and qemu-img, on BASE; needs buildah and librbd-dev
	scripts/packages/image '$(VERSION)' $(if $(BASE),--build-arg 'BASE=$(BASE)')

.PHONY: container-test
container-test: ## Three containers fail over on Ceph, and Cinder's driver works from the virtual environment of a vendor's image
	$(INSTALL) $(CONTAINERS)
	go build -o bin/ceph-lab ./scripts/testenv/ceph
	scripts/packages/container-images bin/ceph-lab scripts/packages/container-test

.PHONY: release
release: ## Programs and packages of VERSION for amd64 and arm64, with checksums, in bin/release
	scripts/packages/release '$(VERSION)'

.PHONY: release-test
release-test: ## After make release: install and start the RPM, and run the agent in the container image
	$(INSTALL) rpm=rpm buildah=buildah
	scripts/packages/release-test

.PHONY: install-test
install-test: ## Install, start, upgrade, remove and purge the package with dpkg, in a root of its own
	$(INSTALL) $(NEEDS_install)
	scripts/packages/version-test
	scripts/packages/test

.PHONY: systemd-test
systemd-test: ## Boot a container with systemd, installed from Debian's packages, and run the package's unit there
	$(INSTALL) $(NEEDS_systemd)
	scripts/packages/systemd-test

.PHONY: deploy-test
deploy-test: ansible-test container-test ## Deploy as clouds do: with Ansible, and in containers

.PHONY: ansible-test
ansible-test: ## The playbook installs, changes and upgrades hosts with systemd, and refuses what is unsafe
	$(INSTALL) $(NEEDS_deploy)
	rm -rf bin/deploy
	scripts/packages/build '$(VERSION)' "$$(go env GOHOSTARCH)" bin/deploy/new deb
	scripts/packages/build-previous bin/deploy/old deb
	scripts/test/operator/deploy/hosts scripts/test/operator/deploy/test $(DEPLOY)
	scripts/test/operator/deploy/hosts scripts/test/operator/deploy/guard bin/deploy/new/lockstep_*.deb
