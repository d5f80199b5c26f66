#!/bin/sh
# Uses the target cpp_driver of the release build. $1 is the checkout.
set -eu
program=$1/build/release/bin/cpp_driver
if [ ! -x "$program" ]; then
  echo "$program is missing; run: ./dev build cpp_driver"
  exit 1
fi
ln -s "$program" run
