name: Tools
description: The languages of the tests. The container has Rust, and ./dev fetches GCC and CMake with micromamba.

runs:
  using: composite
  steps:
    - uses: actions/setup-go@v5
      with:
        go-version: "1.27"
        check-latest: true # etcdctl and etcdutl in the image get Go's security updates
        cache: false
    - uses: actions/setup-java@v5
      with:
        distribution: temurin
        java-version: "25"
    - uses: actions/setup-node@v5
      with:
        node-version: "26"
    - uses: mamba-org/setup-micromamba@v2
      with:
        micromamba-binary-path: /usr/local/bin/micromamba
        init-shell: none
    - name: Install Python and Maven, and link only their commands, so that CMake finds Debian's libraries
      shell: bash
      run: |
        micromamba create --yes --prefix /opt/tools --channel conda-forge "python=$(<.python-version)" maven=3.10
        ln -s /opt/tools/bin/{python3,mvn} /usr/local/bin/
