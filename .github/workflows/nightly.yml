# Runs the parts of `./dev verify --all` on main each night, side by side. ci.yml has run the gate.
name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  part:
    strategy:
      fail-fast: false
      matrix:
        part: [system, compat, multipaxos, zab, simulator, rare-bugs, asan, tsan, lint, web, upgrade, packages, chart, kubernetes, conformance]
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container:
      image: rust:1.100-bookworm # Debian 12, with the Rust that some test clients need
      options: --privileged --init --volume /tmp # the tests create namespaces and mounts, and containerd cannot run on overlayfs
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the upgrade test builds the last release
      - uses: ./.github/actions/tools
      - run: tests/verify/steps with_delegated_cgroup .ci/run --part ${{ matrix.part }}
      - if: always()
        uses: actions/upload-artifact@v4
        with:
          name: logs-${{ matrix.part }}
          path: |
            build/verify/logs
            build/verify/times.txt
            build/verify/phases.txt
