#!/bin/sh
# Packs the Go module as a module proxy serves it, and installs it with `go get`. $1 is the checkout.
set -eu
module=troupe.example/troupe version=v0.0.1
served=$PWD/proxy/$module/@v
mkdir -p "$served" packed/troupe.example project
cp -R "$1/runtime/client/go" "packed/$module@$version"
cp "$1/runtime/client/go/go.mod" "$served/$version.mod"
echo "$version" > "$served/list"
echo "{\"Version\": \"$version\"}" > "$served/$version.info"
# A module's archive has no entries for directories.
(cd packed && find troupe.example -type f | /usr/bin/python3 -c '
import sys, zipfile
with zipfile.ZipFile(sys.argv[1], "w") as archive:
    for name in sys.stdin.read().splitlines():
        archive.write(name)' "$served/$version.zip")
rm -r packed

cp "$(dirname "$0")"/*.go project
export GOPROXY="file://$PWD/proxy" GOMODCACHE="$PWD/modules"
export GOFLAGS="${GOFLAGS:-} -modcacherw -buildvcs=false"
export GOSUMDB=off GOPRIVATE='' GONOPROXY='' GOTOOLCHAIN=local GOWORK=off
cd project
go mod init driver
go get "$module@$version"
go build -o ../run .
