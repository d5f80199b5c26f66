# shellcheck shell=bash
# Part of ./dev: the Debian packages, the Python wheel and the image.
: "${root:?}"

# logged LOG COMMAND...: shows the output of COMMAND only if it fails.
logged() {
  "${@:2}" >"$1" 2>&1 && return
  cat "$1" >&2
  die "$2 failed (output above, also in $1)"
}

# version_of PACKAGE: prints the version without the Debian revision.
version_of() { dpkg-deb --field "$1" Version | sed 's/-.*//'; }

# make_debian_packages BUILD OUTPUT: replaces the directory OUTPUT. Its subdirectory work is scratch
# space for this function and the following ones.
make_debian_packages() {
  say "package: making the Debian packages"
  rm -rf "$2"
  mkdir -p "$2/work"
  logged "$root/build/package.log" cpack -G DEB --config "$1/CPackConfig.cmake" -B "$2/work" \
    -D "CPACK_OUTPUT_FILE_PREFIX=$2"
}

# make_wheel OUTPUT: builds from a copy, because setuptools writes beside the sources.
make_wheel() {
  say "package: making the wheel"
  cp -r "$root/runtime/client/python" "$1/work/python"
  rm -rf "$1/work/python/build" # Setuptools would pack the files of an earlier build.
  cp "$root/LICENSE" "$1/work/python/"
  logged "$root/build/package.log" /usr/bin/python3 -m pip wheel --no-index --no-build-isolation \
    --no-cache-dir --wheel-dir "$1" "$1/work/python"
}

# make_release BUILD OUTPUT
make_release() {
  make_debian_packages "$1" "$2"
  make_archive "$1" "$2"
  make_wheel "$2"
  rm -rf "$2/work"
  (cd "$2" && sha256sum -- *.deb *.tar.gz *.whl >SHA256SUMS)
}

# Prints the first installed program that builds images. Installs buildah if there is none.
# Docker's client alone cannot build the Containerfile; that needs its plugin buildx.
image_builder() {
  command -v buildah || command -v podman ||
    { docker buildx version &>/dev/null && command -v docker; } ||
    { install_missing buildah && command -v buildah; } ||
    die "building an image needs buildah, podman or docker; install one of them"
}

# make_image PACKAGE: the base has this system's Debian release, whose libraries PACKAGE needs.
make_image() {
  local context=$root/build/image release builder tag
  release=$(debian_release)
  builder=$(image_builder)
  tag=localhost/troupe:$(version_of "$1")
  make_debian_root "$release" "$root/build/minimal-$release"
  rm -rf "$context"
  mkdir -p "$context"
  # debootstrap copies the last two files from this machine.
  as_root tar --create --numeric-owner --directory "$root/build/minimal-$release" \
    --exclude='./dev/*' --exclude='./var/cache/apt/*' --exclude='./var/lib/apt/lists/*' \
    --exclude=./etc/hostname --exclude=./etc/resolv.conf . >"$context/debian.tar"
  install -m 644 "$1" "$context/troupe.deb"
  install -D {"$root","$context"}/configs/kubernetes/entrypoint.sh
  say "image: building $tag with $builder"
  # With chroot isolation, buildah needs no container runtime, and works inside a container.
  DOCKER_BUILDKIT=1 BUILDAH_ISOLATION=${BUILDAH_ISOLATION:-chroot} logged "$root/build/image.log" \
    "$builder" build --file "$root/runtime/tooling/packaging/Containerfile" --tag "$tag" "$context"
  rm -rf "$context"
  printf '%s\n' "$tag"
}

# Builds the product, and every file of a release in build/release/package.
build_release() {
  has_apt || die "packages, archives and images are made on Debian;" \
    "on this system, run: ./dev install PREFIX"
  install_missing "${package_packages[@]:?}"
  build_installed_files
  make_release "$root/build/release" "$root/build/release/package"
}

# make_chart VERSION OUTPUT: a packaged chart is an archive of its folder, under the chart's name.
make_chart() {
  tar --create --gzip --file "$2/troupe-chart-$1.tgz" --sort=name --owner=0 --group=0 \
    --numeric-owner --directory "$root/configs/kubernetes" --transform 's/^chart/troupe/' chart
}

# save_image TAG FILE: writes a file for `docker load` or `podman load`.
save_image() {
  local builder
  builder=$(image_builder)
  if [[ $builder == */buildah ]]; then
    buildah push --quiet "$1" "docker-archive:$2:$1"
  else
    "$builder" save --output "$2" "$1"
  fi
  gzip "$2"
}

# build_distribution [GIT-TAG]: builds every file that a release publishes, in build/all/package.
build_distribution() {
  local output=$root/build/all/package version
  version=$(sed -nE 's/^project\(troupe VERSION ([^ ]+).*/\1/p' "$root/CMakeLists.txt")
  [[ ${1:-v$version} == "v$version" ]] ||
    die "the tag $1 does not match the version $version in CMakeLists.txt; tag it as v$version"
  build_release
  make_image "$root/build/release/package"/troupe_*.deb >/dev/null
  build_arm64_archive
  rm -rf "$output"
  mkdir -p "$output"
  cp "$root"/build/release/package/*.{deb,whl} "$root"/build/{release,arm64}/package/*.tar.gz \
    "$output"
  save_image "localhost/troupe:$version" "$output/troupe-image-$version.tar"
  make_chart "$version" "$output"
  (cd "$output" && sha256sum -- *.deb *gz *.whl >SHA256SUMS)
}

command_package() {
  case $#:${1:-} in
    0:) build_release ;;
    1:arm64) build_arm64_archive ;;
    [12]:all) build_distribution "${@:2}" ;;
    *) die "usage: ./dev package [arm64 | all [TAG]]" ;;
  esac
  printf '%s\n' "$root/build/${1:-release}/package"/*
}

command_image() {
  (($# == 0)) || die "./dev image takes no arguments"
  build_release
  make_image "$root/build/release/package"/troupe_*.deb
}

# The hosts have this system's Debian release, whose libraries the package needs, and no network.
command_disaster_test() {
  (($# <= 1)) || die "usage: ./dev check disaster [DIRECTORY-OF-PACKAGES]"
  local packages=${1:-$root/build/release/package} release system
  command_setup
  install_missing systemd-container iproute2 procps
  (($# == 1)) || build_release
  local package=("$packages"/troupe_*.deb)
  [[ -f ${package[0]} ]] || die "$packages has no troupe_*.deb; ./dev package makes one"
  release=$(debian_release)
  system=$root/build/systemd-$release
  make_debian_root "$release" "$system"
  logged "$system.log" in_debian_root "$system" apt-get update
  logged "$system.log" in_debian_root "$system" DEBIAN_FRONTEND=noninteractive apt-get satisfy \
    --yes --no-install-recommends systemd-sysv dbus libnss-systemd rclone sudo \
    "$(dpkg-deb --field "${package[0]}" Depends)"
  as_root "${with_harness[@]:?}" "$root/test/release/docs/test_service_accounts.py" "$packages" \
    "$system"
  as_root "${with_harness[@]:?}" "$root/test/release/docs/test_disaster_systemd.py" "$packages" \
    "$system"
  as_root "${with_harness[@]:?}" "$root/test/release/docs/test_second_site.py" "$packages" "$system"
}
