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

##@ Everyday
#: Packages to test, lint, fuzz and measure
PKG ?= ./...
#: Longest time for the tests of one package
TIMEOUT ?= 20m
#: Seed of the order of the tests, or "on" for a new one; with it, make test uses no cached results
SHUFFLE ?=
# Four packages run at once, so that tests which compute fill the pauses of those which wait.
TESTFLAGS = -vet=off -p=4 -timeout=$(TIMEOUT) $(if $(SHUFFLE),-count=1 -shuffle=$(SHUFFLE))
TESTRUN  := go run ./scripts/dev/testrun
#: Flags for the program or the tests of a suite, as in make twin ARGS=-short
ARGS ?=

#step 30 build; static; ci: build
.PHONY: build
build: ## Build bin/lockstep
	$(GOBUILD) -o $(BIN)/ ./cmd/lockstep

.PHONY: install
install: ## Install lockstep into Go's bin directory, or into GOBIN
	go install $(STAMP) ./cmd/lockstep

# Linking takes much of the time of these targets, and less with fewer garbage collections.
test race race-quick searches: export GOGC := 400

#step 120 test; ci: test SHUFFLE=1
.PHONY: test
test: ## The tests of all Go packages, with short searches; repeats only what a change affects
	go test -short $(TESTFLAGS) $(PKG)

#step 140 race; ci: race-quick SHUFFLE=1 PKG='./raftnode/... ./driverhost/worker ./...'; all: race SHUFFLE=1
.PHONY: race
race: ## The same under the race detector
	$(TESTRUN) race '$(TESTFLAGS)' $(PKG)

#step 130 searches; ci: searches SHUFFLE=1
.PHONY: searches
searches: ## The random searches and exhaustive sweeps of make test, at full length
	$(TESTRUN) searches '$(TESTFLAGS)' $(PKG)

#step 70 lint; static; ci: lint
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
	go run ./scripts/dev/schemagen
	go run ./cmd/internal/cli/manual -references

#step 300 demo; all: demo
.PHONY: demo
demo: build ## Three nodes, real files, kill -9, failover and failback, in a minute
	go run ./scripts/demo -bin bin/lockstep

.PHONY: check
check: ## What CI runs: a fixed list of steps
	.ci/run

.PHONY: check-all
check-all: ## Every suite once, for hours; resumes where it stopped; ARGS=-k goes on after a failure
	.ci/run -all $(ARGS)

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

# All other targets are next to their programs. A line that begins with #step makes a target a step of
# make check or make check-all: see scripts/dev/gate/steps.go.
include scripts/dev/targets.mk
include scripts/testenv/targets.mk
include scripts/test/core/targets.mk
include scripts/test/drivers/targets.mk
include scripts/test/cinder/targets.mk
include scripts/test/openstack/targets.mk
include scripts/test/operator/targets.mk
include scripts/packages/targets.mk
include scripts/bench/targets.mk
