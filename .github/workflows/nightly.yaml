name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch: # before a release

permissions:
  contents: read

jobs:
  ci-full:
    runs-on: ubuntu-latest
    timeout-minutes: 330 # two slow cores need about 220
    container:
      image: python:3.15-bookworm # .ci/run installs Debian's packages
      options: --init --privileged # network and mount namespaces
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the last release is built from the history
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          check-latest: true
          cache-dependency-path: "**/go.sum"
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25
      - uses: stCarolas/setup-maven@v5
        with:
          maven-version: 3.10.3
      - uses: dtolnay/rust-toolchain@master
        with:
          toolchain: "1.100"
      - uses: azure/setup-helm@v4
        with:
          version: v4.3.3
      - uses: mamba-org/setup-micromamba@v2 # .ci/run installs Kubernetes with it
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: .ci/run ci-full # installs what is missing, then make ci-full
        env:
          DEPLOY_SKIP: kubelet # it needs cgroup v1, which hosted runners lack
      - run: make vulncheck
        if: ${{ !cancelled() }}

  fresh-seeds:
    runs-on: ubuntu-latest
    timeout-minutes: 100 # above the timeout of make sim, which prints the stacks
    strategy:
      fail-fast: false
      matrix:
        offset: [0, 100, 200] # 100 seeds take almost an hour on two cores
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          check-latest: true
      - run: make sim SEEDS=100 SEED=$((1000000 + 300 * GITHUB_RUN_NUMBER + OFFSET)) # a rerun repeats them
        env:
          OFFSET: ${{ matrix.offset }}
      - uses: actions/upload-artifact@v4
        if: ${{ failure() }}
        with:
          name: traces-${{ matrix.offset }}
          path: /tmp/nactor-*.trace
