# Runs every step of `./dev verify` on main each night, including simulations with new seeds.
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
  verify-all:
    runs-on: ubuntu-latest
    timeout-minutes: 360
    container:
      image: rust:1.100-bookworm # Debian 12, with the Rust that some test clients need
      options: --privileged --init --volume /tmp # the tests create namespaces and mounts, and containerd cannot run on overlayfs
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the upgrade test builds the last release
      - uses: ./.github/actions/tools
      - run: tests/verify/steps with_delegated_cgroup .ci/run --all
      - if: always()
        uses: actions/upload-artifact@v4
        with:
          name: logs
          path: |
            build/verify/logs
            build/verify/times.txt
