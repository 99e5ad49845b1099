# shellcheck shell=bash
# The two tiers of .ci/run. Whatever the short run leaves out goes through `in_full`, so that the run can name it at its end.

# in_full WHAT: succeeds with --full. Otherwise, it notes that the step leaves this out.
in_full() {
    $is_full && return
    printf '  %-10s %s\n' "$running" "$1" >>"$scratch/left-out"
    echo "left out: $1"
    return 1
}

# Sets the array `left_out` to the tests that full-only.txt lists for this step. With --full, it is empty.
read_left_out() {
    local step file name
    left_out=()
    while read -r step file name; do
        [ "$step" = "$running" ] || continue
        # After a renaming, the short run would otherwise grow unnoticed.
        if [ ! -f "$file" ] || { [ -n "$name" ] && ! grep -qwF "${name##*::}" "$file"; }; then
            fail ".ci/full-only.txt lists a test that is gone: $file $name"
        fi
        in_full "$file $name" || left_out+=("${name:-$(basename "$file")}")
    done <.ci/full-only.txt
}

# tiered_cargo_test ARGUMENT...
tiered_cargo_test() {
    read_left_out
    # A test program that hangs fails by its name, before the whole run is out of time.
    cargo test --config 'target."cfg(all())".runner = ["timeout", "--foreground", "--verbose", "30m"]' \
        "$@" -- --exact "${left_out[@]/#/--skip=}"
}

# tiered_pytest ARGUMENT...
tiered_pytest() {
    local name
    local keywords=
    read_left_out
    for name in "${left_out[@]}"; do
        keywords+="${keywords:+ and }not $name"
    done
    "$python_bin/pytest" --quiet -p no:cacheprovider --durations 5 -k "$keywords" "$@"
}

print_left_out() {
    [ -e "$scratch/left-out" ] || return 0
    printf '\nLeft out of this short run. To run them: .ci/run --full STEP\n'
    sort --stable --key 1,1 "$scratch/left-out"
}
