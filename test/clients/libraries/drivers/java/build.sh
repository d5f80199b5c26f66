#!/bin/sh
# Installs the Java library with Maven, and builds the driver as a project that depends on it.
# $1 is the checkout. The jars of the library and of Jackson end up in lib/.
set -eu
here=$(dirname "$0")
jvm="-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"

# The settings replace every remote repository by Debian's directory.
maven() {
  MAVEN_OPTS=$jvm mvn --batch-mode --quiet --offline -Daether.offline.protocols=file \
    --settings source/debian-settings.xml -Ddebian -Dmaven.repo.local="$PWD/repository" "$@"
}

# Maven writes beside the sources, so it gets a copy.
cp -R "$1/runtime/client/java" source
rm -rf source/target
maven --file source install
rm -r source/src source/target

mkdir -p lib src/main/java
cp "$here/pom.xml" .
cp "$here"/*.java src/main/java
maven compile
find repository/troupe repository/com/fasterxml -name '*.jar' -exec cp {} lib \;
cat > run <<EOF
#!/bin/sh
exec java $jvm -cp '$PWD/target/classes:$PWD/lib/*' Driver
EOF
chmod +x run
