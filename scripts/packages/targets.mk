##@ Packages
#: Image on which container-image builds; empty: the stable Debian
BASE ?=

# The only program that needs cgo, for Ceph's own libraries.
.PHONY: driver-rbd
driver-rbd: ## Build bin/lockstep-driver-rbd, which needs librbd-dev and a C compiler
	CGO_ENABLED=1 $(GOBUILD) -tags=ceph,pacific -o $(BIN)/ ./cmd/lockstep-driver-rbd

.PHONY: packages
packages: ## Packages for Debian and RPM of this machine's kind, and the plugin for openstack, in bin/packages; needs python3-setuptools and python3-wheel
	rm -f bin/packages/lockstep[_-][0-9]* bin/packages/*lockstep[_-]openstack*
	scripts/packages/build '$(VERSION)' "$$(go env GOARCH)" bin/packages deb rpm
	scripts/packages/build-plugin '$(VERSION)' bin/packages deb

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

#step 580 release; all: release release-test VERSION=v0.0.0
.PHONY: release
release: ## Programs and packages of VERSION for amd64 and arm64, with checksums, in bin/release
	$(INSTALL) $(WHEEL)
	scripts/packages/release '$(VERSION)'

.PHONY: release-test
release-test: ## After make release: install and start the RPM, and run the agent in the container image
	$(INSTALL) rpm=rpm buildah=buildah
	scripts/packages/release-test

#step 550 install; all: install-test
.PHONY: install-test
install-test: ## Install, start, upgrade, remove and purge the package with dpkg, in a root of its own
	$(INSTALL) $(LIBRBD) rpm=rpm jq=jq curl=curl
	scripts/packages/version-test
	scripts/packages/test

#step 560 systemd; all: systemd-test
.PHONY: systemd-test
systemd-test: ## Boot a container with systemd, installed from Debian's packages, and run the package's unit there
	$(INSTALL) $(SYSTEMD_HOST)
	scripts/packages/systemd-test
