# run | package | test | conformance | core | lab | lint | check | simulate | mutations | bench | format | docs | reference
# Also long-tests, client-tests, faults, torture, bit-flips, migrations, fuzz, overload, agent-fleet and upgrade, and the targets that these depend on.
# `check` and `test` never change tracked files; `format`, `reference` and `function-order` do.

.DEFAULT_GOAL := run
.PHONY: run package test tests long-tests client-tests conformance core lab lint check simulate simulate-members sweeper mutations bench load client-load group-bench faults torture bit-flips migrations group-faults fuzz overload agent-fleet upgrade format docs reference function-order bootstrap release release-tests

# Everything that swift-format holds in form; generated messages are as their generator wrote them.
FORMATTED = $(filter-out %Protobuf,$(wildcard Sources/*/*)) Tests Package.swift \
	Benchmarks/Load/Sources Benchmarks/Load/Package.swift Benchmarks/Groups/Sources Benchmarks/Groups/Package.swift \
	Benchmarks/Clients/Sources Benchmarks/Clients/Package.swift Packaging/Client/Package.swift \
	Examples/Reporter/Sources Examples/Reporter/Tests Examples/Reporter/Package.swift

# What is measured is the release, also where a debug build is newer.
SHIPPED = SYNOD_BINARY="$${SYNOD_BINARY:-$(CURDIR)/.build/release/synod}"

# The C and C++ of other people's libraries, some ten minutes of one core, is compiled once for debug and release builds.
# The compilers take a tenth less time with jemalloc, which the server needs anyway. Huge pages save another twentieth.
SWIFT_BUILD = LD_PRELOAD=libjemalloc.so.2 MALLOC_CONF=thp:always,metadata_thp:always CC="$(CURDIR)/scripts/clang" swift build

# A module is compiled as a whole, which from cold takes a quarter less time than file by file.
# By default, a second process would check its declarations again to write the module file.
DEBUG_FLAGS = -Xswiftc -wmo -Xswiftc -num-threads -Xswiftc 1 -Xswiftc -disable-batch-mode \
	-Xswiftc -no-emit-module-separately-wmo

# Serves on etcd's default ports, with its data in default.synod.
run: release
	exec .build/release/synod serve

# Without debug information, which takes a third of the time; a backtrace has names all the same. That no variable is
# changed by two at once is checked in debug builds; here the checks would take a twentieth of the processor's time.
# Swift's own libraries are a part of the program, which runs where there is no Swift, and calls them without a detour.
# Toolchains for Linux check their own intermediate code after every pass. The checks change no instruction and take
# three tenths of the time; `make check` and `make simulate` keep them.
UNVERIFIED = $(foreach flag,-sil-verify-none -disable-sil-ownership-verifier -disable-ast-verifier -disable-llvm-verify,\
	-Xswiftc -Xfrontend -Xswiftc $(flag))
# The program exports no symbols: their table would take 4 MB of the file and 2 MB of memory.
RELEASE_FLAGS = --static-swift-stdlib -Xswiftc -gnone -Xswiftc -enforce-exclusivity=unchecked $(UNVERIFIED) \
	-Xlinker --no-export-dynamic
# With one job for each core, the last large modules would be compiled one after the other.
RELEASE_BUILD = SYNOD_TESTABLE_RELEASE=1 $(SWIFT_BUILD) -c release --jobs $$(($$(nproc) + 1)) $(RELEASE_FLAGS)
release: bootstrap
	$(RELEASE_BUILD) --product synod

# The Swift tests, linked with the object files of the release binary.
release-tests: bootstrap
	@scripts/link-test-modules "$$(swift build -c release --show-bin-path)"
	$(RELEASE_BUILD) --product synodPackageTests

# What people install, in .build-package: a Debian package and a tarball.
package: release
	scripts/package .build/release/synod .build-package

bootstrap:
	@scripts/bootstrap

# Builds the release and tests it: unit tests, simulations, system tests and third-party clients. It installs what it needs.
test:
	@scripts/test

# The Swift tests in a debug build. By name, as a build of everything makes the tools of other packages too, which takes minutes.
# The compiler's checks of itself would add a quarter to the time. The index must stay: SwiftPM finds the tests in it.
# Debug information would add a tenth. A trap prints its file and line without it; for a debugger, use `swift test`.
tests: bootstrap
	$(SWIFT_BUILD) --product synodPackageTests $(DEBUG_FLAGS) $(UNVERIFIED) -Xswiftc -gnone

# The system tests that `make test` leaves out or shortens. Then the Swift tests in their full forms and in a debug build,
# which also checks exclusive access and the bounds of unsafe buffers.
long-tests: tests release
	@scripts/bootstrap test
	$(SHIPPED) scripts/pytest --parallel -q -m long
	$(SHIPPED) python3 -u Tests/System/examples.py
	$(SHIPPED) python3 -u Tests/System/simulation.py
	$(SHIPPED) python3 -u Tests/System/documented_commands.py --long
	SYNOD_LONG_TESTS=1 $(SHIPPED) scripts/pytest Tests/System/test_lab_solver.py Tests/System/test_manual_tasks.py
	SYNOD_LONG_TESTS=1 .build/debug/synodPackageTests.xctest --testing-library swift-testing --no-parallel

# The Swift client as users get it, with its traits and the example service. Then its recipes under CLIENT_SEEDS seeds of
# faults each, and one client with 1,000 watches and 1,000 lock waiters through CLIENT_SECONDS of killed and frozen members.
CLIENT_SEEDS ?= 1000
CLIENT_SECONDS ?= 600
client-tests: release release-tests
	@scripts/bootstrap test
	SYNOD_LONG_TESTS=1 $(SHIPPED) scripts/pytest -s Tests/System/test_client_package.py
	SYNOD_CLIENT_SEEDS=$(CLIENT_SEEDS) .build/release/synodPackageTests.xctest --testing-library swift-testing --filter RecipeFaultTests
	$(SHIPPED) python3 -u Tests/System/swift_client.py --seconds $(CLIENT_SECONDS)

# Other people's clients and suites, each whole: `make test` runs a fair part of those that take long.
CONFORMANCE = differential client_suites etcd_end_to_end patroni kubernetes etcd_programs consul_programs zookeeper_programs zookeeper_differential zookeeper_suites zookeeper_tools zookeeper_curator
conformance: release
	@scripts/bootstrap test
	set -e; for each in $(CONFORMANCE); do $(SHIPPED) python3 -u Tests/Conformance/$$each.py; done

# The cores alone, without a network stack or a C library.
core:
	SYNOD_CORE=1 swift test --scratch-path .build-core $(DEBUG_FLAGS)

# The cores and what studies them: models, scenarios, checkers; and that what programs use of them is still there.
lab:
	SYNOD_LAB=1 swift test --scratch-path .build-lab $(DEBUG_FLAGS)
	python3 Tests/System/public_interface.py --build .build-lab

# Checks the format of all Swift files, and the style and types of new Python files. `make test` and `make check` start with it.
lint:
	scripts/ruff check --quiet .
	scripts/mypy --no-error-summary
	swift format lint --strict --parallel --recursive $(FORMATTED)

# Form, warnings and floors, and that what `mutations` is to change is there.
check: bootstrap lint
	scripts/mutations --list >/dev/null
	for product in synodPackageTests synod synod-lab; do SYNOD_STRICT=1 $(SWIFT_BUILD) --product $$product $(DEBUG_FLAGS) || exit; done
	SYNOD_STRICT=1 swift build -c release --package-path Benchmarks/Load
	SYNOD_STRICT=1 swift build -c release --package-path Benchmarks/Groups
	SYNOD_STRICT=1 swift build -c release --package-path Benchmarks/Clients
	SYNOD_CORE=1 swift test --scratch-path .build-core $(DEBUG_FLAGS) --filter ArchitectureTests

# Deliberate errors, one after the other, each of which must be caught. MUTATIONS narrows it: MUTATIONS="--area replica".
mutations:
	scripts/mutations $(MUTATIONS)

# SEEDS runs of clusters of three and of five replicas and of whole members, with faults of every kind, each drawn from
# its seed; two at once with `make -j2`. Optimised across modules, which halves the time of a run,
# and without looking for overlapping access, which the debug builds of the tests do.
SEEDS ?= 2000
FROM ?= 1
simulate: simulate-3 simulate-5 simulate-members
simulate-members: sweeper
	.build-lab/release/synod-lab simulate members --seeds $(SEEDS) --from $(FROM)
simulate-%: sweeper
	.build-lab/release/synod-lab simulate --seeds $(SEEDS) --from $(FROM) --processes $*
sweeper:
	SYNOD_LAB=1 swift build -c release --scratch-path .build-lab --product synod-lab \
		-Xswiftc -cross-module-optimization -Xswiftc -enforce-exclusivity=unchecked

# The same load on Synod and on each etcd that is here. BENCH narrows it: BENCH="--sizes 1 --operations put".
# BENCH="--etcd BINARY --zookeeper FOLDER --consul BINARY" measures other versions of those servers.
bench: release load client-load
	@scripts/bootstrap bench
	$(SHIPPED) python3 -u Benchmarks/bench.py $(BENCH)

# The generator of the bench's load on many keys.
load:
	$(SWIFT_BUILD) -c release --package-path Benchmarks/Load

# The bench's load by SynodClient.
client-load:
	swift build -c release --package-path Benchmarks/Clients $(RELEASE_FLAGS)

# Groups of three that multicast as much as they can. GROUP_BENCH="--beside COMMAND" measures another system in turns.
group-bench:
	swift build -c release --package-path Benchmarks/Groups $(RELEASE_FLAGS)
	python3 -u Benchmarks/groups.py $(GROUP_BENCH)

# Two minutes of killing leaders; the short form is a part of `make test`.
FAULT_SECONDS ?= 120
faults: release
	@scripts/bootstrap test
	$(SHIPPED) python3 -u Tests/System/leader_faults.py --seconds $(FAULT_SECONDS)

# Three members with clients of all four APIs under every kind of fault. TORTURE="--seed 7 --faults kill,wipe" narrows it.
TORTURE_SECONDS ?= 3600
torture: release
	@scripts/bootstrap test
	$(SHIPPED) PYTHONPATH=Tests/System python3 -m torture faults --seconds $(TORTURE_SECONDS) $(TORTURE)

# FLIPS trials that change one byte on one member, and FLIP_PAIRS that damage different WAL records on two members.
FLIPS ?= 1000
FLIP_PAIRS ?= 100
bit-flips: release
	@scripts/bootstrap test
	$(SHIPPED) PYTHONPATH=Tests/System python3 -m torture flips --flips $(FLIPS) --pairs $(FLIP_PAIRS) $(TORTURE)

# MIGRATIONS live migrations under faults, then a Kubernetes control plane with a store of 1 GB and an ensemble with 100,000 znodes.
MIGRATIONS ?= 100
migrations: release
	@scripts/bootstrap test
	SYNOD_TEST_MIGRATIONS=$(MIGRATIONS) SYNOD_TEST_STORE_MB=1000 SYNOD_TEST_ZNODES=100000 $(SHIPPED) scripts/pytest -q -s \
		Tests/System/test_migrate_faults.py Tests/System/test_migrate_kubernetes.py Tests/System/test_migrate_zookeeper.py

# Groups on sockets, of three and five members, in every order, and the replicated maps, GROUP_SECONDS each. Takes root.
GROUP_SECONDS ?= 60
group-faults: release
	swift build -c release --package-path Benchmarks/Groups $(RELEASE_FLAGS)
	swift build --package-path Examples/ReplicatedMap --scratch-path .build-examples
	$(SHIPPED) python3 -u Tests/System/group_faults.py --seconds $(GROUP_SECONDS)
	SYNOD_LONG_TESTS=1 $(SHIPPED) scripts/pytest -s Tests/System/test_group_replacement.py Tests/System/test_group_members.py

# libFuzzer on each parser, for FUZZ_SECONDS of CPU time each (default 600). FUZZ_TARGETS="json hcl" selects targets.
# The build is a debug build, because only that checks the bounds of unsafe buffers.
fuzz: bootstrap
	SYNOD_FUZZ_RUNTIME="$$(clang -print-file-name=libclang_rt.fuzzer_no_main-$$(uname -m).a)" \
		$(SWIFT_BUILD) --scratch-path .build-fuzz --product synod-fuzz
	scripts/fuzz .build-fuzz/debug/synod-fuzz .build-fuzz/runs

# Floods a cluster of three members that have little memory and few file descriptors, while normal clients use it.
overload: release
	$(SHIPPED) python3 -u Tests/System/overload.py

# Three Consul servers and 200 client agents, while each server is frozen, killed and wiped. FLEET="--agents 20" narrows it.
agent-fleet: release
	$(SHIPPED) python3 -u Tests/System/agent_fleet.py --beside-consul $(FLEET)

# A cluster of three under load goes from the program of an earlier commit to this one, process by process.
FROM_COMMIT ?= HEAD~1
upgrade: release
	@scripts/bootstrap test
	rm -rf .build-earlier/tree && git clone -q . .build-earlier/tree && git -C .build-earlier/tree checkout -q $(FROM_COMMIT)
	swift build -c release --product synod -Xswiftc -gnone --package-path .build-earlier/tree --scratch-path .build-earlier/products
	$(SHIPPED) python3 -u Tests/System/upgrade.py --from .build-earlier/products/release/synod

format:
	swift format --in-place --recursive $(FORMATTED)

# Regenerates flags.md, ports.md, metrics.md and limits.md in docs/reference from the release binary.
reference: release
	$(SHIPPED) scripts/reference

# Regenerates the order in which the linker places the release's functions, and links the release again. Needs x86-64.
function-order: release load
	$(SHIPPED) python3 -u Benchmarks/function_order.py Packaging/function-order.txt
	rm .build/release/synod
	$(RELEASE_BUILD) --product synod

# Pages that are written from the sources: those of the public libraries, which
# are not part of the tree and lie in .build-docs/pages and .build-docs-client/pages.
DOCUMENTED = Automata LogicalTime Paxos Consensus GlobalSnapshot Multicast GroupCommunication Replica Simulation ModelChecking Linearizability \
	SpaceTime Exploration
docs: bootstrap
	SYNOD_LAB=1 SYNOD_DOCS=1 swift package --scratch-path .build-docs \
		--allow-writing-to-directory .build-docs/pages generate-documentation \
		$(addprefix --target ,$(DOCUMENTED)) --enable-experimental-combined-documentation \
		--warnings-as-errors --output-path .build-docs/pages
	SYNOD_DOCS=1 swift package --scratch-path .build-docs-client \
		--allow-writing-to-directory .build-docs-client/pages generate-documentation \
		--target SynodClient --warnings-as-errors --output-path .build-docs-client/pages
