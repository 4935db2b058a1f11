##@ Drivers
#: Newer Debians in whose roots cinder, ceph and ceph-busy-small run again, such as SUITES='trixie forky'
SUITES ?=
#: Flags for ceph in trixie, which has Ceph 18
ARGS_trixie ?= $(ARGS)
#: Flags for ceph in forky, which has Ceph 20
ARGS_forky ?= $(ARGS)
#: Mirroring modes that ceph-busy runs
MODES ?= journal snapshot
#: How often recovery measures each case, and ceph-chaos fails over
RUNS ?= 20
#: Flags for ceph-busy and bench-ceph-*, such as BUSY='-busy.images=6 -busy.clients=3'
BUSY ?= $(ARGS)

# The file driver checks the kit, too: it is known to be sound.
#step 200 drivers; ci: drivers
.PHONY: drivers
drivers: build ## Check the file driver and the example in Python against the driver contract
	$(INSTALL) $(PYTHON_DRIVER)
	scripts/test/drivers/verify bin/lockstep file example

#step 110 python; ci: python-test
.PHONY: python-test
python-test: ## The unit tests of the Python driver library, the host of Cinder's drivers, and the plugin for openstack
	$(INSTALL) $(CINDER) $(PYTHON_LIBRARIES)/osc_lib=python3-osc-lib
	scripts/test/drivers/python-test

# A mount namespace that another program opens meanwhile would keep a file system that has lost its
# power, and the next mount would get that dead one. So the test has a namespace of its own.
#step 640 diskfaults; all: diskfaults; limit: 3h
.PHONY: diskfaults
diskfaults: ## Kill the file driver, or fail its system call, at each change of a file; ARGS='-run Faults/xfs/clone.fsync'
	$(INSTALL) strace=strace mkfs.xfs=xfsprogs
	$$(unshare --mount true 2>/dev/null && echo unshare --mount) go test -count=1 -tags=diskfaults -timeout=0 ./scripts/test/drivers/diskfaults $(ARGS)

TESTCEPH := bin/ceph-lab bin/rbd.test -test.v -test.timeout=3h

#step 590 ceph; all: ceph SUITES='trixie forky' ARGS_trixie=-test.run=Deployment/lockstep ARGS_forky=-test.run=WrapperLosesASite; limit: 4h
.PHONY: ceph
ceph: ceph-programs ## The Ceph driver and rbddriver.py against two real clusters, and three nodes with each; also in SUITES='trixie forky'
	$(TESTCEPH) $(ARGS)
	$(foreach suite,$(SUITES),scripts/testenv/debian-run $(suite)-ceph $(TESTCEPH) $(ARGS_$(suite));)

# A selection that matches no test would pass, so the output must name the test.
#step 210 deployment; ci: ceph-deployment
.PHONY: ceph-deployment
ceph-deployment: ceph-programs ## Three nodes with the Ceph driver lose a site, fail back and compare checksums
	$(TESTCEPH) -test.run='^TestDeployment$$/lockstep' | tee bin/ceph-deployment.log
	grep -q -e '--- PASS: TestDeployment/lockstep' bin/ceph-deployment.log

# Eight runs have each fault once.
#step 600 ceph-chaos; all: ceph-chaos RUNS=8; limit: 1h
.PHONY: ceph-chaos
ceph-chaos: ## RUNS forced failovers between the two Ceph clusters, each with a fault in the middle
	$(MAKE) ceph ARGS='-test.run=Chaos -runs=$(RUNS) -test.timeout=0'

# These tests start their own clusters, and end by themselves when nothing makes progress.
TESTBUSY  := bin/rbd.test -test.v -test.timeout=0
SMALLBUSY := $(TESTBUSY) -test.run=BusyPool -busy.seed=$(or $(SEED),1) -busy.images=12 -busy.clients=4

#step 610 ceph-busy; all: ceph-busy; limit: 10h
.PHONY: ceph-busy
ceph-busy: ceph-programs ## Failovers of 300 images with 50 writing clients, at Ceph's default timings; three seeds in each of MODES
	for seed in $(or $(SEED),1 2 3); do for mode in $(MODES); do \
		$(TESTBUSY) -test.run=BusyPool -busy.seed=$$seed -busy.mode=$$mode $(BUSY); done; done

#step 620 ceph-busy-newer; all: ceph-busy-small SUITES='trixie forky'; limit: 3h
.PHONY: ceph-busy-small
ceph-busy-small: ceph-programs ## The same with 12 images and one seed; with SUITES='trixie forky', on Ceph 18 and 20 instead
	for mode in $(MODES); do for suite in $(or $(SUITES),''); do \
		$${suite:+scripts/testenv/debian-run $$suite-ceph} $(SMALLBUSY) -busy.mode=$$mode $(BUSY); done; done

#step 625 ceph-harmless; all: ceph-harmless SUITES=forky; limit: 1h
.PHONY: ceph-harmless
ceph-harmless: ceph-programs ## All background work beside writing guests, through stalls and kills; in each of MODES, and with SUITES=forky on Ceph 20
	for mode in $(MODES); do for suite in $(or $(SUITES),''); do \
		$${suite:+scripts/testenv/debian-run $$suite-ceph} $(TESTBUSY) -test.run=BackgroundWorkIsHarmless -harmless -busy.mode=$$mode $(BUSY); done; done

.PHONY: ceph-points
ceph-points: ceph-programs ## What recovery points cost a writer and a forced failover, at Ceph's default timings; in each of MODES
	$(MAKE) previous-ceph-programs PREVIOUS=84f3403d
	set -e; for mode in $(MODES); do for bench in 'Point(Stall|Throughput)' PointFailover; do \
		bin/ceph-lab -default-timings $(TESTBUSY) -test.run=none -test.bench=$$bench -test.benchtime=1x -busy.mode=$$mode $(BUSY); done; done
	set -e; for mode in $(MODES); do \
		bin/ceph-lab $(TESTBUSY) -test.run=none -test.bench=PointRequests -test.benchtime=1x -busy.mode=$$mode $(BUSY); done

.PHONY: ceph-drills
ceph-drills: ## Drills of faulty replicas and RUNS killed ones; then drills of 100 images beside Ceph's own part
	$(MAKE) ceph ARGS='-test.run="DrillNames|NodesDrill"'
	$(MAKE) ceph ARGS='-test.run=KilledDrills/lockstep -runs=$(RUNS)'
	set -e; for bench in lockstep snapshot Cinder; do \
		$(MAKE) ceph ARGS="-test.run=none -test.bench=Drill/$$bench -test.benchtime=1x -volumes=100"; done
