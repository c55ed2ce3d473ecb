# Shortcuts for go and .ci commands. Keep the logic there, so that make stays optional.
.PHONY: help demo build test slow seed play site docs lint generate changed ci nightly

SEED ?= 1

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z]+:/ { printf "make %-9s %s\n", $$1, $$2 }' Makefile

demo: ## run three servers and kill the leader during a chat
	go run ./cmd/parley demo

build: ## build parley and parleyd into this directory
	go build -o . ./cmd/parley ./cmd/parleyd

test: ## run the plain tests, which need only Go
	. .ci/flags.sh && go test ./...

slow: ## run the slow tests too, which need Chromium and git
	. .ci/flags.sh && go test -tags slow -timeout 40m ./...

seed: ## run one simulation: make seed SEED=7
	go test ./sim -v -seed=$(SEED)

play: ## start the simulator playground
	go run ./cmd/parleysim play

site: ## build the playground as a static site in dist/play
	go run ./cmd/parleysim play --static=dist/play

docs: ## build the manual as a searchable site in dist/docs (needs mdbook or micromamba)
	.ci/with mdbook go run -C tools ./docsite

lint: ## run go vet, the linters and the type checker
	.ci/run vet lint

generate: ## regenerate the protobuf code and types
	go generate ./...

changed: ## check only what differs from main
	.ci/run --changed

ci: ## run the checks that CI runs on every change
	.ci/run

nightly: ## list the longer checks, or run some: make nightly PARTS="race storm"
	.ci/nightly $(or $(PARTS),--list)
