# shellcheck shell=bash
# The step `soak` of .ci/run. A change lands with fixed seeds, which find nothing new after their first run. This step draws others.

extra_step soak "relations, properties and hunts with a fresh seed, for SOAK_MINUTES (10); SOAK_SEED repeats a seed"
step_soak() {
    local minutes=${SOAK_MINUTES:-10}
    local seed=${SOAK_SEED:-$((RANDOM << 15 | RANDOM))}
    [[ "$minutes $seed" =~ ^(0|[1-9][0-9]{0,4})\ (0|[1-9][0-9]{0,17})$ ]] || fail "SOAK_MINUTES and SOAK_SEED take whole numbers"
    local scenarios=200
    local libraries=(-p seedbed-quick-tests -p seedbed-history --package=seedbed-core-{tasks,elections,documents,files,log} --lib)
    local clusters=(-p seedbed-quick-tests --test={scheduler,elections,sync,storage,log})
    local laws=(--workspace --test experiments)
    need_programs
    cargo test "${libraries[@]}" --no-run
    cargo test "${clusters[@]}" --no-run
    cargo test "${laws[@]}" --no-run

    local end=$((SECONDS + 60 * minutes))
    local rounds=0
    # A round is never cut short, so that each part runs at least once.
    while [ $rounds = 0 ] || [ $SECONDS -lt $end ]; do
        echo "seed $seed. To repeat this round: SOAK_SEED=$seed SOAK_MINUTES=0 .ci/run soak"
        local round_began=$SECONDS
        soak_part env LAW_SEED="$seed" LAW_DRAWS=$scenarios cargo test "${laws[@]}" -- laws::relations laws::respelt laws::savings laws::scheduling laws::storage checkpoints::
        soak_part env PROPTEST_RNG_SEED="$seed" cargo test "${libraries[@]}"
        soak_part env PROPTEST_RNG_SEED="$seed" cargo test "${clusters[@]}"
        soak_part python3 tests/oracles/compare_data.py "$seedbed" --seed "$seed" --draws $scenarios
        soak_part scenarios/hunts/deployed/hunt.py "$seedbed" --seed "$seed" --runs 6 --no-shrink --out "$target/soak"
        soak_hunts "$seed" $(((SECONDS - round_began) / 2))
        seed=$((seed + scenarios))
        rounds=$((rounds + 1))
    done
    echo "Nothing has failed. Rounds: $rounds; drawn scenarios: $((rounds * scenarios))."
}

# soak_hunts SEED SECONDS: hunts each file of scenarios/hunts. The cores that have a log get most of the time. A hunt saves what it finds,
# because a repeated round may have less time.
soak_hunts() {
    local file
    local -A shares=([scheduler]=10 [files]=4 [kv]=4 [documents]=4)
    local files=(scenarios/hunts/*.toml)
    local total=0
    for file in "${files[@]}"; do
        total=$((total + ${shares[$(basename "$file" .toml)]:-1}))
    done
    for file in "${files[@]}"; do
        local milliseconds=$((1000 * $2 * ${shares[$(basename "$file" .toml)]:-1} / total + 1))
        soak_part "$seedbed" hunt "$file" --seed "$1" --for "${milliseconds}ms" --no-shrink --out "$target/soak"
    done
}

# soak_part COMMAND...: shows the output only if the command fails.
soak_part() {
    "$@" >"$scratch/soak" 2>&1 && return
    cat "$scratch/soak"
    fail "this has failed: $*"
}
