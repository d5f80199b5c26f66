#!/bin/sh
# Uses the target cpp_driver of the release build. $1 is the checkout.
set -eu
program=$1/build/release/bin/cpp_driver
if [ ! -x "$program" ]; then
  echo "$program is missing; ./dev check long and ./dev check history build it"
  exit 1
fi
ln -s "$program" run
