name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    container:
      image: debian:12
      # Tests create network namespaces and mount file systems. Others wait for the end of an
      # orphaned process, which needs an init. Chromium needs the shared memory.
      options: --privileged --init --shm-size=2g
    env:
      LANG: C.UTF-8
      # runtime/tooling/cmake/toolchain_options.cmake finds ccache, and sets it up for precompiled headers.
      CCACHE_DIR: /var/cache/ccache
      CCACHE_MAXSIZE: 2G
    steps:
      # Without git, the checkout would have no history. .ci/run installs the other packages.
      - name: Install git and ccache
        run: |
          apt-get update -q
          apt-get install -q -y --no-install-recommends ca-certificates ccache git zstd
          git config --system --add safe.directory "$GITHUB_WORKSPACE"

      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
          persist-credentials: false

      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none

      - run: ./dev toolchain

      - name: Restore the compiler cache
        id: cache
        uses: actions/cache/restore@v6
        with:
          path: ${{ env.CCACHE_DIR }}
          key: ccache-debian-12-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: ccache-debian-12-

      - run: .ci/run

      - name: Save the compiler cache, also after a failed test
        if: ${{ !cancelled() && steps.cache.outcome == 'success' }}
        uses: actions/cache/save@v6
        with:
          path: ${{ env.CCACHE_DIR }}
          key: ${{ steps.cache.outputs.cache-primary-key }}

      - name: Keep the logs
        if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: logs-${{ github.run_attempt }}
          path: build/ci
