##@ Checks of the source
# cgo's output names the checkout that built it, and the linter reads the source from there. With
# -trimpath, checkouts share that output. This flag has no effect but to give each its own.
CGO_PACKAGES := ./driverhost/rbd/internal/native ./cmd/internal/backups/ceph/images
OWN_CGO       = $(foreach package,$(CGO_PACKAGES),-gcflags=$(package)=-D=$(firstword $(shell pwd | cksum)))

# Only the Ceph driver needs cgo, so the linter must be built without it.
#step 80 tags; ci: lint-tags
.PHONY: lint-tags
lint-tags: ## Static checks of the Go files that lint does not see: the Ceph driver, and the earlier log format
	$(INSTALL) $(LIBRBD)
	go vet -tags=earlierformat ./fsm/...
	lint=$$($(subst tool ,tool -n ,$(LINT))); CGO_ENABLED=1 GOFLAGS='$(GOFLAGS) $(OWN_CGO)' $$lint run --build-tags=ceph,pacific \
		./driverhost/rbd/... ./cmd/lockstep-driver-rbd ./cmd/internal/backups/ceph/images

#step 90 scripts; ci: lint-scripts
.PHONY: lint-scripts
lint-scripts: ## Lint JavaScript, new Python and shell files, and check the types of new Python source
	$(INSTALL) /usr/bin/flake8=flake8 /usr/bin/mypy=mypy shellcheck=shellcheck
	scripts/dev/lint/test
	scripts/dev/lint/run
	scripts/dev/lint/javascript

#step 100 ansible; ci: lint-ansible
.PHONY: lint-ansible
lint-ansible: ## Lint the role, its playbook and the inventories
	$(INSTALL) ansible-lint=ansible-lint
	yamllint --strict -c scripts/ansible/.yamllint scripts/ansible scripts/test/operator/deploy
	cd scripts/ansible && LC_ALL=C.UTF-8 ansible-lint --offline --strict --nocolor deploy.yml guards.yml roles/lockstep roles/lockstep_guard </dev/null 2>&1 | cat

# The race detector needs a C compiler with its headers, and not every platform
# has it. Building the one package that needs all of that asks Go itself.
#step 10 toolchain; static; ci: race-check
.PHONY: race-check
race-check:
	CGO_ENABLED=1 go build -race runtime/cgo

#step 60 format; static; ci: fmt-check
.PHONY: fmt-check
fmt-check:
	$(LINT) fmt --diff $(PKG)

#step 40 generated; static; ci: generate-check
.PHONY: generate-check
generate-check:
	$(PROTOGEN) -check $(PROTO) driverhost/python/lockstep_driver

#step 20 tidy; static; ci: tidy-check
.PHONY: tidy-check
tidy-check:
	go mod tidy -diff
	go mod tidy -C scripts/bench/peers -diff

.PHONY: race-quick
race-quick: ## The part of make race that CI runs: the packages that start goroutines
	$(TESTRUN) race-quick '$(TESTFLAGS)' $(PKG)

#step 340 sweeps; all: race-sweeps SHUFFLE=1
.PHONY: race-sweeps
race-sweeps: ## The slow tests that make race leaves out, and the searches at full length, under the race detector
	$(TESTRUN) race-sweeps '$(TESTFLAGS)' $(PKG)

#step 350 cache; all: cache-check
.PHONY: cache-check
cache-check: ## Fail if a test of make test depends on a file that Go's test cache does not see
	$(INSTALL) strace=strace
	$(TESTRUN) cache-check '$(TESTFLAGS)' $(PKG)

.PHONY: cover
cover: ## Coverage of all packages by all tests
	@mkdir -p bin
	go test -count=1 -coverpkg=./... -coverprofile=bin/cover.out -timeout=$(TIMEOUT) $(PKG)
	go tool cover -func=bin/cover.out | tail -1

.PHONY: vuln
vuln: ## Known vulnerabilities (asks the Go vulnerability database)
	go tool -modfile=scripts/dev/tools/go.mod govulncheck $(PKG)
