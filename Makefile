# `make help` lists the targets. There are two build profiles:
#   development  .build/debug: not optimized, with all runtime checks, and with warnings as errors
#   release      .build/release: optimized; the only one that benchmarks and packages accept

.DEFAULT_GOAL := run
# Every target is a command. This also keeps a file or folder of the same name, such as docs, from satisfying it.
MAKEFLAGS += --always-make

# scripts/clang compiles the C of other packages once for both profiles. jemalloc and huge pages make the compilers 15% faster.
SWIFT_BUILD = LD_PRELOAD=libjemalloc.so.2 MALLOC_CONF=thp:always,metadata_thp:always CC="$(CURDIR)/scripts/clang" swift build

# The compiler's checks of its own intermediate code change no instruction and take a quarter of the time.
# `make simulate` keeps them.
NO_VERIFIERS = $(foreach flag,-sil-verify-none -disable-sil-ownership-verifier -disable-ast-verifier -disable-llvm-verify,\
	-Xswiftc -Xfrontend -Xswiftc $(flag))

# A whole module compiles 40% faster than its files one by one, but a changed declaration then recompiles every module that
# imports it. With INCREMENTAL=1, the first build takes longer and later ones recompile only the affected files. Such a
# build is for editing, so it tolerates warnings.
WHOLE_MODULE = -Xswiftc -wmo -Xswiftc -num-threads -Xswiftc 1 -Xswiftc -disable-batch-mode \
	-Xswiftc -no-emit-module-separately-wmo

# Neither profile has debug information; a backtrace has function names without it. For a debugger, use `swift build`.
DEVELOPMENT = -debug-info-format none $(NO_VERIFIERS) $(if $(INCREMENTAL),,$(WHOLE_MODULE) -Xswiftc -warnings-as-errors)

# The binary contains Swift's runtime and exports no symbols, whose table would take 2 MB of memory. The linker needs a section
# for each function to order them. Exclusivity checks would cost 5% of the release's CPU time.
RELEASE = -c release --static-swift-stdlib -Xswiftc -gnone $(NO_VERIFIERS) \
	-Xswiftc -Xfrontend -Xswiftc -function-sections -Xlinker --no-export-dynamic -Xswiftc -enforce-exclusivity=unchecked

# With only one job for each core, the last large modules would be compiled one after the other.
JOBS = --jobs $$(($$(nproc) + 1))
RELEASE_BUILD = SYNOD_PROFILE=release $(SWIFT_BUILD) $(RELEASE) $(JOBS)

# Runs a system test or a benchmark with the release, even if the development build is newer.
WITH_RELEASE = SYNOD_BINARY="$${SYNOD_BINARY:-$(CURDIR)/.build/release/synod}"
SWIFT_TESTS = .build/debug/synodPackageTests.xctest --testing-library swift-testing

# Generated messages stay as their generator wrote them.
FORMATTED = $(filter-out %Protobuf,$(wildcard Sources/*/*)) Tests Package.swift \
	Benchmarks/Load/Sources Benchmarks/Load/Package.swift Benchmarks/Groups/Sources Benchmarks/Groups/Package.swift \
	Benchmarks/Clients/Sources Benchmarks/Clients/Package.swift Packaging/Client/Package.swift \
	Examples/Reporter/Sources Examples/Reporter/Tests Examples/Reporter/Package.swift

##@ Build and run

run: build ## Start a server from the development build, with its data in default.synod
	exec .build/debug/synod serve

lab: ## Build only the lab and serve its pages; LAB="--listen HOST:PORT"
	SYNOD_LAB=1 swift build --scratch-path .build-lab --product synod-lab $(DEVELOPMENT)
	exec .build-lab/debug/synod-lab lab serve $(LAB)

build: bootstrap ## Build .build/debug/synod, which is not optimized
	$(SWIFT_BUILD) $(DEVELOPMENT) --product synod

programs: build ## Also build synod-lab, synod-group and synod-sim beside it
	$(SWIFT_BUILD) $(DEVELOPMENT) --product synod-lab
	$(SWIFT_BUILD) $(DEVELOPMENT) --product synod-group
	$(SWIFT_BUILD) $(DEVELOPMENT) --product synod-sim
	$(SIMULATED_LIBC) -o .build/debug/libsimulated.so

release: bootstrap ## Build the optimized synod, synod-lab and synod-group in .build/release
	$(RELEASE_BUILD) --product synod
	$(RELEASE_BUILD) --product synod-lab
	$(RELEASE_BUILD) --product synod-group

package: release ## Make a Debian package and a tarball in .build-package
	scripts/package .build/release/synod .build-package

help: ## List these targets
	@awk -F ':.*## ' '/^##@/ { print "\n" substr($$0, 5) } /^[a-z-]+:.*## / { printf "  %-19s%s\n", $$1, $$2 }' Makefile

##@ Test

test: ## Lint, and run the Swift tests and the basic system tests in the development build
	@scripts/test basic

test-more: ## Run the remaining system tests on the development build
	@scripts/test more

test-release: ## Run the tests that need the release: sweeps, large model checks, deadlines and packages
	@scripts/test release

unit-tests: build-tests ## Run the Swift tests in the development build; TESTS=REGEX selects some
	$(SWIFT_TESTS) --no-parallel $(if $(TESTS),--filter '$(TESTS)')

core: ## Test only the cores, which need no package and no C library; TESTS=REGEX
	SYNOD_CORE=1 swift test --scratch-path .build-core $(DEVELOPMENT) $(if $(TESTS),--filter '$(TESTS)')

lab-tests: ## Test the cores, the models and the lab; TESTS=REGEX
	SYNOD_LAB=1 swift test --scratch-path .build-lab $(DEVELOPMENT) $(if $(TESTS),--filter '$(TESTS)')

lint: ## Check the format of Swift files, and the style and types of new Python files
	scripts/ruff check --quiet .
	scripts/mypy --no-error-summary
	swift format lint --strict --parallel --recursive $(FORMATTED)

check: lint build-all ## Lint, build everything and the benchmark programs, and check the layers
	scripts/mutations --list >/dev/null
	set -e; for package in Load Groups Clients; do \
		swift build --package-path Benchmarks/$$package --scratch-path .build-benchmarks/$$package $(DEVELOPMENT); done
	$(SWIFT_TESTS) --filter ArchitectureTests

##@ Long tests (docs/internals/testing.md describes them)

# These files have a target of their own below, or are part of `make conformance`.
OWN_TARGET = overload agent_fleet upgrade consul_programs etcd_end_to_end etcd_programs patroni zookeeper_programs
# These files test more with SYNOD_LONG_TESTS.
SHORTENED = examples installing simulation documented_commands lab_solver manual_tasks consul_hashicorp_agents \
	consul_gossip_sites nomad
long-tests: build-all release bootstrap-test ## Run the tests that the three tiers above leave out or shorten
	$(WITH_RELEASE) scripts/pytest --parallel -q -m long $(OWN_TARGET:%=--ignore-glob='*/test_%.py')
	SYNOD_LONG_TESTS=1 $(WITH_RELEASE) scripts/pytest $(SHORTENED:%=Tests/System/test_%.py)
	SYNOD_LONG_TESTS=1 $(SWIFT_TESTS) --no-parallel

CONFORMANCE = differential client_suites etcd_end_to_end patroni kubernetes etcd_programs consul_programs \
	zookeeper_programs zookeeper_differential zookeeper_suites zookeeper_tools zookeeper_curator
conformance: release bootstrap-test ## Run third-party clients and test suites in full
	SYNOD_LONG_TESTS=1 $(WITH_RELEASE) scripts/pytest -s $(CONFORMANCE:%=Tests/Conformance/test_%.py)

SEEDS ?= 2000
FROM ?= 1
simulate: simulate-3 simulate-5 simulate-members ## Simulate faults from SEEDS=2000 seeds, starting at FROM=1; try -j2
simulate-members: sweeper
	.build-lab/release/synod-lab simulate members --seeds $(SEEDS) --from $(FROM)
simulate-%: sweeper
	.build-lab/release/synod-lab simulate --seeds $(SEEDS) --from $(FROM) --processes $*

SWEEP = --seed $(FROM) --jobs $$(nproc) $(SIMULATE)
simulate-servers: simulator ## The same for whole servers with clients and operators; SIMULATE="--procedures wipe"
	.build/release/synod-sim --seeds $(SEEDS) $(SWEEP)

COVERAGE_SEEDS ?= 200
simulate-coverage: simulator ## Report which share of each module COVERAGE_SEEDS=200 of those execute
	SYNOD_PROFILE=coverage $(SWIFT_BUILD) --scratch-path .build-coverage $(RELEASE) $(JOBS) --product synod
	scripts/simulation-coverage .build/release/synod-sim .build-coverage/release/synod --seeds $(COVERAGE_SEEDS) $(SWEEP)

TORTURE_SECONDS ?= 3600
torture: release bootstrap-test ## Inject every kind of fault for TORTURE_SECONDS=3600; TORTURE="--faults kill,wipe"
	$(WITH_RELEASE) PYTHONPATH=Tests/System python3 -m torture faults --seconds $(TORTURE_SECONDS) $(TORTURE)

FLIPS ?= 1000
FLIP_PAIRS ?= 100
bit-flips: release bootstrap-test ## Damage one member's files FLIPS=1000 times, and two WALs FLIP_PAIRS=100 times
	$(WITH_RELEASE) PYTHONPATH=Tests/System python3 -m torture flips --flips $(FLIPS) --pairs $(FLIP_PAIRS) $(TORTURE)

FAULT_SECONDS ?= 120
faults: release bootstrap-test ## Kill leaders for FAULT_SECONDS=120
	FAULT_SECONDS=$(FAULT_SECONDS) $(WITH_RELEASE) scripts/pytest -s Tests/System/test_leader_faults.py

overload: release ## Flood three members that have little memory and few file descriptors
	$(WITH_RELEASE) scripts/pytest -s Tests/System/test_overload.py

recovery: release bootstrap-test ## Restore a week of archive from S3, and undo 1 GB in 512 MiB; needs root
	$(WITH_RELEASE) python3 -u Tests/System/recovery_at_scale.py $(RECOVERY)

FROM_COMMIT ?= HEAD~1
upgrade: release bootstrap-test ## Upgrade a cluster under load from FROM_COMMIT=HEAD~1, member by member
	rm -rf .build-earlier/tree && git clone -q . .build-earlier/tree && git -C .build-earlier/tree checkout -q $(FROM_COMMIT)
	swift build -c release --product synod -Xswiftc -gnone --package-path .build-earlier/tree --scratch-path .build-earlier/products
	SYNOD_TEST_EARLIER_BINARY=$(CURDIR)/.build-earlier/products/release/synod $(WITH_RELEASE) scripts/pytest -q -s \
		Tests/System/test_upgrade.py

MIGRATIONS ?= 100
migrations: release bootstrap-test ## Migrate MIGRATIONS=100 times from each source under faults, then at full size
	SYNOD_TEST_MIGRATIONS=$(MIGRATIONS) SYNOD_TEST_STORE_MB=1000 SYNOD_TEST_ZNODES=100000 $(WITH_RELEASE) scripts/pytest -q -s \
		Tests/System/test_migrate_faults.py Tests/System/test_migrate_kubernetes.py Tests/System/test_migrate_zookeeper.py \
		Tests/System/test_cutover_programs.py Tests/System/test_cutover_faults.py

unattended: release bootstrap-test ## Replace machines, move them and turn on TLS for 30 minutes; UNATTENDED="--server consul"
	$(WITH_RELEASE) python3 -u Tests/System/unattended.py $(UNATTENDED)

AGENTS ?= 200
agent-fleet: release ## Fail Consul servers beside AGENTS=200 client agents
	SYNOD_LONG_TESTS=1 SYNOD_TEST_AGENTS=$(AGENTS) $(WITH_RELEASE) scripts/pytest -s Tests/System/test_agent_fleet.py

GROUP_SECONDS ?= 60
group-faults: release ## Partition groups for GROUP_SECONDS=60 each; needs root
	swift build --package-path Benchmarks/Groups $(RELEASE)
	swift build --package-path Examples/ReplicatedMap --scratch-path .build-examples
	SYNOD_LONG_TESTS=1 SYNOD_GROUP_SECONDS=$(GROUP_SECONDS) $(WITH_RELEASE) scripts/pytest -s Tests/System/test_group_faults.py
	SYNOD_LONG_TESTS=1 $(WITH_RELEASE) scripts/pytest -s Tests/System/test_group_replacement.py Tests/System/test_group_members.py
	SYNOD_GROUP_SECONDS=$$((10 * $(GROUP_SECONDS))) $(WITH_RELEASE) scripts/pytest -s Tests/System/test_group_recovery.py

CLIENT_SEEDS ?= 1000
CLIENT_SECONDS ?= 600
client-tests: build-release-tests bootstrap-test ## Test the Swift client's package, CLIENT_SEEDS=1000 and CLIENT_SECONDS=600
	SYNOD_LONG_TESTS=1 $(WITH_RELEASE) scripts/pytest -s Tests/System/test_client_package.py
	SYNOD_CLIENT_SEEDS=$(CLIENT_SEEDS) $(SWIFT_TESTS) --filter RecipeFaultTests
	SYNOD_TEST_SECONDS=$(CLIENT_SECONDS) $(WITH_RELEASE) scripts/pytest -s Tests/System/test_swift_client.py

fuzz: bootstrap ## Fuzz each parser for FUZZ_SECONDS=600; FUZZ_TARGETS="json hcl"
	SYNOD_FUZZ_RUNTIME="$$(clang -print-file-name=libclang_rt.fuzzer_no_main-$$(uname -m).a)" \
		$(SWIFT_BUILD) --scratch-path .build-fuzz --product synod-fuzz
	scripts/fuzz .build-fuzz/debug/synod-fuzz .build-fuzz/runs

mutations: ## Check that the tests catch deliberate bugs; MUTATIONS="--area replica"
	scripts/mutations $(MUTATIONS)

##@ Benchmarks

bench: release load client-load ## Measure Synod beside etcd, ZooKeeper and Consul; BENCH="--sizes 1 --operations put"
	@scripts/bootstrap bench
	$(WITH_RELEASE) python3 -u Benchmarks/bench.py $(BENCH)

cost: release ## Count instructions, allocations and system calls per request; needs valgrind; COST="--earlier PROGRAM"
	$(WITH_RELEASE) python3 -u Benchmarks/cost.py $(COST)

group-bench: ## Measure multicast in groups of three; GROUP_BENCH="--beside COMMAND"
	swift build --package-path Benchmarks/Groups $(RELEASE)
	python3 -u Benchmarks/groups.py $(GROUP_BENCH)

##@ Generate (all but docs change tracked files)

format: ## Format the Swift sources
	swift format --in-place --recursive $(FORMATTED)

reference: programs ## Regenerate the pages of flags, ports, metrics, limits and Consul keys
	SYNOD_BINARY="$(CURDIR)/.build/debug/synod" scripts/reference

function-order: release load ## Regenerate the order of the release's functions; needs x86-64
	$(WITH_RELEASE) python3 -u Benchmarks/function_order.py Packaging/function-order.txt
	rm .build/release/synod
	$(RELEASE_BUILD) --product synod

DOCUMENTED = Automata LogicalTime Paxos Consensus GlobalSnapshot Multicast GroupCommunication Simulation \
	ModelChecking Linearizability SpaceTime Exploration
docs: bootstrap ## Write the libraries' API pages to .build-docs/pages and .build-docs-client/pages
	SYNOD_LAB=1 SYNOD_DOCS=1 swift package --scratch-path .build-docs \
		--allow-writing-to-directory .build-docs/pages generate-documentation \
		$(addprefix --target ,$(DOCUMENTED)) --enable-experimental-combined-documentation \
		--warnings-as-errors --output-path .build-docs/pages
	SYNOD_DOCS=1 swift package --scratch-path .build-docs-client \
		--allow-writing-to-directory .build-docs-client/pages generate-documentation \
		--target SynodClient --warnings-as-errors --output-path .build-docs-client/pages

# The steps that the targets above share.

bootstrap:
	@scripts/bootstrap

bootstrap-test:
	@scripts/bootstrap test

# The product is named, because `--build-tests` would also build the tools of other packages, which takes minutes.
build-tests: bootstrap
	$(SWIFT_BUILD) $(DEVELOPMENT) --product synodPackageTests

build-all: programs build-tests

# Package.swift says which Swift tests this profile has.
build-release-tests: simulator build-all
	@scripts/link-test-modules "$$(swift build -c release --show-bin-path)"
	$(RELEASE_BUILD) --product synodPackageTests

# SwiftPM would link this library with Swift's runtime, which must run above it.
SIMULATED_LIBC = clang -shared -fPIC -O2 -fno-strict-aliasing -Wall -Werror -Wl,-Bsymbolic,-z,now Sources/System/CSimulatedLibc/*.c
simulator: release
	$(RELEASE_BUILD) --product synod-sim
	$(SIMULATED_LIBC) -o .build/release/libsimulated.so

# Optimizing across modules halves the time of a simulation.
sweeper:
	SYNOD_LAB=1 swift build -c release --scratch-path .build-lab --product synod-lab \
		-Xswiftc -cross-module-optimization -Xswiftc -enforce-exclusivity=unchecked

load:
	$(SWIFT_BUILD) -c release --package-path Benchmarks/Load

client-load:
	swift build --package-path Benchmarks/Clients $(RELEASE)
