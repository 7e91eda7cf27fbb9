# Shortcuts for commands that can also be typed directly. `just --list` shows them.

# List the recipes.
default:
    @just --list

# Build wheels and archives into dist, for machines without Go; e.g. `just packages linux/amd64 linux/arm64`.
packages *platforms:
    deploy/packages {{platforms}}

# Run the whole loop on this machine, e.g. `just demo --quick`.
demo *args:
    go run ./cmd/hone demo {{args}}

# Run the quick tests, as in the README.
test *args:
    go test {{args}} ./...

# Test the Go packages that uncommitted edits affect directly; `just affected --all` adds all that depend on them.
affected *args:
    .ci/affected {{args}}

# Run the Go tests of all sizes: also the manual's pages, the demo, crashes, statistics and mutation tests.
long *args:
    CI=1 HONE_LONG=all HONE_EXHAUSTIVE=1 go test -count 1 -timeout 2h {{args}} ./...

# Run the pinned linter, which is installed on first use.
lint *args:
    .ci/lint {{args}}

# Check the Python package and examples with ruff, mypy and pytest, e.g. `just python -k kill`.
python *args:
    .ci/python {{args}}

# Check the web UI with Biome, and in Chromium with axe, e.g. `just web live.test.js`; needs Node.js.
web *args:
    .ci/web {{args}}

# Build the manual as a site with search, into site or the named folder; fails on a broken link.
docs *folder:
    .ci/docs {{folder}}

# Take the docs' screenshots again, of all scenes or the named ones; given ./DIR, of every view in both themes and at 400 px.
screenshots *args:
    .ci/web --screenshots {{args}}

# Test exports, launchers and encoders against the latest training libraries; installs several gigabytes.
clients *args:
    LATEST=1 .ci/clients {{args}}

# Run all tests under the race detector.
race *args:
    HONE_LONG=all go test -count 1 -race -timeout 2h {{args}} ./...

# Crash test: SIGKILL the server, workers and training job at nine points per repetition, and verify each run from the disk alone.
kill times="20":
    HONE_KILLS={{times}} go test -timeout 60m -run TestKilled -v ./tests/integration

# Import assets, generate a campaign from them on two workers, withdraw one, and compare the named samples with their bytes.
assets count="10000":
    HONE_ASSETS={{count}} go test -timeout 30m -run TestAssetsC37 -v ./tests/integration

# Chaos test: three servers, ten workers and clients as real processes, with an independent checker; network partitions, power loss and full disks need root.
torture time="60m":
    .ci/tool versitygw --version
    HONE_TORTURE={{time}} go test -timeout 3h -run 'TestTorture$' -v ./tests/integration

# Run the guides' setup on a secure cluster in network namespaces, which need root, with the leader killed; move a running cluster to TLS and to a new CA.
secure:
    HONE_SECURE=1 go test -timeout 30m -run 'TestSetupOnASecureCluster|TestMigrationToTLS' -v ./tests/integration

# Test single sign-on against a real Keycloak, on loopback; needs Java and Maven.
sso *args:
    .ci/keycloak {{args}}

# Upgrade a cluster from the latest release during a campaign, and try an older one; builds both on first use.
upgrades *args:
    .ci/upgrades {{args}}

# Test the chart on a real Kubernetes control plane and the Ray script on a real Ray, on loopback; needs Linux and micromamba.
orchestrators *args:
    .ci/orchestrators {{args}}

# Generate deploy/kubernetes from the Helm chart.
manifests:
    .ci/manifests

# Run the deterministic cluster simulation with fault injection, seed after seed; a failing seed prints how to reproduce it.
simulate time="10m":
    HONE_SIMULATION={{time}} go test -timeout 0 -run 'TestSimulation$' -v ./tests/simulation

# Simulate days of healthy workers, none of which may be held, and measure how soon faulty ones are; a few minutes.
machines days="10000":
    HONE_MACHINE_DAYS={{days}} go test -timeout 0 -run 'TestSoundMachines|TestBadMachines' -v ./coordinator/health

# Check that client histories are linearizable across leader failovers.
histories times="100":
    HONE_HISTORIES={{times}} go test -timeout 0 -run TestLinearizable -v ./server/httpapi

# Check the loop's confidence intervals, tests and searches against ground truth, with enough data to detect one point of difference.
statistics:
    HONE_STATISTICS=all HONE_LONG=all go test -count 1 -timeout 0 ./loop/...

# Run the property tests of the view's tables on many more spaces than usual.
tables checks="2000":
    go test -timeout 0 -run 'Property$' -v ./analytics -rapid.checks={{checks}}

# Run random campaigns on many more random spaces than usual: each must finish, or fail with the cause.
campaigns spaces="50":
    HONE_SPACES={{spaces}} go test -timeout 1h -run TestEveryCampaignFinishes -v ./tests/integration

# Corrupt every byte of a node's disk in turn; the regular tests corrupt only some.
corruption:
    HONE_CORRUPTION=all go test -timeout 0 -run 'TestEveryByte' -v ./coordinator/replica

# Mutation testing: inject each known bug in turn, and print which test catches it.
plants:
    HONE_PLANTS=simulation go test -timeout 1h -run TestPlants -count 1 -v ./...

# Run every fuzz target in turn, each for that long.
fuzz time="60s":
    .ci/fuzz {{time}}

# Repeat your new and changed tests under load; or some packages' tests, e.g. `just stress --race --runs 20 ./ingest`.
stress *args:
    .ci/stress.py {{args}}

# Run the Go benchmarks, then the decision benchmark: an hour on two cores, resumable. E.g. `just bench --part recall --seeds 2`.
bench *args:
    go test -run '^$' -bench . -benchmem ./...
    go run ./bench decision {{args}}

# Measure steering and labelling on real data; resumable. E.g. `just real --task digits --python venv/bin/python`.
real *args:
    go run ./bench real {{args}}

# Measure dispatch on three nodes, compared with other job queues, and failover on three and five.
dispatch *args:
    cd bench/peers && go build -o ../../.peers .
    go run ./bench dispatch --peers ./.peers {{args}}

# Measure each operation on campaigns of 500,000 and 5 million samples; needs 25 GB of disk. E.g. `just scale --samples 50000`.
scale *args:
    go run ./bench scale {{args}}

# Measure the gates' speed and accuracy, e.g. `just gates --part bytes`: a few minutes per part.
gates *args:
    go run ./bench gates {{args}}

# Compare the headline benchmarks with the last release, or with a commit: ten minutes.
compare *commit:
    bench/compare {{commit}}

# Compare the loop with uniform sampling on ten fresh seeds, one JSON line each; resumable.
accept *args:
    go run ./bench accept {{args}}

# Format the code and modernise its idioms.
fmt:
    go fix ./...
    gofmt -w $(git ls-files '*.go')

# Record this commit's public interfaces as the compatibility baseline, and run every check; commit only if they pass.
release:
    .ci/release
    HONE_EXHAUSTIVE=1 .ci/run all

# Run CI's stages with all their repetitions, such as the README's seven seeds; e.g. `just exhaustive race`.
exhaustive *stages="all":
    HONE_EXHAUSTIVE=1 .ci/run {{stages}}

# Run what CI runs for your changes; or `just ci all`, or named stages, e.g. `just ci lint web`.
ci *stages:
    .ci/run {{stages}}
