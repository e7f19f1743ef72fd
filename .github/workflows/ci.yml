# Runs .ci/run for every change. A tag vX.Y.Z also publishes the packages, the image and the website (CONTRIBUTING.md, "Releases").
name: CI

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  verify:
    runs-on: ubuntu-latest
    timeout-minutes: 150
    container:
      image: rust:1.100-bookworm # Debian 12, with the Rust that some test clients need
      options: --privileged --init # the tests create network namespaces and mount file systems
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the linters find the new files in the history
      - uses: ./.github/actions/tools
      - if: github.ref_type == 'tag' # before the tests, so that they run on the libraries that are published
        run: ./dev update-libraries
      - if: github.ref_type != 'tag' # a release is compiled from nothing
        uses: actions/cache@v4
        with:
          path: ~/.cache/ccache
          key: ccache-${{ github.sha }}
          restore-keys: ccache-
      - run: .ci/run
        env:
          CCACHE_MAXSIZE: 1G
      - if: github.ref_type == 'tag' # the gate builds and tests only the tarball
        run: .ci/run --part packages
      - if: github.ref_type == 'tag'
        run: ./dev package --arm64 && ./dev site
        env:
          QUORATE_IMAGE_REPOSITORY: ghcr.io/${{ github.repository }} # for the chart
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs
          path: build/verify/logs
      - if: github.ref_type == 'tag'
        uses: actions/upload-artifact@v4
        with:
          name: packages
          path: |
            build/package
            !build/package/*.log
      - if: github.ref_type == 'tag'
        uses: actions/upload-pages-artifact@v3
        with:
          path: build/site

  release:
    if: github.ref_type == 'tag'
    needs: verify
    runs-on: ubuntu-latest
    permissions:
      contents: write
      packages: write
      attestations: write
      id-token: write # to sign the attestations
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          name: packages
          path: packages
      - name: Check that the tag, the packages and the changelog have the same version
        run: |
          version=${GITHUB_REF_NAME#v}
          (cd packages && sha256sum --check SHA256SUMS && ls "quorate-$version-amd64-oci.tar")
          awk -v version="$version" '$1 == "##" { is_wanted = $2 == version; next } is_wanted' CHANGELOG.md |
            sed -E "s|\]\(([^):]+)\)|]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/\1)|g" >notes.md # absolute links
          test -s notes.md
      - name: Attest the provenance of the packages
        uses: actions/attest-build-provenance@v3
        with:
          subject-checksums: packages/SHA256SUMS
      - name: Push the image
        id: image
        run: |
          version=${GITHUB_REF_NAME#v}
          podman login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          podman manifest create quorate
          for architecture in amd64 arm64; do
            podman manifest add quorate "oci-archive:packages/quorate-$version-$architecture-oci.tar"
          done
          podman manifest push --all --digestfile digest quorate "docker://ghcr.io/${GITHUB_REPOSITORY,,}:$version"
          printf 'name=%s\ndigest=%s\n' "ghcr.io/${GITHUB_REPOSITORY,,}" "$(cat digest)" >>"$GITHUB_OUTPUT"
      - name: Attest the provenance of the image
        uses: actions/attest-build-provenance@v3
        with:
          subject-name: ${{ steps.image.outputs.name }}
          subject-digest: ${{ steps.image.outputs.digest }}
      - run: gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file notes.md packages/*

  site:
    needs: release
    runs-on: ubuntu-latest
    permissions:
      pages: write
      id-token: write
    environment: github-pages
    steps:
      - uses: actions/deploy-pages@v4
