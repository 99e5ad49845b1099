# shellcheck shell=bash
# The step `released` of .ci/run: the templates and examples of the previous release must work with the working tree.
# They get only the upgrade steps of the changelog, which released.patch applies.

previous_release=9be9eca5d72bc57626b67d4a494ca6f0667eb9e2

step_released() {
    in_full "everything, because it builds the crates of the previous release" || return 0
    local old=$scratch/released
    unpack_previous_release "$old"
    need_programs
    [ -d "$scratch/wheel" ] || need_wheel

    # Only the release's own `seedbed new` knows how to fill in its templates. This is its smallest program with that command.
    cargo build --locked --manifest-path "$old/Cargo.toml" --profile quick -p seedbed-elections --target-dir "$target/released"
    local written_by=(--written-by "$target/released/quick/seedbed-elections")
    python3 tests/tutorial/projects.py "${written_by[@]}" "$python_bin/seedbed" python
    "${outside_builds[@]}" python3 tests/tutorial/projects.py "${written_by[@]}" "$seedbed" rust

    point_examples_at_working_tree "$old"
    test_released_rust_examples "$old"
    test_released_python_examples "$old"
}

# unpack_previous_release FOLDER
unpack_previous_release() {
    git cat-file -e "$previous_release^{commit}" 2>/dev/null ||
        fail "this checkout lacks the previous release, commit $previous_release: run 'git fetch --unshallow', or clone with the history"
    mkdir "$1"
    # The files get the commit's time, so cargo keeps what it has built of the release in earlier runs.
    git archive "$previous_release" | tar --extract --directory "$1"
    # Cargo would not notice that a file has lost a change of an earlier patch.
    find "$1/examples" "$1/framework/template" -type f -exec touch {} +
    # Inside another repository, git would skip the patch's files in silence.
    GIT_CEILING_DIRECTORIES=$(dirname "$1") git -C "$1" apply --allow-empty --verbose "$PWD/.ci/released.patch"
}

# point_examples_at_working_tree FOLDER: makes the examples a workspace that depends on nothing else of the release.
point_examples_at_working_tree() {
    sed -i -E "s|path = \"\.\./\.\./([^\"]+)\"(, version = \"[^\"]+\")?|path = \"$PWD/\1\"|" "$1"/examples/*/Cargo.toml
    # examples/maelstrom is left out: it holds Seedbed's own tests of the tracer, and their nodes.
    printf '[workspace]\nresolver = "3"\nmembers = ["examples/highest", "examples/rumour", "examples/textbook"]\nlints = {}\n' >"$1/Cargo.toml"
    # With the profile and the versions of a new project, the examples reuse the dependencies that the projects have compiled.
    sed -n '/^\[profile.dev\]/,$p' "$1/framework/template/manifest.toml" >>"$1/Cargo.toml"
    cp Cargo.lock "$1"
}

# test_released_rust_examples FOLDER
test_released_rust_examples() {
    local folder
    local cargo=("${outside_builds[@]}" CARGO_TARGET_DIR="$1/target" cargo)
    env --chdir "$1" "${cargo[@]}" test
    env --chdir "$1" "${cargo[@]}" build
    compile_single_files "$1/target/debug/examples" "$1"/examples/*.rs
    run_examples "$1/examples" "$1/target/debug"
    # These have no tests, and a build of each would take minutes. The folder of openraft has flags for the compiler.
    need_debian protoc protobuf-compiler
    for folder in raft-rs openraft; do
        env --chdir "$1/examples/$folder" "${cargo[@]}" check
    done
}

# compile_single_files FOLDER FILE...: builds programs on the package seedbed, from the libraries that need_programs has compiled.
# In another workspace, cargo would compile all systems again.
compile_single_files() {
    local name file
    local crates=()
    for name in anyhow seedbed serde; do
        while read -r file; do
            crates+=(--extern "$name=$file")
        done < <(grep -oP "[^\"]+/lib$name(-\w+)?\.(rlib|rmeta)(?=\")" "$scratch/libraries")
    done
    while read -r file; do
        crates+=(-L "dependency=$(dirname "$file")")
    done < <(grep -oP '[^"]+\.(rmeta|so)(?=")' "$scratch/libraries")
    for file in "${@:2}"; do
        rustc "$file" --edition 2024 --out-dir "$1" "${crates[@]}"
    done
}

# test_released_python_examples FOLDER: checks the scenarios, and runs those tests of the release that are about examples.
test_released_python_examples() {
    local chosen_tests="(test_examples.py and not 100_seeds and not number_of_jobs) or example_of_the_manual or response_ratio"
    chosen_tests+=" or genetic or batch_sampling or delay_scheduling or the_ring"
    "$python_bin/seedbed" check "$1"/examples/{python,policies,tuning,thesis}/*.toml
    # One of the tests runs the release's example rumour.
    CARGO_TARGET_DIR=$1/target "$python_bin/pytest" --quiet -p no:cacheprovider --numprocesses 2 -k "$chosen_tests" \
        "$1"/python/tests/test_{examples,partial_replication,{batch,hub,store}_policies}.py
}
