# Runs all checks, builds the wheels, the source distribution and the binaries of a release, and keeps them as artifacts.
# It publishes nothing.
name: release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  all-steps:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - uses: actions/setup-python@v6
        with:
          python-version: "3.11"
      - uses: actions/setup-node@v6
        with:
          node-version: "26"
      - uses: mamba-org/setup-micromamba@v3
      - name: Install Rust
        run: rustup toolchain install stable --profile minimal --component clippy,rustfmt && rustup default stable
      - run: .ci/run --full

  build:
    needs: all-steps
    name: ${{ matrix.target }}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 240
    strategy:
      fail-fast: false
      matrix:
        include:
          # A binary for Linux needs the glibc of its runner, 2.39. The wheels need only 2.28.
          - { target: x86_64-unknown-linux-gnu, runner: ubuntu-24.04 }
          - { target: aarch64-unknown-linux-gnu, runner: ubuntu-24.04-arm }
          - { target: aarch64-apple-darwin, runner: macos-15 }
          # The real engine needs Unix, so Windows gets the simulator alone.
          - { target: x86_64-pc-windows-msvc, runner: windows-2022, features: --no-default-features, suffix: .exe }
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version: "3.11"
      - name: Install Rust
        run: rustup toolchain install stable --profile minimal && rustup default stable
      - name: Build the wheel
        uses: PyO3/maturin-action@v1
        with:
          target: ${{ matrix.target }}
          manylinux: "2_28"
          args: --release --locked --manifest-path python/Cargo.toml --target-dir target-wheel --out dist
      - name: Run a protocol with the wheel on the oldest Python
        run: |
          python -m pip install dist/*.whl
          cd "$RUNNER_TEMP"
          seedbed new --python gossip
          seedbed run gossip/gossip.toml
      - name: Run an unmodified server with the wheel
        if: matrix.target == 'x86_64-unknown-linux-gnu'
        run: |
          cd "$RUNNER_TEMP"
          seedbed new --servers store
          seedbed run store/store.toml
      - uses: actions/setup-python@v6
        with:
          python-version: "3.x"
          check-latest: true
      - name: Run its tests with the wheel on the newest Python
        run: |
          python -m pip install dist/*.whl pytest
          cd "$RUNNER_TEMP"
          python -m pytest gossip
      - name: Build the binary
        run: cargo build --locked --profile dist -p seedbed ${{ matrix.features }}
      - name: Try the binary (golden digests, report, real engine, up and down), and pack it
        env:
          PROGRAM: target/dist/seedbed${{ matrix.suffix }}
          NAME: seedbed-${{ matrix.target }}
        run: |
          python .ci/try-binary "$PROGRAM"
          mkdir "$NAME" packed
          cp "$PROGRAM" README.md LICENSE-* THIRD-PARTY-NOTICES.txt "$NAME"
          tar czf "packed/$NAME.tar.gz" "$NAME"
          cp dist/*.whl packed
          python .ci/notices --check packed/*
      - uses: actions/upload-artifact@v6
        with:
          name: ${{ matrix.target }}
          path: packed
          if-no-files-found: error

  sdist:
    needs: all-steps
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v5
      - uses: PyO3/maturin-action@v1
        with:
          command: sdist
          args: --manifest-path python/Cargo.toml --out dist
      - run: .ci/notices --check dist/*
      - uses: actions/upload-artifact@v6
        with:
          name: sdist
          path: dist
          if-no-files-found: error
