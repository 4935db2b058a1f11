##@ OpenStack
#: Values of Nova's images_type with which stack runs
IMAGES_TYPES ?= rbd qcow2
#: The stories of stack-stories
STORIES ?= repairs tenants controllers history owners
#: The Debian in whose root stack and the stack-* targets run: trixie or sid
DEBIAN ?= trixie

#step 390 clients; all: clients
.PHONY: clients
clients: build ## OpenStack's own cinder and openstack, installed from Debian's packages, against three nodes; also with Lockstep's plugin
	$(INSTALL) $(OPENSTACK_CLIENTS) $(WHEEL) $(PYTHON_LIBRARIES)/pip=python3-pip
	go test -count=1 -run=OpenstackSends ./cmd/internal/cli/openrc -openstack="$$(command -v openstack)"
	$(TESTCLIENTS) $(ARGS)

# Three commands at a time, since each Python client occupies a whole processor.
TESTCLIENTS := go test -count=1 -tags=clients -parallel=3 -timeout=15m ./scripts/test/openstack/clients -bin=$(CURDIR)/bin/lockstep

#step 400 keystone; all: keystone
.PHONY: keystone
keystone: build ## Tokens of a real Keystone and the clients of its users, all installed from Debian's packages first; ARGS=-short leaves out the clients and the guides
	$(INSTALL) $(KEYSTONE_USERS)
	scripts/test/openstack/keystone/run go test -count=1 -tags=keystone -run=RealKeystone -v ./api/auth
ifeq ($(filter -short,$(ARGS)),)
	scripts/test/openstack/keystone/run $(TESTCLIENTS) -keystone -short $(ARGS)
	scripts/test/openstack/keystone/run go test -count=1 -tags=keystone ./scripts/test/openstack/keystone -bin=$(CURDIR)/bin/lockstep
endif

#step 430 images; all: images
.PHONY: images
images: ## Stage sound and hostile images with the real qemu-img
	$(INSTALL) qemu-img=qemu-utils
	go test -count=1 -tags=qemu ./cmd/internal/node/staging

#step 450 tempest; all: tempest
.PHONY: tempest
tempest: build ## OpenStack's own tests of the volume API, in a small cloud, before and after a failover
	$(INSTALL) $(CLOUD) $(BARBICAN) $(PYTHON_LIBRARIES)/tempest=tempest $(PYTHON_LIBRARIES)/cinder_tempest_plugin=cinder-tempest-plugin
	scripts/test/openstack/cloud/run tempest $(ARGS)

#step 460 nova; all: nova
.PHONY: nova
nova: ceph-programs ## A real Nova and Glance use volumes in files and in Ceph, also through a crash and a failover; ARGS='-run ceph:.*image -hold'
	$(INSTALL) $(CLOUD) $(BARBICAN) $(CEPH_CLUSTER) $(PYTHON_LIBRARIES)/libvirt.py=python3-libvirt virt-qemu-run=libvirt-daemon-driver-qemu qemu-system-x86_64=qemu-system-x86
	bin/ceph-lab scripts/test/openstack/cloud/run nova $(ARGS)

#step 440 horizon; all: horizon
.PHONY: horizon
horizon: build ## Horizon's real pages list, create, extend and snapshot volumes
	$(INSTALL) $(CLOUD) $(PYTHON_LIBRARIES)/horizon=python3-django-horizon
	scripts/test/openstack/cloud/run horizon

#step 280 follow; all: follow; limit: 2h
.PHONY: follow
follow: build ## The servers of a real Nova follow failovers and failbacks, in two zones and in one, also through kills; ARGS=-short is a quick form
	$(INSTALL) $(CLOUD)
	go build -o bin/terraform-requests ./scripts/test/openstack/terraform
ifeq ($(filter -short,$(ARGS)),)
	$(INSTALL) $(BARBICAN)
	$(MAKE) ceph-programs
	bin/ceph-lab scripts/test/openstack/cloud/run follow $(ARGS)
	$(if $(ARGS),,bin/ceph-lab scripts/test/openstack/cloud/run follow -run retention)
else
	scripts/test/openstack/cloud/run follow $(ARGS)
endif

# The first seed runs on Ceph, and the others on the file driver.
OUTAGE_SEEDS ?= 1 2 3 4 5 6 7 8 9 10

#step 470 decide; all: decide bench-guards; limit: 3h
.PHONY: decide
decide: ceph-programs ## A policy fails over by itself: in 10,000 histories, between network namespaces, and under a real Nova on Ceph
	$(INSTALL) $(FENCED_HOSTS)
	go test -count=1 -timeout=0 ./cmd/internal/node/auto ./cmd/internal/guard/host -histories=10000
	go build -o bin/guard-standin ./cmd/internal/guard/standin/main.go
	go test -count=1 -tags=decide -timeout=1h ./scripts/test/openstack/decide -bin=$(CURDIR)/bin/lockstep
	bin/ceph-lab scripts/test/openstack/cloud/run decide
	bin/ceph-lab -default-timings scripts/test/openstack/cloud/run outages -seed=$(firstword $(OUTAGE_SEEDS))
	for seed in $(wordlist 2,$(words $(OUTAGE_SEEDS)),$(OUTAGE_SEEDS)); do scripts/test/openstack/cloud/run outages -seed=$$seed || exit; done

.PHONY: stack-programs
stack-programs: build
	$(INSTALL) $(LIBRBD) mmdebstrap=mmdebstrap ip=iproute2
	CGO_ENABLED=1 go build -tags=ceph,pacific -o bin/ ./cmd/lockstep-driver-rbd
	go build -o bin/ceph-lab ./scripts/testenv/ceph

REALCLOUD = DEBIAN=$(DEBIAN) scripts/test/openstack/cloud/stack $(ARGS)

#step 290 stack; all: stack stack-disks stack-stories stack-guards; limit: 4h
.PHONY: stack
stack: stack-programs ## Linux guests on Nova's libvirt driver, with OVN and Ceph, go through failovers and failbacks; needs root
	for images in $(IMAGES_TYPES); do $(REALCLOUD) stack -images=$$images; done

.PHONY: stack-disks
stack-disks: stack-programs ## In the cloud of make stack, instances that boot from an image go through failovers with their disks, in each of MODES; needs root
	for mode in $(MODES); do $(REALCLOUD) disks -mirroring=$$mode; done

.PHONY: stack-stories
stack-stories: stack-programs ## In the cloud of make stack, each of STORIES: moves fail, tenants work through a site loss, the controllers are lost, a site is replaced, and an owner restores her instance; needs root
	$(INSTALL) $(PYTHON_LIBRARIES)/setuptools=python3-setuptools $(PYTHON_LIBRARIES)/wheel=python3-wheel
	scripts/packages/build-plugin 0 bin/plugin
	for story in $(STORIES); do $(REALCLOUD) $$story; done

.PHONY: stack-guards
stack-guards: stack-programs ## In the cloud of make stack, guards stop the guests of an isolated site, and a policy recovers them, for each of IMAGES_TYPES; needs root
	go build -o bin/guard-standin ./cmd/internal/guard/standin/main.go
	for images in $(IMAGES_TYPES); do $(REALCLOUD) guards -images=$$images; done
