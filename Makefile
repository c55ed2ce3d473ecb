# Short names for commands of go and .ci. The logic stays there, so Parley needs no make.
.PHONY: help demo build test slow seed play site lint generate ci nightly

SEED ?= 1

help: ## list these names
	@awk -F ':.*## ' '/^[a-z]+:/ { printf "make %-9s %s\n", $$1, $$2 }' Makefile

demo: ## run the whole system once
	go run ./cmd/parley demo

build: ## build parley and parleyd into this folder
	go build -o . ./cmd/parley ./cmd/parleyd

test: ## run the plain tests, which need only Go
	go test ./...

slow: ## run the slow tests too, which need Chromium and git
	go test -tags slow -timeout 40m ./...

seed: ## run one simulated world: make seed SEED=7
	go test ./sim -v -seed=$(SEED)

play: ## watch a simulated cluster in a browser, and try to break it
	go run ./cmd/parleysim play

site: ## write that page, with its simulator, as static files into dist/play
	go run ./cmd/parleysim play --static=dist/play

lint: ## run go vet, the linters and the type checker
	.ci/run vet lint

generate: ## write the generated code again
	go generate ./...

ci: ## run what CI checks for each change
	.ci/run

nightly: ## list the longer checks, or run some: make nightly PARTS="race storm"
	.ci/nightly $(or $(PARTS),--list)
