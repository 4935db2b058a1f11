##@ Comparisons with Cinder
#step 230 contract; ci: contract
.PHONY: contract
contract: build ## Replay what a running Cinder was asked, and compare the answers; ARGS='-run Contract/volumes/0..'
	go test -count=1 -tags=contract -timeout=5m ./scripts/test/cinder/contract -bin=$(CURDIR)/bin/lockstep $(ARGS)

#step 240 twin; all: twin; limit: 1h
.PHONY: twin
twin: build ## Send the same requests to Lockstep and to a real Cinder, this machine's and the newest; each difference needs a reason; ARGS=-short is a quick form
	$(INSTALL) $(CINDER)
	scripts/test/cinder/twin/run $(ARGS)
ifeq ($(filter -short,$(ARGS)),)
	scripts/testenv/debian-run forky scripts/test/cinder/twin/run $(ARGS)
endif

#step 250 policy; all: policy ARGS=-worlds=400
.PHONY: policy
policy: ## Compare the decisions on random policy files with those of Cinder and oslo.policy; ARGS='-worlds=1000 -first=41'
	$(INSTALL) $(PYTHON_LIBRARIES)/cinder=python3-cinder
	go test -count=1 -tags=policy -timeout=0 -run=OsloDecidesAlike ./api/auth $(ARGS)

TESTBACK := go test -count=1 -tags=move -timeout=20m ./cmd/internal/cinder/move/back

#step 260 placement; all: placement ARGS=-rounds=1000
.PHONY: placement
placement: ## Hold functions and whole decisions to Cinder's real scheduler; ARGS='-rounds=1000 -seed=2'
	$(INSTALL) $(PYTHON_LIBRARIES)/cinder=python3-cinder
	go test -count=1 -tags=placement -timeout=25m -run=Cinder ./api/internal/cinder/kit/placement $(ARGS)

#step 410 notifications; all: notifications
.PHONY: notifications
notifications: build ## Compare notifications with a real Cinder's, for RabbitMQ and Ceilometer; then kill the leader and the broker
	$(INSTALL) $(CINDER) /usr/lib/rabbitmq/bin=rabbitmq-server $(PYTHON_LIBRARIES)/ceilometer=python3-ceilometer openssl=openssl
	scripts/test/cinder/notifications/run -bin bin/lockstep

#step 380 cinder; all: cinder SUITES='trixie forky'; limit: 1h
.PHONY: cinder
cinder: build ## Hold the host of Cinder's drivers to the driver contract, a real Cinder and models of arrays; also in SUITES='trixie forky'
	$(INSTALL) $(CINDER)
	scripts/test/cinder/drivers/run $(SUITES)

#step 420 backups; all: backups; limit: 2h
.PHONY: backups
backups: build ## Cinder's backup drivers restore Lockstep's chains, and Lockstep theirs: in a directory, Swift, S3 and Ceph; ARGS='-v -run Ceph/S3'
	$(INSTALL) $(BACKUP_STORES)
	$(MAKE) driver-rbd
	go test -count=1 -vet=off -tags=backups -timeout=25m ./cmd/internal/backups -rbd=$(CURDIR)/bin/lockstep-driver-rbd $(ARGS)
	go test -count=1 -vet=off -tags=backups -timeout=1h ./scripts/test/cinder/backups -bin=$(CURDIR)/bin/lockstep $(ARGS)
	scripts/test/openstack/cloud/run backups

#step 270 move; all: move; limit: 1h
.PHONY: move
move: build ## A real Cinder moves in and out again: first with a driver of files, then on Ceph under a real Nova; ARGS=-short leaves out newer Cinders, the cloud and Ceph
	$(INSTALL) $(CINDER_DATABASE)
	scripts/test/cinder/move/run -bin bin/lockstep
	$(TESTBACK)
ifeq ($(filter -short,$(ARGS)),)
	$(TESTBACK) -root trixie
	$(TESTBACK) -root forky
	$(INSTALL) $(CLOUD) $(BARBICAN)
	$(MAKE) ceph-programs
	bin/ceph-lab scripts/test/openstack/cloud/run move $(ARGS)
	$(INSTALL) chromium=chromium
	bin/ceph-lab scripts/test/openstack/cloud/run assess
endif
