##@ What an operator does and sees
#: Previous lockstep from which disaster upgrades; empty: this source, with one log format less
EARLIER ?=
#: Folder that readme writes to
INTO ?= .

.PHONY: disaster-programs
disaster-programs: build previous-program
	$(subst version=,version=earlier-,$(GOBUILD)) -tags=earlierformat -o bin/lockstep-earlier ./cmd/lockstep

#step 310 disaster; all: disaster ARGS=-parallel=4
.PHONY: disaster
disaster: disaster-programs ## Lose disks, nodes and the whole deployment, and bring it back with the commands of docs/runbooks.md and docs/failover.md; upgrade and roll back
	$(INSTALL) $(PYTHON_DRIVER)
	go test -count=1 -tags=disaster -timeout=25m -v ./scripts/test/operator/disaster -bin=$(CURDIR)/bin/lockstep -earlier=$(or $(EARLIER),$(CURDIR)/bin/lockstep-earlier) -previous=$(CURDIR)/bin/lockstep-previous $(ARGS)

#step 510 terminal; all: terminal
.PHONY: terminal
terminal: build ## Compare what an operator sees at a terminal with the truth, through seven disasters and home again
	$(INSTALL) tmux=tmux
	go test -count=1 -tags=terminal -timeout=10m ./scripts/test/operator/terminal -bin=$(CURDIR)/bin/lockstep $(ARGS)

.PHONY: browser
browser: build
	$(INSTALL) chromium=chromium
	scripts/test/operator/ui/install
	cp scripts/test/operator/ui/*.mjs bin/ui

#step 490 ui; all: ui
.PHONY: ui
ui: browser ## The web pages of three nodes in a real browser; screenshots in bin/ui
	go test -count=1 -tags=ui -timeout=25m -v ./scripts/test/operator/ui -bin=$(CURDIR)/bin/lockstep -dir=$(CURDIR)/bin/ui $(ARGS)

#step 500 readme; all: readme readme-test INTO=bin/ui
.PHONY: readme
readme: browser ## Take the README's picture and its output of a failover anew
	scripts/test/operator/ui/readme '$(INTO)'

.PHONY: readme-test
readme-test: ## Type the commands of the README and the Ceph tutorial, on three hosts with systemd and real Ceph
	$(INSTALL) $(DEPLOYED_HOSTS) $(CEPH_CLUSTER)
	go build -o bin/ceph-lab ./scripts/testenv/ceph
	go tool -n -modfile=scripts/dev/tools/packages.mod nfpm >/dev/null && go mod download # the lab has no network
	scripts/test/operator/deploy/hosts bin/ceph-lab -address 192.0.2.254 scripts/test/operator/deploy/readme

#step 480 openapi; all: openapi
.PHONY: openapi
openapi: build ## Lint the description of the API, and call a node with clients that are generated from it
	@mkdir -p bin/openapi
	cp -r scripts/test/operator/openapi/. bin/openapi
	rm bin/openapi/openapi_test.go # or it would be a package of this module
	npm ci --prefix bin/openapi --engine-strict --ignore-scripts --no-audit --no-fund --loglevel=error
	go test -count=1 -tags=openapi -timeout=8m ./scripts/test/operator/openapi -bin=$(CURDIR)/bin/lockstep -dir=$(CURDIR)/bin/openapi

#step 570 deploy; all: deploy-test; limit: 1h
.PHONY: deploy-test
deploy-test: ansible-test container-test ## Deploy as clouds do: with Ansible, and in containers

.PHONY: ansible-test
ansible-test: ## The playbook installs, changes and upgrades hosts with systemd, and refuses what is unsafe
	$(INSTALL) $(DEPLOYED_HOSTS)
	rm -rf bin/deploy
	scripts/packages/build '$(VERSION)' "$$(go env GOHOSTARCH)" bin/deploy/new deb
	scripts/packages/build-previous bin/deploy/old deb
	scripts/test/operator/deploy/hosts scripts/test/operator/deploy/test $(ARGS)
	scripts/test/operator/deploy/hosts scripts/test/operator/deploy/guard bin/deploy/new/lockstep_*.deb

#step 520 monitoring; all: monitoring
.PHONY: monitoring
monitoring: build ## Test the alert rules and the dashboard, with a Prometheus that watches three nodes
	$(INSTALL) $(PYTHON_DRIVER) promtool=prometheus
	promtool test rules scripts/monitoring/rules_test.yaml
	go test -count=1 -tags=monitoring -timeout=5m ./scripts/monitoring -bin=$(CURDIR)/bin/lockstep $(ARGS)
