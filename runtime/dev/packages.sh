# shellcheck shell=bash
# Part of ./dev: installs Debian packages.

# The Debian packages that the build needs, each with a program or a header that it provides.
declare -A build_needs=(
  [g++]=c++ [cmake]=cmake [ninja-build]=ninja [mold]='' [pkg-config]=pkg-config [python3]=python3
  [tzdata]='' [esbuild]=esbuild [capnproto]=capnp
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
# Debian 13 has moved time zones such as US/Eastern to this package.
if grep -qs '^VERSION_ID="13"$' /etc/os-release; then
  build_needs+=([tzdata-legacy]='')
fi

missing_packages() {
  local package
  for package in "$@"; do
    if [[ $(dpkg-query -W -f='${db:Status-Status}' "$package" 2>/dev/null) != installed ]]; then
      printf '%s\n' "$package"
    fi
  done
}

as_root() {
  if [[ $(id -u) == 0 ]]; then
    env DEBIAN_FRONTEND=noninteractive "$@"
  else
    sudo env DEBIAN_FRONTEND=noninteractive "$@"
  fi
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
  local package proof
  say "setup: this system has no apt, so nothing is installed"
  for package in "$@"; do
    proof=${build_needs[$package]:-}
    if [[ -n $proof ]] && ! provides "$proof"; then
      say "setup: $proof is missing; install what Debian calls $package"
    fi
  done
}

# Installs those of the given packages that are missing.
install_missing() {
  if ! has_apt; then
    warn_of_missing "$@"
    return
  fi
  local missing
  mapfile -t missing < <(missing_packages "$@")
  if ((${#missing[@]} == 0)); then
    say "setup: all packages present"
    return
  fi
  say "setup: installing ${missing[*]}"
  if [[ $(id -u) != 0 ]] && ! command -v sudo >/dev/null; then
    die "installing needs root or sudo, and there is neither. As root, run:
  apt-get update && apt-get install --no-install-recommends ${missing[*]}"
  fi
  as_root apt-get update -q >&2 || die "apt-get update failed; see above"
  as_root apt-get install -q -y --no-install-recommends "${missing[@]}" >&2 ||
    die "apt-get could not install the packages; see above"
  say "setup: done"
}

# install_server_packages SERVER_PACKAGE SERVICE PACKAGE...: Debian starts a server as a service when
# it installs the package. Tests and benchmarks start their own.
install_server_packages() {
  local service=$2 server_was_missing
  has_apt || return 0
  server_was_missing=$(missing_packages "$1")
  install_missing "${@:3}"
  [[ -n $server_was_missing ]] || return 0
  as_root systemctl disable "$service" >&2
  if [[ -d /run/systemd/system ]]; then
    as_root systemctl stop "$service"
  fi
}
