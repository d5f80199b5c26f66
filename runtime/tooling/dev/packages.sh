# shellcheck shell=bash
# shellcheck disable=SC2034  # The other parts of ./dev use the lists.
# Part of ./dev: lists and installs Debian packages.
#
# The entry 'a|b' means the first of these packages that apt has. 'a|' is an optional package.

# The Debian packages that the build needs, each with a program or a header that it provides.
declare -A build_needs=(
  [binutils]=ar [ninja-build]=ninja [mold]='' [pkg-config]=pkg-config [python3]=python3
  [tzdata]='' [esbuild]=esbuild [capnproto]=capnp [libc6-dev]='<features.h>'
  [libcapnp-dev]='<capnp/rpc.h>' [libcaf-dev]='<caf/config.hpp>'
  [libyaml-cpp-dev]='<yaml-cpp/yaml.h>' [libspdlog-dev]='<spdlog/spdlog.h>'
  [libcli11-dev]='<CLI/CLI.hpp>' [libzstd-dev]='<zstd.h>' [libxxhash-dev]='<xxhash.h>'
  [libabsl-dev]='<absl/base/config.h>' [libssl-dev]='<openssl/ssl.h>'
  [nlohmann-json3-dev]='<nlohmann/json.hpp>' [prometheus-cpp-dev]='<prometheus/registry.h>'
  [liblemon-dev]='<lemon/core.h>' [libedit-dev]='<histedit.h>' [libisal-dev]='<isa-l.h>'
  [liburing-dev]='<liburing.h>' [libvalijson-dev]='<valijson/schema.hpp>'
  [libldns-dev]='<ldns/ldns.h>' [libsasl2-dev]='<sasl/sasl.h>' [libkrb5-dev]='<gssapi/gssapi.h>'
  [zlib1g-dev]='<zlib.h>' [libsnappy-dev]='<snappy.h>' [libre2-dev]='<re2/re2.h>'
  [libmimalloc-dev]='<mimalloc.h>' [libsimdjson-dev]='<simdjson.h>'
  [libboost-dev]='<boost/beast/http/basic_parser.hpp>'
)
# The oldest versions that build Troupe, each with the command that prints the installed version.
declare -A min_versions=(
  [libcapnp-dev]='0.9 pkg-config --modversion capnp-rpc'
  [liburing-dev]='2.3 pkg-config --modversion liburing'
)
other_ways="Troupe is tested on Debian 12 and 13. Do one of these:
  - work in a minimal Debian below build/, which needs debootstrap, micromamba and root or sudo:
      ./dev in-debian 12 ./dev run
  - install what is missing, from another repository or from source into /usr/local, and repeat
    the command;
  - build only some parts, which need fewer libraries: docs/operate/partial-builds.md"
# Newer systems have zones such as US/Eastern in tzdata-legacy.
build_packages=("${!build_needs[@]}" 'tzdata-legacy|')
cpp_test_packages=(catch2 librapidcheck-dev)
quick_test_packages=("${cpp_test_packages[@]}" git libsasl2-modules)
test_packages=(
  "${quick_test_packages[@]}" python3-{kazoo,pure-sasl,cryptography,yaml}
  'clang-22|' curl groff-base iproute2 libfaketime make openssl procps rclone strace
)
java_packages=(
  default-jdk-headless libzookeeper-java libcurator-{recipes,discovery}-java
  libjackson2-databind-java
)
pip_packages=(python3-{pip,setuptools,wheel})
# ZooKeeper, its clients, and the tools that install Troupe's client libraries.
client_packages=(
  "${java_packages[@]}" "${pip_packages[@]}" zookeeper libzookeeper-mt-dev libnetty-java
  maven libsurefire-java libmaven-{compiler,install,jar,resources}-plugin-java
  golang-go golang-github-samuel-go-zookeeper-dev
)
integration_packages=(
  "${test_packages[@]}" "${client_packages[@]}" python3-pytest
  chromium chromium-driver python3-selenium bind9-dnsutils haproxy nginx prometheus unbound
  krb5-{user,kdc,admin-server} libsasl2-modules-gssapi-mit python3-kerberos tinyproxy-bin gunicorn
  postgresql postgresql-common python3-{django,psycopg2}
)
lint_packages=(
  "${cpp_test_packages[@]}" "${java_packages[@]}" git golang-go shellcheck
  clang-22 clang-format-19 clang-tidy-22 libclang-22-dev llvm-22-dev
  flake8 mypy python3-{asgiref,pytest,kazoo} node-typescript eslint
)
package_packages=(dpkg-dev file patchelf "${pip_packages[@]}")
long_test_packages=(
  "${integration_packages[@]}" "${lint_packages[@]}" "${package_packages[@]}" lintian patch systemd
  cron locales
)
fuzz_packages=(clang-22 libclang-rt-22-dev)

# Debian enables these services when it installs their packages. Tests start their own servers.
declare -A package_services=(
  [haproxy]=haproxy [nginx]=nginx [prometheus]=prometheus [unbound]=unbound [krb5-kdc]=krb5-kdc
  [krb5-admin-server]=krb5-admin-server [etcd-server]=etcd [redis-server]=redis-server
  [nats-server]=nats-server [cron]=cron [postgresql-common]=postgresql
)

# The Node.js library's compiler and linter come from npm. The default tier does without them.
install_node_tools() {
  local library=${root:?}/runtime/client/node
  [[ ! $library/node_modules/.package-lock.json -nt $library/package-lock.json ]] || return 0
  require_tools node
  say "setup: installing TypeScript and ESLint from npm"
  npm ci --prefix "$library" --ignore-scripts --no-audit --no-fund >&2
}

as_root() {
  if [[ $(id -u) == 0 ]]; then
    env DEBIAN_FRONTEND=noninteractive "$@"
  else
    sudo env DEBIAN_FRONTEND=noninteractive "$@"
  fi
}

# How long another apt may hold a lock. A new cloud machine first installs its updates.
apt_wait_s=1200

# run_apt ARGUMENT...: runs apt-get as root, and repeats it while another process has one of apt's
# locks. The option DPkg::Lock::Timeout would not wait for the locks of the lists and downloads.
run_apt() {
  local errors deadline=$((SECONDS + apt_wait_s)) holder announced=
  while true; do
    if errors=$(as_root env LC_ALL=C apt-get "$@" 2>&1 >&3); then
      [[ -z $errors ]] || say "$errors"
      return
    fi
    if ! holder=$(grep -m 1 '^E: Could not get lock' <<<"$errors") || ((SECONDS >= deadline)); then
      say "$errors"
      return 1
    fi
    if [[ $holder != "$announced" ]]; then
      say "setup: waiting for another package manager, for up to $((apt_wait_s / 60)) minutes:" \
        "${holder#E: }"
      announced=$holder
    fi
    sleep 2
  done 3>&2
}

has_apt() { command -v apt-get >/dev/null && command -v dpkg-query >/dev/null; }

# provides PROOF: whether the program or the <header> PROOF exists on this system.
provides() {
  if [[ $1 == \<* ]]; then
    printf '#if !__has_include(%s)\n#error\n#endif\n' "$1" | "${CXX:-c++}" -E -xc++ - &>/dev/null
  else
    command -v "$1" >/dev/null
  fi
}

# Names what the build needs and a system without apt seems to lack. The build is tried all the
# same, because CMake also searches places that the compiler does not.
warn_of_missing() {
  local package proof is_complete=true
  say "setup: this system has no apt, so nothing is installed"
  for package in "$@"; do
    proof=${build_needs[$package]:-}
    if [[ -n $proof ]] && ! provides "$proof"; then
      say "setup: $proof is missing; install what Debian calls $package"
      is_complete=false
    fi
  done
  $is_complete || say "$other_ways"
}

installed_packages() {
  dpkg-query -W -f='${db:Status-Status} ${Package}\n' | sed -n 's/^installed //p'
}

# offered_packages PACKAGE...: prints those that apt's present lists have. This needs no root.
offered_packages() {
  LC_ALL=C apt-cache policy "$@" |
    awk -F : '/^[^ ]/ { name = $1 } /^  Candidate: [^(]/ { print name }'
}

# first_choice ENTRY LINES: prints the entry's first package that is one of LINES, or fails.
first_choice() {
  local package
  for package in ${1//|/ }; do
    if [[ $'\n'$2$'\n' == *$'\n'"$package"$'\n'* ]]; then
      printf '%s\n' "$package"
      return
    fi
  done
  return 1
}

# packages_to_install ENTRY...: prints each entry's best package that apt has, unless installed.
packages_to_install() {
  local installed offered entry package names
  installed=$(installed_packages)
  IFS='| ' read -ra names <<<"$*"
  offered=$(offered_packages "${names[@]}")
  for entry in "$@"; do
    package=$(first_choice "$entry" "$offered") || continue
    first_choice "$package" "$installed" >/dev/null || printf '%s\n' "$package"
  done | sort -u
}

# unmet_entries ENTRY...: prints the required entries that the system lacks. A build dependency may
# have been installed from its source.
unmet_entries() {
  local installed entry proof
  installed=$(installed_packages)
  for entry in "$@"; do
    if [[ $entry != *'|' ]] && ! first_choice "$entry" "$installed" >/dev/null; then
      proof=${build_needs[$entry]:-}
      { [[ -n $proof ]] && provides "$proof"; } || printf '%s\n' "$entry"
    fi
  done | sort -u
}

# is_too_old PACKAGE: whether neither apt nor the system has the version that the build needs.
is_too_old() {
  local words offered present
  read -ra words <<<"${min_versions[$1]:-}"
  ((${#words[@]} > 0)) || return 1
  present=$("${words[@]:1}" 2>/dev/null | sed -nE '1s/^[^0-9]*([0-9.]+).*/\1/p') || true
  dpkg --compare-versions "$present" lt "${words[0]}" || return 1
  offered=$(LC_ALL=C apt-cache policy "$1" | sed -nE 's/^  Candidate: ([0-9]+:)?([0-9])/\2/p')
  dpkg --compare-versions "$offered" lt "${words[0]}"
}

# require_available ENTRY...: ends ./dev if apt cannot supply an entry that the system lacks.
require_available() {
  local names offered unmet entry lacking=
  IFS='| ' read -ra names <<<"$*"
  offered=$(offered_packages "${names[@]}")
  unmet=$(unmet_entries "$@")
  for entry in $(printf '%s\n' "$@" | sort -u); do
    if is_too_old "$entry"; then
      lacking+=", $entry ${min_versions[$entry]%% *} or later"
    elif grep -qxF "$entry" <<<"$unmet" && ! first_choice "$entry" "$offered" >/dev/null; then
      lacking+=", ${entry//|/ or }"
    fi
  done
  [[ -z $lacking ]] || die "nothing was installed, because this system's apt sources lack: ${lacking#, }
$other_ways"
}

disable_services() {
  local package service
  command -v systemctl >/dev/null || return 0
  for package in "$@"; do
    service=${package_services[$package]:-}
    [[ -n $service ]] || continue
    as_root systemctl disable "$service.service" >&2
    if [[ -d /run/systemd/system ]]; then
      as_root systemctl stop "$service.service"
    fi
  done
}

# install_missing ENTRY...
install_missing() {
  if ! has_apt; then
    warn_of_missing "$@"
    return
  fi
  local packages unmet
  mapfile -t packages < <(packages_to_install "$@")
  mapfile -t unmet < <(unmet_entries "$@")
  if ((${#packages[@]} + ${#unmet[@]} == 0)); then
    say "setup: all packages present"
    return
  fi
  if [[ $(id -u) != 0 ]] && ! command -v sudo >/dev/null; then
    ((${#unmet[@]} == 0)) || die "installing needs root or sudo, and there is neither. As root, run:
  apt-get update && apt-get install --no-install-recommends ${unmet[*]##*|}"
    say "setup: continuing without ${packages[*]}, because installing needs root or sudo"
    return
  fi
  say "setup: updating apt's lists"
  run_apt update -qq || die "apt-get update failed; see above"
  require_available "$@"
  mapfile -t packages < <(packages_to_install "$@")
  if ((${#packages[@]} > 0)); then
    say "setup: installing ${packages[*]}"
    run_apt install -q -y --no-install-recommends "${packages[@]}" ||
      die "apt-get could not install the packages; see above"
    disable_services "${packages[@]}"
  fi
  say "setup: done"
}
