name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    container:
      image: debian:12
      # The image and the archive for arm64 are built in minimal Debian systems, which need mounts.
      options: --privileged --init
    env:
      LANG: C.UTF-8
      # The overlay driver does not work on a container's own overlay.
      STORAGE_DRIVER: vfs
    steps:
      # ./dev installs everything else.
      - name: Install git
        run: |
          apt-get update -q
          apt-get install -q -y --no-install-recommends ca-certificates git
          git config --system --add safe.directory "$GITHUB_WORKSPACE"

      - uses: actions/checkout@v7
        with:
          persist-credentials: false

      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none

      - run: ./dev toolchain

      - run: ./dev package all "$GITHUB_REF_NAME"

      - uses: actions/upload-artifact@v7
        with:
          name: release
          path: build/all/package
          if-no-files-found: error

  # Only this job may write to the repository, and it runs none of the repository's code.
  publish:
    needs: build
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: release

      - name: Create a draft of the release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          sha256sum --check SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --title "Troupe ${GITHUB_REF_NAME#v}" \
            --notes "CHANGELOG.md lists the changes, and SHA256SUMS has the checksums of these files." ./*
