# shellcheck shell=bash
# The steps of .ci/run, in their order. Each begins with what it needs, so that it can run alone. Any command that fails ends the run.

background_step layers "which crates depend on which, that builds can share them, and that lock files are current"
step_layers() {
    local crate selection file
    for file in Cargo.lock examples/*/Cargo.lock; do
        cargo tree --locked --depth 0 --manifest-path "${file%.lock}.toml" >/dev/null
    done
    for crate in sort settings history contract sim reports runner framework library isolate tokio tracer maelstrom transport real; do
        forbid '^seedbed(-core|-system|-scenarios| )' "seedbed-$crate depends on a protocol" \
            -p "seedbed-$crate" --edges no-dev --target all
    done
    forbid '^seedbed-isolate ' "the command seedbed links the crate that makes keys predictable" -p seedbed --edges no-dev
    forbid '^(tokio|ring|seedbed-transport) ' "seedbed-elections depends on the real engine" -p seedbed-elections --edges no-dev
    forbid '^(tokio|seedbed-transport) ' "seedbed-cores depends on the real engine" -p seedbed-cores --edges no-dev
    forbid '^(seedbed-runner|seedbed-reports|wasmi) ' "the quick tests build more than engines and cores" -p seedbed-quick-tests

    for selection in seedbed seedbed-{elections,cores,embed} "seedbed-python --features extension"; do
        same_features "-p $selection --edges no-dev" --workspace Cargo.toml
    done
    same_features "-p seedbed-quick-tests" --workspace tests/quick/Cargo.toml
    for crate in tasks elections documents files; do
        same_features "-p seedbed-core-$crate -p seedbed-system-$crate" --workspace Cargo.toml
    done
    quick_undoes_release
}

# The profile `quick` inherits each line of `release` that it does not override, and would then optimise that crate.
quick_undoes_release() {
    python3 -c '
import sys, tomllib
with open("Cargo.toml", "rb") as file:
    profiles = tomllib.load(file)["profile"]
release, quick = (profiles[name]["package"] for name in ("release", "quick"))
unoptimised = {crate for crate, keys in quick.items() if keys.get("opt-level") == 0}
sys.exit(" ".join(sorted(unoptimised ^ release.keys())) or 0)' ||
        fail "in Cargo.toml, [profile.quick.package] must set opt-level = 0 for exactly the crates of [profile.release.package]"
}

# forbid PATTERN MESSAGE SELECTION...: fails if a dependency of these packages matches.
forbid() {
    cargo tree --prefix none "${@:3}" >"$scratch/tree"
    if grep -E "$1" "$scratch/tree"; then
        fail "$2"
    fi
}

# same_features SELECTION OTHER MANIFEST: the crates that both builds have must have equal features. Otherwise, cargo compiles them
# and all crates above them twice.
same_features() {
    features_of "$1" >"$scratch/features"
    features_of "$2" >"$scratch/other-features"
    awk -F '|' '
        NR == FNR { other[$1] = $2; is_same[$0] = 1; next }
        ($1 in other) && !($0 in is_same) { print $1 ": [" $2 "] and [" other[$1] "]"; differ = 1 }
        END { exit differ }' "$scratch/other-features" "$scratch/features" ||
        fail "features differ between '$1' and '$2': make them equal in $3"
}

# Leaves out the few crates at the top that the wheel must compile in its own way.
features_of() {
    xargs cargo tree --prefix none --format '{p}|{f}' <<<"$1" | sed 's/ (\*)$//' | sort -u |
        grep -vE '^(mimalloc|libmimalloc-sys|seedbed|seedbed-python) '
}

background_step package "all crates and the source distribution can be packed, and CITATION.cff has their version"
step_package() {
    need_python_tools
    local version
    cargo metadata --no-deps --format-version 1 | python3 -c '
import json, sys
print(*("--package=" + crate["name"] for crate in json.load(sys.stdin)["packages"] if crate["publish"] != []))' >"$scratch/crates"
    # A lock file for each crate would take most of the time.
    xargs cargo package --quiet --no-verify --exclude-lockfile --allow-dirty --target-dir "$scratch/package-target" <"$scratch/crates"
    "$python_bin/maturin" sdist --manifest-path python/Cargo.toml --out "$scratch/sdist"
    .ci/notices --check "$scratch"/sdist/*.tar.gz
    version=$(sed -n '0,/^version = /s/^version = "\(.*\)"$/\1/p' Cargo.toml)
    grep -qxF "version: $version" CITATION.cff || fail "CITATION.cff does not have the version $version"
}

background_step scripts "lints and types of shell, Python and JavaScript, and the workflows"
step_scripts() {
    need_python_tools
    need_conda actionlint actionlint=1.7.12
    "$python_bin/shellcheck" --external-sources --check-sourced .ci/run .ci/timed-rustc .ci/platforms .ci/installs benches/engines \
        .ci/wine/make-linker docs/pictures/renew-textbook examples/cluster/slurm.sh
    "$tools/actionlint/bin/actionlint" -shellcheck "$python_bin/shellcheck" .github/workflows/*.yml
    lint_python_scripts
    lint_python_package
    lint_python_of_servers
    # The page's scripts are one module.
    cat transport/src/http/page/*.js systems/*/src/*.js >"$scratch/page.mjs"
    cp scenarios/runner/src/explain/incident.js "$scratch/incident.mjs"
    cp examples/maelstrom/broadcast.js docs/site/ranking.js "$scratch"
    env --chdir "$scratch" npx --yes oxlint@1.101.0 --deny-warnings page.mjs incident.mjs broadcast.js ranking.js
}

# Those in benches/peers are found by their ending or their first line.
lint_python_scripts() {
    local folder
    local found=$scratch/scripts
    local config=benches/peers/pyproject.toml
    local mypy=("$python_bin/mypy" --config-file "$config" --cache-dir "$scratch/mypy")
    local others=(.ci/notices .ci/try-binary benches/backups/memory.py benches/overwrites.py benches/scheduler/{batches,in_place,native}.py benches/builds/compare benches/flood benches/programs benches/servers benches/zoo/*.py docs/pictures/renew examples/maelstrom/*.py scenarios/hunts/deployed/hunt.py tests/mutants.py)
    find benches/peers -type f -exec awk 'FNR == 1 && (/^#!.*python/ || FILENAME ~ /\.py$/) { print FILENAME }' {} + >"$found"
    [ -s "$found" ] || fail "there is no script in benches/peers"
    xargs "$python_bin/ruff" check --no-cache <"$found"
    "$python_bin/ruff" check --no-cache --config $config tests benches/networks docs/site "${others[@]}"
    "${mypy[@]}" benches/networks/*.py
    "${mypy[@]}" "${others[@]}"
    "${mypy[@]}" docs/site/*.py tests/site/*.py
    # Modules of two folders may have the same name, so each folder is checked by itself.
    for folder in $(xargs dirname <"$found" | sort -u); do
        grep "^$folder/[^/]*$" "$found" | MYPYPATH=python xargs "${mypy[@]}"
    done
}

# Lints of the Python package, its tests, its examples and its template, and the types of all but the tests.
lint_python_package() {
    local config=python/pyproject.toml
    local folder
    local benchmarks=(benches/experiments/{*.py,compare,growth,scaling})
    local all=(python examples/{python,policies,tuning} framework/template/{algorithm,consensus,crdt,election,python,policy,sync} docs/metrics docs/tutorial/python.ipynb "${benchmarks[@]}")
    local mypy=(env MYPYPATH=python "$python_bin/mypy" --config-file "$config" --cache-dir "$scratch/mypy")
    "$python_bin/ruff" format --check --no-cache --config $config "${all[@]}"
    "$python_bin/ruff" check --no-cache --config $config "${all[@]}"
    "${mypy[@]}" python/seedbed examples/python/*.py framework/template/python/*.py
    "${mypy[@]}" --scripts-are-modules "${benchmarks[@]}"
    # These folders have modules of the same name.
    for folder in docs/metrics/ examples/{policies,tuning}/ framework/template/{consensus,crdt,election,policy/*,sync/*}/; do
        "${mypy[@]}" "$folder"*.py
    done
}

# The module for clients, the examples that use it, and the template. Their libraries may not be installed.
lint_python_of_servers() {
    local config=benches/peers/pyproject.toml
    local module=library/maelstrom/src/servers
    local all=("$module/seedbed_client.py" examples/servers/*.py framework/template/servers/*.py)
    "$python_bin/ruff" check --no-cache --config $config "${all[@]}" examples/maelstrom/tests/maelstrom/conformance
    MYPYPATH=$module "$python_bin/mypy" --config-file $config --cache-dir "$scratch/mypy" --no-site-packages \
        --ignore-missing-imports --allow-subclassing-any --allow-untyped-decorators "${all[@]}"
}

background_step lint "format, clippy, the wording of comments, and the licences and notices of dependencies"
step_lint() {
    lint_comments
    need_conda deny cargo-deny=0.19.0
    "$tools/deny/bin/cargo-deny" --locked --workspace check licenses bans sources
    .ci/notices --check
    cargo fmt --all --check
    cargo fmt --check --manifest-path examples/raft-rs/Cargo.toml
    cargo fmt --check --manifest-path examples/openraft/Cargo.toml
    cargo fmt --check --manifest-path benches/peers/kernel/Cargo.toml
    "${clippy_of_workspace[@]}" --all-targets
    "${clippy_of_workspace[@]}" --test digests
    "${clippy_of_simulator[@]}"
}

lint_comments() {
    local code=0
    git --no-pager grep --untracked -niP '(^|\s)//.*\b(so many|(?<!\bat )the most)\b' -- '*.rs' || code=$?
    [ $code != 0 ] || fail "in these comments, write 'N' for 'so many', and 'maximum' or another word for 'the most'"
    [ $code = 1 ] || fail "git could not search the comments"
}

background_step docs "the documentation of all crates"
step_docs() {
    "${rustdoc_of_all[@]}"
}

background_step template "the manifest of a new protocol's crate, with and without the real engine"
step_template() {
    local package folder
    # The tutorial reuses the dependencies that this compiles.
    for package in framework real; do
        folder=$scratch/template-$package
        mkdir -p "$folder/src"
        touch "$folder/src/lib.rs"
        cp Cargo.lock "$folder"
        sed "s|FRAMEWORK|package = \"seedbed-$package\", path = \"$PWD/$package\"|" framework/template/manifest.toml >"$folder/Cargo.toml"
        cargo tree --manifest-path "$folder/Cargo.toml" --depth 1
        in_full "building a new crate on seedbed-$package" || continue
        "${outside_builds[@]}" cargo test --no-run --manifest-path "$folder/Cargo.toml" --target-dir "$folder/target"
    done
}

background_step release "the simulator and the elections, compiled as in release, and the kernel's digests there"
step_release() {
    in_full "optimising the libraries below the test of digests" || true
    optimised_cargo test | tee "$scratch/golden"
    grep -q 'test result: ok. [1-9]' "$scratch/golden" || fail "no test of digests has run"
    [ "$profile" = debug ] || loops_exist_once
}

# Rust does not promise that a crate uses the event loop that seedbed-loop-NAME has compiled: see execution/event_loop.rs in the runner.
loops_exist_once() {
    need_programs
    local core crate
    cargo build --release -p seedbed --message-format json-render-diagnostics >"$scratch/artifacts"
    loops_in "$seedbed" >"$scratch/linked-loops"
    for core in tasks elections documents files; do
        loops_of_crate "seedbed_loop_$core" >"$scratch/loops"
        [ -s "$scratch/loops" ] || fail "seedbed-loop-$core compiles no event loop"
        if grep -vxFf "$scratch/linked-loops" "$scratch/loops"; then
            fail "the command seedbed does not use an event loop of seedbed-loop-$core"
        fi
    done
    # These crates register the four cores, and have no protocol of their own.
    for crate in seedbed_system_{tasks,elections,documents,files} seedbed_scenarios seedbed; do
        loops_of_crate "$crate" >"$scratch/loops"
        [ ! -s "$scratch/loops" ] || fail "the crate $crate compiles an event loop a second time"
    done
}

loops_of_crate() {
    local file
    file=$(grep -oP "[^\"]+/lib$1(-\w+)?\.rlib" "$scratch/artifacts") || fail "cargo has not built the crate $1"
    loops_in "$file"
}

# loops_in FILE: the instances of `Run::until` that the file defines. The symbol of each also depends on the crate that has compiled it.
loops_in() {
    nm --defined-only --quiet "$1" | awk '$2 ~ /^[Tt]$/ && $3 ~ /seedbed_runner.*3run.*Run.*5until/ && $3 !~ /closure|^_RNC/ { print $3 }'
}

background_step scenarios "every built-in scenario, small; release and debug builds write the same bytes"
step_scenarios() {
    need_programs
    local file name library
    local optimised=$seedbed
    local debug_runs=()
    local compared=()
    if [ "$profile" = debug ]; then
        in_full "optimising the build that the debug build is compared with" || true
        optimised_cargo build --bin seedbed-elections
        optimised=$target/quick/seedbed-elections
    fi
    # The folder is also that of a crate.
    mapfile -t library < <(find scenarios -maxdepth 1 -name '*.toml' ! -name Cargo.toml | sort)
    "$seedbed" check "${library[@]}"
    local options=(--quick)
    if ! in_full "the reports, and running the built-in scenarios of the published systems and the cache"; then
        options+=(--no-report)
        mapfile -t library < <(grep -LE '^protocol = "(cache|chunks|distri|districloud|edges)"' "${library[@]}")
    fi
    for file in "${library[@]}" tests/golden/*.toml; do
        name=$(basename "$(dirname "$file")")-$(basename "$file" .toml)
        debug_runs+=("$file" --out "$scratch/debug/$name")
        # seedbed-elections refuses the scenarios of other protocols.
        if [ "$profile" = release ] || "$optimised" check "$file" >/dev/null 2>&1; then
            # A report has commands with the name of its program, so both builds are called by one name.
            (exec -a seedbed "$optimised" run "$file" "${options[@]}" --jobs 2 --out "$scratch/release/$name")
            compared+=("$name")
        fi
    done
    # Each of these takes one core, so two run at a time.
    local run_each=(env PATH="$target/debug:$PATH" xargs -0 -n 3 -P 2 seedbed run "${options[@]}" --jobs 1)
    local library_words=$((3 * ${#library[@]}))
    printf '%s\0' "${debug_runs[@]:0:library_words}" | "${run_each[@]}" 2>&1 | tee "$scratch/printed" | sed -n '/^error/,+5p'
    if grep '^warning:' "$scratch/printed"; then
        fail "a built-in scenario has given a warning"
    fi
    # The golden scenarios set keys without effect on purpose, and so may warn.
    printf '%s\0' "${debug_runs[@]:library_words}" | "${run_each[@]}" >/dev/null
    for name in "${compared[@]}"; do
        diff -r -q -x run.json "$scratch/release/$name" "$scratch/debug/$name"
    done
    echo "$((${#debug_runs[@]} / 3)) scenarios have run, and ${#compared[@]} of them also with ${optimised#"$target"/}"
    [ "${#compared[@]}" -gt 0 ]
}

background_step deployed "hunts with the parameters of the built-in clusters"
step_deployed() {
    need_programs
    local runs=2
    ! in_full "all but the first runs of each hunt" || runs=12
    scenarios/hunts/deployed/hunt.py "$seedbed" --runs $runs --strict --no-shrink --out "$scratch/found"
}

background_step oracles "each built-in policy of the scheduler, and the ways of its data, against plain models"
step_oracles() {
    need_programs
    need_python_tools
    "$python_bin/python" tests/oracles/compare.py "$seedbed" --workers 10 70
    "$python_bin/python" tests/oracles/compare_data.py "$seedbed" --draws 30
}

background_step examples "a protocol in its own crate, the textbook, the small examples and the kernel's harness"
step_examples() {
    need_programs
    local workload
    run_examples examples "$target/debug"
    for workload in pingpong phold gossip idle; do
        "$target/debug/examples/kernel_harness" "$workload" 100 10000
    done
}

# run_examples SOURCES PROGRAMS: runs the examples in the first folder, whose programs are in the second.
run_examples() {
    local name file
    local results=$scratch/results-of-$running
    "$2/rumour" list rumour
    "$2/rumour" run "$1/rumour/rumour.toml" --quick --out "$results/rumour"
    for file in "$1"/textbook/*.toml; do
        name=$(basename "$file" .toml)
        [ "$name" = Cargo ] || "$2/textbook" run "$file" --quick --out "$results/textbook/$name"
    done
    # This example is a whole command line, which the step cloud runs as a cloud.
    "$2/examples/own_service" list sum
    for file in "$1"/*.rs; do
        name=$(basename "$file" .rs)
        [ "$name" = own_service ] || "$2/examples/$name"
    done
}

background_step raft-rs "the hunt finds the known bug of a published library, and each saved run still shows its own"
step_raft_rs() {
    local file
    local folder=examples/raft-rs
    local program=$target/raft-rs/debug/raft-rs
    need_debian protoc protobuf-compiler
    if ! in_full "the hunt and the saved runs; the example is only linted"; then
        lint_raft_rs
        return
    fi
    # One build lints the example and makes its program. Its hunt is too short to repay an optimised runner.
    "${outside_builds[@]}" "${with_clippy[@]}" cargo build --locked --manifest-path $folder/Cargo.toml --target-dir "$target/raft-rs" \
        --config profile.dev.package.seedbed-runner.opt-level=0
    expect_violation "$program" hunt $folder/raft-rs.toml --runs 400 --no-shrink --out "$scratch/raft-rs"
    [ -s "$scratch/raft-rs/raft-rs-next-above-matched.toml" ] || fail "the hunt has missed the known bug"
    for file in "$folder"/bugs/0.7.0-*.toml; do
        expect_violation "$program" replay "$file" --seed 0 >"$scratch/replay"
        grep "^✗" "$scratch/replay"
    done
}

# In another workspace, cargo would check all of Seedbed again. So clippy gets the crates that the step lint has checked.
lint_raft_rs() {
    local name file
    local crates=()
    local check=("${cargo_for_checks[@]}" check --locked --message-format json-render-diagnostics)
    "${check[@]}" --manifest-path examples/raft-rs/Cargo.toml -p protobuf -p raft@0.7.0 -p slog >"$scratch/checked"
    "${check[@]}" -p seedbed-library >>"$scratch/checked"
    for name in protobuf raft slog seedbed_library; do
        # A crate with an rlib is one for build scripts.
        file=$(grep -vF '.rlib"' "$scratch/checked" | grep -oP "[^\"]+/lib$name-\w+\.rmeta")
        crates+=(--extern "${name%_library}=$file")
    done
    # Cargo gives each crate a folder of its own.
    while read -r file; do
        crates+=(-L "dependency=$(dirname "$file")")
    done < <(grep -oP '[^"]+\.(rmeta|so)(?=")' "$scratch/checked")
    clippy-driver examples/raft-rs/src/main.rs --edition 2024 --cfg 'feature="latest"' -D warnings --emit metadata \
        --out-dir "$scratch" "${crates[@]}"
}

expect_violation() {
    local code=0
    "$@" || code=$?
    [ $code = 1 ] || fail "'$*' has ended with $code, and not with 1"
}

step readme "the README's blocks of commands: the first report, the quick tests and the example"
step_readme() {
    local command
    local commands
    mapfile -t commands < <(awk '/^```/ { inside = $0 == "```sh"; next } inside' README.md)
    [ "${#commands[@]}" -ge 2 ] || fail "README.md lacks the commands of its quick start"
    # The commands write to results/, as they do for a reader.
    [ -e results ] || leftovers+=(results)
    for command in "${commands[@]}"; do
        echo "\$ $command"
        time bash -c "$command"
    done
}

step programs "build all libraries and programs"
step_programs() {
    need_programs
}

step build "build all tests"
step_build() {
    choose_tested_packages
    cargo test "${packages[@]}" --no-run
}

# Sets the array `packages`. The tests of the textbook compile for a minute, and the step examples runs its scenarios.
choose_tested_packages() {
    packages=(--workspace)
    in_full "the package textbook" || packages+=(--exclude textbook)
}

step tests "cargo test --workspace"
step_tests() {
    choose_tested_packages
    # The README's second command runs the very same test programs.
    if is_chosen readme; then
        packages+=(--exclude seedbed-quick-tests)
    fi
    # Many tests wait for real clusters, so one more thread than cores keeps these busy.
    RUST_TEST_THREADS=$(($(nproc) + 1)) tiered_cargo_test "${packages[@]}" --no-fail-fast
    count_document_cases
}

# How many cases the properties of replicated documents have, as their files say: each runs in the tests, from a fixed seed.
count_document_cases() {
    find core/documents/src -name '*.rs' -exec cat {} + | awk '
        /proptest_config\(cases\(/ { gsub(/[^0-9]/, ""); each = $0 }
        /^ *#\[test\]/ { is_test = 1; next }
        is_test && /^ *fn / { is_test = 0; if (/^ *fn [a-z_]+\(\)/) next; cases += each; properties++ }
        END { printf "%d cases of %d properties\n", cases, properties; exit cases < 10000 }'
}

step data "the tests that compare with published data in SEEDBED_TEST_DATA, by default ../shared/data"
step_data() {
    local folder=${SEEDBED_TEST_DATA:-../shared/data}
    if [ -d "$folder" ]; then
        choose_tested_packages
        # The other ignored tests are child processes, which do nothing by themselves.
        SEEDBED_TEST_DATA=$(realpath "$folder") cargo test "${packages[@]}" --tests -- --ignored
    else
        not_run "$folder is missing. SEEDBED_TEST_DATA can name another folder. Its tests are:"
        git grep --after-context 1 '#\[ignore = .*SEEDBED_TEST_DATA' -- '*.rs' |
            sed -nE 's/^(.*\.rs)-.*fn (\w+).*/  \1: \2/p' >>"$scratch/not-run"
    fi
}

step python "the wheel, with its tests, its notebook and its tutorials"
step_python() {
    need_wheel
    .ci/notices --check "$scratch"/wheel/*.whl
    tiered_pytest --numprocesses 2 python/tests
    python3 tests/tutorial/follow.py "$python_bin/seedbed" python.md
    in_full "docs/tutorial/election.md, crdt.md, consensus.md and policy.md" || return 0
    python3 tests/tutorial/follow.py "$python_bin/seedbed" election.md
    python3 tests/tutorial/follow.py "$python_bin/seedbed" crdt.md
    python3 tests/tutorial/follow.py "$python_bin/seedbed" consensus.md
    python3 tests/tutorial/follow.py "$python_bin/seedbed" policy.md
}

step pythons "the same wheel on the oldest and the newest Python that it admits"
step_pythons() {
    local version
    local newest=3.15
    [ -d "$scratch/wheel" ] || need_wheel
    for version in "$oldest_python" "$newest"; do
        if is_chosen python && [[ $("$python_bin/python" --version) == "Python $version."* ]]; then
            echo "The step python runs the tests on Python $version."
            continue
        fi
        [ "$version" != $newest ] || in_full "Python $newest" || continue
        need_wheel_on "$version"
        # These are the tests that depend on the interpreter.
        "$tools/python-$version/bin/python" -m pytest --quiet -p no:cacheprovider --numprocesses 2 \
            python/tests/test_{chance,data,interpreter,released,tasks}.py
    done
}

step cores "the eight commands of the README's table, and the edit loops of the cores"
step_cores() {
    need_programs
    local command name runs clusters
    mapfile -t runs < <(grep '^|' README.md | grep -oP 'cargo run [^|]+ -- run [^`]+')
    mapfile -t clusters < <(grep '^|' README.md | grep -oP 'cargo run --profile quick -- up \K[^`]+')
    [ "${#runs[@]} ${#clusters[@]}" = "4 4" ] || fail "the README's table lacks a command"
    for command in "${runs[@]}"; do
        name=$(grep -oP ' -- run \K\S+' <<<"$command")
        time bash -c "$command --out '$scratch/cores/$name'"
        grep -q '<svg' "$scratch/cores/$name/report.html" || fail "the report of $name has no chart"
        # Here, the event loop is optimised, and comes from another crate.
        xargs "$seedbed" <<<"${command#* -- } --no-report --out '$scratch/cores/$name-of-seedbed'" >/dev/null
        cmp "$scratch/cores/$name"{,-of-seedbed}/runs.csv
    done

    local program=$seedbed
    if in_full "the profile quick for 'up', which uses the debug build instead"; then
        cargo build --profile quick
        program=$target/quick/seedbed
    fi
    for name in "${clusters[@]}"; do
        "$program" up "$name" --dir "$scratch/$name" --detach --set port=0 --set api_port=0 2>&1 | tee "$scratch/up"
        "$program" down --dir "$scratch/$name"
        [ "$(grep -c -e --release "$scratch/up")" = 1 ] || fail "'up $name' does not recommend --release once"
    done

    cargo test-elections --quiet
    in_full "the aliases of the other three cores" || return 0
    for name in scheduler sync storage; do
        cargo "test-$name" --no-run
    done
}

step bugs "the hunt finds the planted bugs"
step_bugs() {
    need_programs
    # A search is seeded, and ends at its bug within seconds. The time limit only ends one that would never find it.
    local score=("$seedbed" score --tries 1 --for 10min --plain-for 100ms)
    "${score[@]}" scenarios/bugs/raft.toml
    in_full "the planted bugs of the cache, of files, of liveness and of the scheduler" || return 0
    "${score[@]}" scenarios/bugs/{cache,files,liveness}.toml
    # The run that shows `answer-early` takes minutes to shrink in a debug build.
    "${score[@]}" scenarios/bugs/scheduler.toml --no-shrink
}

step languages "programs for Maelstrom in other languages than Rust, and their tutorial"
step_languages() {
    need_programs
    need_conda go go-nocgo=1.26.3
    "$tools/go/bin/gofmt" examples/maelstrom/broadcast.go | diff examples/maelstrom/broadcast.go -
    in_full "docs/tutorial/maelstrom.md, and equal digests in repeated runs of Go, Python, JavaScript and tokio" || return 0
    python3 tests/tutorial/follow.py "$seedbed" maelstrom.md
    python3 tests/programs/languages.py "$target/debug" "$tools/go/bin/go"
}

step servers "etcd, Redis with Sentinel, PySyncObj and our own nodes as unmodified servers, and their tutorial"
step_servers() {
    need_programs
    run_own_nodes
    in_full "etcd, Redis, Sentinel, PySyncObj, the quorum example, and docs/tutorial/servers.md" || return 0
    need_conda etcd etcd=3.4.16
    need_redis
    need_pip redis==8.2.1 pysyncobj==0.3.17
    local file
    local path=$python_bin:$tools/etcd/bin:$tools/redis:$PATH
    for file in examples/servers/*.toml; do
        [ "$file" != examples/servers/kv.toml ] || continue
        PATH=$path "$seedbed" run "$file" --quick --out "$scratch/servers/$(basename "$file" .toml)"
    done
    PATH=$path python3 tests/tutorial/follow.py "$seedbed" servers.md
}

# Without root, and through a power failure of all three. Another user may be unable to read the clone, or root's Python.
run_own_nodes() {
    need_debian /usr/bin/python3 python3
    local folder
    local without_root=()
    folder=$(mktemp -d)
    leftovers+=("$folder")
    cp "$seedbed" examples/servers/kv.toml examples/servers/kv_client.py "$folder"
    chmod -R a+rX "$folder"
    if [ "$EUID" = 0 ]; then
        chown nobody "$folder"
        without_root=(setpriv --reuid=nobody --regid=nogroup --clear-groups)
    fi
    "${without_root[@]}" env --chdir "$folder" PATH="$folder:/usr/bin:/bin" HOME="$folder" TMPDIR="$folder" \
        seedbed run kv.toml --no-report --set 'fault=[{ kind = "crash", target = "kv", at = "3s", lasts = "500ms" }]'
}

step cloud "clouds on several loopback addresses, with the clients of S3"
step_cloud() {
    need_programs
    need_python_tools
    need_pip --requirement tests/cloud/tools.txt
    if $is_full; then
        need_conda s3 awscli=2.36.47 rclone=1.73.3 restic=0.18.1
    fi
    # An idle node of a debug build takes a tenth of a core, and a test has up to six. With more than one test for each core,
    # heartbeats leave a slow machine no time for the tests.
    PATH=$PATH:$tools/s3/bin test_deployed cloud "$(nproc)"
}

# test_deployed FOLDER PROCESSES: runs the tests in tests/FOLDER. Those of one file share their nodes.
test_deployed() {
    local hang_seconds=600
    SEEDBED=$seedbed tiered_pytest --numprocesses "$2" --dist loadfile --timeout $hang_seconds --basetemp "$scratch/$1" "tests/$1"
}

step networks "deployed nodes on far, narrow and one-sided networks, with locks, hung disks and applications"
step_networks() {
    need_programs
    need_python_tools
    # These tests mostly wait.
    test_deployed networks 4
}

step machines "scenarios whose nodes are processes, here and in network namespaces, and their tutorial"
step_machines() {
    need_programs
    need_python_tools
    SEEDBED=$seedbed tiered_pytest --numprocesses 2 --timeout 300 --basetemp "$scratch/machines" tests/machines/test_local.py
    in_full "network namespaces, ssh and the tutorial" || return 0
    need_debian ip iproute2
    need_debian vde_plug vde2
    need_debian wirefilter vde-wirefilter
    need_debian faketime faketime
    # The package of Debian would start a service.
    need_conda openssh openssh
    if ! python3 tests/machines/hosts.py; then
        not_run "this machine allows no network namespaces with tap devices."
        return
    fi
    local path=$tools/openssh/bin:$PATH
    PATH=$path SEEDBED=$seedbed tiered_pytest --timeout 300 --basetemp "$scratch/namespaces" tests/machines/test_namespaces.py
    PATH=$path python3 tests/machines/hosts.py python3 tests/tutorial/follow.py "$seedbed" machines.md
}

step pages "the pages of a cloud and of an incident in a browser, and the exports of an incident"
step_pages() {
    need_programs
    need_python_tools
    need_debian chromium chromium
    "$python_bin/python" tests/page/drive.py "$seedbed"
    in_full "the slower tests of the console; the layout of reports; the page and the exports of an incident" || return 0
    "$python_bin/python" tests/page/layout.py "$seedbed"
    "$python_bin/python" tests/page/full.py "$seedbed"
    need_debian tshark tshark
    env --chdir "$scratch" npm pack --silent mermaid@13.0.0
    tar -xf "$scratch/mermaid-13.0.0.tgz" --directory "$scratch" package/dist/mermaid.min.js
    "$python_bin/python" tests/page/incident.py "$seedbed" "$scratch/package/dist/mermaid.min.js"
}

step caching "the conformance of the HTTP cache"
step_caching() {
    need_programs
    python3 benches/peers/cache/conformance --built "$target/$profile"
}

step tutorial "its three chapters, and the pages on embedding and on native programs, as a reader follows them"
step_tutorial() {
    need_programs
    if in_full "chapters 2 and 3, which build a crate"; then
        "${outside_builds[@]}" python3 tests/tutorial/follow.py "$seedbed"
    else
        python3 tests/tutorial/follow.py "$seedbed" 1-experiment.md
    fi
    python3 tests/tutorial/follow.py "$seedbed" embed.md
    python3 tests/tutorial/follow.py "$seedbed" jobs.md
    need_debian bwrap bubblewrap
    if bwrap --unshare-all --unshare-user --ro-bind / / --proc /proc true; then
        python3 tests/tutorial/follow.py "$seedbed" ../cloud/programs.md
    else
        not_run "this machine allows no user namespaces, which the wrapper in docs/cloud/programs.md needs."
    fi
}

step projects "each kind of project that seedbed new writes, with the commands that it prints"
step_projects() {
    in_full "everything, because it builds 22 crates, and runs whole experiments" || return 0
    [ -d "$scratch/wheel" ] || need_wheel
    python3 tests/tutorial/projects.py "$python_bin/seedbed" python
    "${outside_builds[@]}" python3 tests/tutorial/projects.py "$seedbed" rust
}

step released "the templates and examples of the previous release, with their tests"
# Its functions are in released.sh.

step thesis "the chapter of examples/thesis, and result folders in one LaTeX document"
step_thesis() {
    in_full "everything, because it needs LaTeX" || return 0
    need_programs
    need_debian pdflatex texlive-latex-recommended
    need_debian pdftotext poppler-utils
    need_debian pandoc pandoc
    make -C examples/thesis clean
    make -C examples/thesis
    if grep -E 'Warning|Overfull' examples/thesis/build/chapter.log; then
        fail "LaTeX has warned of the chapter"
    fi
    make -C examples/thesis clean
    tests/latex/check.sh "$seedbed"
}

step site "the manual with gallery, search and API references in target/site; its links, and its use in a browser"
step_site() {
    need_programs
    need_python_tools
    need_conda site mdbook=0.5.2 lychee=0.23.0
    need_debian chromium chromium
    local site=$target/site
    local size=()
    [ "$profile" = debug ] || size=(--full)
    local charts=()
    # Alone, this step builds the manual for a reader, who wants the charts.
    if is_chosen scenarios && ! in_full "the charts of the gallery, and its test"; then
        charts=(--no-charts)
    fi
    wait_for_step scenarios
    "${rustdoc_of_all[@]}"
    rm -rf "$site"
    # If the step `scenarios` has run, most results for the gallery are there already.
    PATH=$tools/site/bin:$PATH "$python_bin/python" docs/site/build.py "${size[@]}" "${charts[@]}" --seedbed "$seedbed" \
        --results "$scratch/debug" --rustdoc "$target/checks/doc" --out "$site"
    # rustdoc has checked the links of its own pages.
    find "$site" -path "$site/rust" -prune -o -name '*.html' -print >"$scratch/site-pages"
    "$tools/site/bin/lychee" --offline --include-fragments --no-progress --files-from "$scratch/site-pages"
    "$python_bin/python" tests/site/browse.py "$site" "$seedbed" "${charts[@]}"
    echo "Open $site/index.html"
}
