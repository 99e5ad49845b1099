# shellcheck shell=bash
# What .ci/platforms builds and installs for Windows, and how it runs that under Wine.

# The working folder of all programs under Wine.
work=$scratch/windows
built=$home/build/$windows/debug

# sandboxed COMMAND...: runs without root and with no network but loopback. It can write only to Wine's own folders, and all its
# processes end with it.
sandboxed() {
    local without_root=()
    [ "$EUID" != 0 ] || without_root=(setpriv --reuid=nobody --regid=nogroup --clear-groups)
    # The overrides prevent Wine's downloads and dialogs, and choose Microsoft's C runtime, whose mathematics differs from Wine's.
    # Python under Wine cannot use a file of another user as its output, so that goes through a pipe.
    "${without_root[@]}" bwrap --unshare-all --die-with-parent --ro-bind / / --dev /dev --proc /proc --tmpfs /tmp --tmpfs /run \
        --ro-bind "$PWD" "$PWD" --ro-bind "$home" "$home" \
        --bind "$home/wine" "$home/wine" --bind "$home/python" "$home/python" --bind "$work" "$work" --chdir "$work" \
        env -i PATH=/usr/bin:/bin LANG=C.UTF-8 HOME="$home/wine" WINEPREFIX="$home/wine/prefix" WINEPATH="Z:${work//\//\\}\\venv\\Scripts" \
        WINEDEBUG=-all WINEDLLOVERRIDES='mscoree,mshtml,winemenubuilder.exe,winedbg.exe=;ucrtbase,vcruntime140=n,b' \
        SEEDBED_PROGRAMS="Z:$work/programs" "$@" 2> >(cat >&2) | cat
}

hand_to_wine() {
    [ "$EUID" != 0 ] || chown -R nobody "$@"
}

# It also brings Microsoft's C runtime.
need_windows_python() {
    local python=$home/python
    # Digests are equal only within one minor version. Wine 8 cannot run all of Python 3.12.
    tools=$home need_conda python --platform win-64 --no-pyc python=3.11 pip
    # micromamba has put pip where Linux would have it.
    if [ -d "$python/lib" ]; then
        mv "$python"/lib/python3.11/site-packages/* "$python/Lib/site-packages"
        rm -r "${python:?}/lib"
    fi
}

need_linker() {
    need_cross_compiler
    need_windows_python
    need_debian x86_64-w64-mingw32-gcc gcc-mingw-w64-x86-64-win32
    PATH=$home/rust/bin:$PATH .ci/wine/make-linker "$home/python" "$home/linker"
}

need_wine() {
    need_debian bwrap bubblewrap
    need_debian /usr/lib/wine/wine64 wine64
    need_debian wine wine
    mkdir -p "$home/wine" "$work/programs"
    chmod a+x "$scratch"
    hand_to_wine "$home/wine" "$home/python" "$work"
    sandboxed true || fail "Wine needs user namespaces. Under root, the user nobody must also be able to read $PWD"
    local random=$home/wine/prefix/drive_c/windows/system32/bcryptprimitives.dll
    if [ ! -e "$random" ]; then
        # The server saves the registry when it ends.
        sandboxed sh -c 'wine winecfg -v win10 && wineserver --wait'
        cp --no-clobber "$home/linker/bcryptprimitives.dll" "$random"
    fi
}

# build_for_windows TARGET...: the packages of the README's commands, with their default features, and that of the wheel. One selection
# and one profile serve all parts, so that each crate is compiled once.
build_for_windows() {
    CARGO_TARGET_X86_64_PC_WINDOWS_MSVC_LINKER=$home/linker/lld-link \
        CC_x86_64_pc_windows_msvc=x86_64-w64-mingw32-gcc AR_x86_64_pc_windows_msvc=$home/linker/llvm-lib \
        cross_cargo build --locked --target "$windows" -p seedbed -p seedbed-elections -p seedbed-python -p seedbed-quick-tests \
        --features seedbed-python/extension "$@"
}

# Both programs in $work/programs.
need_windows_programs() {
    [ ! -e "$work/programs/seedbed.exe" ] || return 0
    need_linker
    need_wine
    # The test `host` is empty on Windows. Naming it gives all dependencies the features that they have in the quick tests.
    build_for_windows --bins --lib --test host
    cp "$built"/seedbed{,-elections}.exe "$home"/python/{ucrtbase,vcruntime140}.dll "$work/programs"
}

# A virtual environment with the wheel and pytest, in Wine's path. maturin would compile everything again, so this packs the wheel.
need_windows_wheel() {
    [ ! -e "$work/venv" ] || return 0
    need_windows_programs
    local content=$scratch/windows-wheel
    local version
    version=$(sed -n 's/^version = "\(.*\)"$/\1/p' Cargo.toml)
    local about=$content/seedbed-$version.dist-info
    local wheel=seedbed-$version-cp311-abi3-win_amd64.whl
    mkdir -p "$about"
    tar -c --directory python --exclude __pycache__ --exclude '*.so' seedbed | tar -x --directory "$content"
    cp "$built/seedbed_python.dll" "$content/seedbed/_native.pyd"
    printf '%s\n' "Metadata-Version: 2.1" "Name: seedbed" "Version: $version" >"$about/METADATA"
    printf '%s\n' "Wheel-Version: 1.0" "Root-Is-Purelib: false" >"$about/WHEEL"
    printf '%s\n' "[console_scripts]" "seedbed = seedbed.__main__:main" >"$about/entry_points.txt"
    touch "$about/RECORD"
    python3 -m zipfile --create "$work/$wheel" "$content"/*
    python3 -m pip download --quiet --disable-pip-version-check --dest "$work/wheels" --platform win_amd64 --python-version 3.11 \
        --only-binary :all: --constraint python/tools.txt cloudpickle colorama pytest
    sandboxed wine "$home/python/python.exe" -m venv --without-pip --system-site-packages venv
    sandboxed wine python -m pip install --quiet --no-compile --no-index --find-links wheels "$wheel" cloudpickle pytest
}
