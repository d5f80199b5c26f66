# shellcheck shell=bash
# Part of ./dev: real applications on Troupe. Their downloads are too large for CI.
: "${root:?}"

solr_version=10.0.0

# Sets TROUPE_CHDB to the npm package of embedded ClickHouse, unless it names one.
provide_chdb() {
  local prefix=$root/build/applications/chdb
  require_tools node
  export TROUPE_CHDB=${TROUPE_CHDB:-$prefix/node_modules/chdb}
  if [[ $TROUPE_CHDB == "$prefix"/* && ! -d $TROUPE_CHDB ]]; then
    say "setup: installing chdb into $prefix"
    npm install --prefix "$prefix" --ignore-scripts --no-audit --no-fund chdb@3.4.0 >&2
  fi
  [[ -f $TROUPE_CHDB/package.json ]] ||
    die "$TROUPE_CHDB has no package.json; set TROUPE_CHDB to node_modules/chdb of chdb 3.4.0"
  TROUPE_CHDB=$(realpath "$TROUPE_CHDB")
}

# Sets TROUPE_SOLR to Solr's distribution, unless it names one. It includes Kafka and ZooKeeper.
# Solr needs Java 21, which Debian 12 lacks, so the download has a Java too, in `solr_java`.
provide_solr() {
  local prefix=$root/build/applications/solr-$solr_version
  export TROUPE_SOLR=${TROUPE_SOLR:-$prefix/libexec/apache-solr}
  solr_java=java
  [[ $TROUPE_SOLR != "$prefix"/* ]] || solr_java=$prefix/bin/java
  if [[ $TROUPE_SOLR == "$prefix"/* && ! -d $TROUPE_SOLR ]]; then
    command -v micromamba >/dev/null ||
      die "install micromamba, or set TROUPE_SOLR to the full distribution of Solr 10"
    say "setup: installing Solr into $prefix"
    # The tests need none of Java's libraries for graphics.
    micromamba create --quiet --yes --no-deps --prefix "$prefix" --override-channels \
      --channel conda-forge "apache-solr=$solr_version" openjdk=25 >&2
  fi
  [[ -d $TROUPE_SOLR/cross-dc-manager ]] ||
    die "$TROUPE_SOLR has no cross-dc-manager; set TROUPE_SOLR to the full distribution of Solr 10"
  TROUPE_SOLR=$(realpath "$TROUPE_SOLR")
}

# Prints the jars of Solr's ZooKeeper 3.9.4, with the logger that the tests configure.
zookeeper_classpath() {
  local IFS=: jars=(
    "$TROUPE_SOLR"/server/solr-webapp/webapp/WEB-INF/lib/{zookeeper,netty,commons-io,snappy,metrics-core}-*.jar
    /usr/share/java/slf4j-{api,simple}.jar)
  printf '%s\n' "${jars[*]}"
}

# test_application NAME
test_application() {
  if [[ $1 == clickhouse ]]; then provide_chdb; else provide_solr; fi
  say "applications: $1"
  if [[ $1 == zookeeper ]]; then
    TROUPE_ZOOKEEPER_CLASSPATH=$(zookeeper_classpath) \
      "${with_harness[@]:?}" "$root/test/conformance/test_follow.py"
  else
    CONFORMANCE_JAVA=${solr_java:-} \
      "${with_harness[@]:?}" "$root/test/conformance/applications/test_$1.py"
  fi
}

command_applications() {
  local all=(clickhouse solr kafka zookeeper) name log
  for name in "$@"; do
    [[ " ${all[*]} " == *" $name "* ]] || die "there is no application $name; there are ${all[*]}"
  done
  (($# > 0)) || set -- "${all[@]}"
  install_missing "${test_packages[@]:?}" "${client_packages[@]:?}"
  build_program program_and_plugins
  for name in "$@"; do
    log=$root/build/applications-$name.log
    if test_application "$name" 2>&1 | tee "$log"; then
      passed=$((passed + 1))
    else
      record_failure "$name" "$log"
    fi
  done
  report_results
}
