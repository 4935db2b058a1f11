##@ Guarantees under faults
#: Seed for fuzz, chaos, bad-day and ceph-busy; without one, each run of the first two is new
SEED ?=
#: Random fault histories for sim
SEEDS ?= 2000
#: Time for sim instead, as in 3m
FOR ?=
#: Seed of the first of them; date +%s explores
FIRST ?= 1
#: Faults and requests in each of them
EVENTS ?= 60
#: How long chaos injects random faults
DURATION ?= 10m
#: Scenarios that chaos runs first
SCENARIO ?= all
#: Time for each fuzz target
FUZZ ?= 10s

#step 150 sim; aside; ci: sim SEEDS=400; all: sim SEEDS=1000
.PHONY: sim
sim: ## SEEDS random fault histories of whole deployments, or as many as fit into FOR
	@mkdir -p bin/sim
	go test -c -o bin/sim/sim.test ./scripts/test/core/sim
	cd bin/sim && ./sim.test -test.timeout=0 -test.run='Histories|LostMajority' -returns=$$(($(SEEDS) / 20)) -seeds=$(SEEDS) $(if $(FOR),-for=$(FOR)) -first=$(FIRST) -events=$(EVENTS) -evidence=.

#step 170 sim-race; aside; all: sim-race
.PHONY: sim-race
sim-race: ## All tests of the simulation and 12 random histories, under the race detector
	CGO_ENABLED=1 go test -race -vet=off -count=1 -cpu=1 -timeout=$(TIMEOUT) ./scripts/test/core/sim -seeds=12

#step 180 model; aside; all: model ARGS='-suite short -quiet -memory 2000'
.PHONY: model
model: ## Search every state of the failover protocol for a broken guarantee
	go run ./scripts/test/core/model $(or $(ARGS),-suite full)

#step 320 chaos; all: chaos DURATION=30s SEED=1
.PHONY: chaos
chaos: build ## Break real processes for DURATION while clients work, and check every promise
	go build -o bin/chaos ./scripts/test/core/chaos
	bin/chaos -duration $(DURATION) -scenario $(SCENARIO) $(if $(SEED),-seed $(SEED)) $(ARGS)

# The runs mostly wait, so ten go side by side.
TESTBADDAY := bin/badday.test -test.parallel=10 -bin=$(CURDIR)/bin/lockstep

.PHONY: bad-day-program
bad-day-program: build
	go test -c -vet=off -tags=badday -o bin/badday.test ./scripts/test/core/badday

#step 330 bad-day; all: bad-day
.PHONY: bad-day
bad-day: bad-day-program ## Lose the primary site 30 times, while the other nodes stall, sync slowly and restart; SEED repeats one run
	$(INSTALL) $(CINDER)
	$(TESTBADDAY) $(if $(SEED),-seed=$(SEED) -runs=1)

#step 630 bad-day-ceph; all: bad-day-ceph
.PHONY: bad-day-ceph
bad-day-ceph: bad-day-program ceph-programs ## The same three times, each with two new Ceph clusters
	for seed in $(or $(SEED),1 2 3); do bin/ceph-lab $(TESTBADDAY) -storage=ceph -seed=$$seed -runs=1; done

#step 370 keep; all: keep
.PHONY: keep
keep: build ## Random histories of writes, lost sites and restores, simulated and on an agent: the newest bytes must survive
	$(INSTALL) $(PYTHON_DRIVER)
	go test -count=1 -tags=keep -parallel=6 -timeout=0 ./scripts/test/core/keep -bin=$(CURDIR)/bin/lockstep $(or $(ARGS),-histories=12)

#step 530 attack; all: attack
.PHONY: attack
attack: build ## Play a stranger, a holder of the gossip key, a member and a flood against real nodes; ARGS='-short -run Attacks/raft'
	go test -count=1 -tags=attack -timeout=12m ./scripts/test/core/attack -bin=$(CURDIR)/bin/lockstep $(ARGS)

#step 220 compat; ci: compat ARGS=-short; all: compat; limit: 45m
.PHONY: compat
compat: build ## Hold this tree to the releases in scripts/test/core/compat/releases.txt: what they stored, and what their docs show; ARGS=-short builds only the last one
	$(INSTALL) $(PYTHON_DRIVER)
	go test -count=1 -tags=compat -parallel=4 -timeout=40m ./scripts/test/core/compat -bin=$(CURDIR)/bin/lockstep -dir=$(CURDIR)/bin/compat $(ARGS)

#step 50 markers; static; ci: mutants ARGS=-compile
#step 650 mutants; all: mutants; limit: 2h
.PHONY: mutants
mutants: ## Break one safety rule after the other in a copy of the source: the tests must notice
	go run ./scripts/test/core/mutants $(ARGS)

#step 160 fuzz; aside; all: fuzz FUZZ=5s SEED=1
.PHONY: fuzz
fuzz: ## Every fuzz target, FUZZ long each
	scripts/test/core/fuzz $(FUZZ) '$(SEED)' $(PKG)

#step 360 root; all: root-test
.PHONY: root-test
root-test: ## The tests that mount file systems or change owners; needs root
	$(INSTALL) mkfs.ext4=e2fsprogs mkfs.xfs=xfsprogs
	scripts/test/core/root-test
