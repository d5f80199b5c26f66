#!/bin/sh
# Packs the Node.js library with `npm pack`, and installs that archive. $1 is the checkout.
set -eu
library=$1/runtime/client/node
export npm_config_offline=true npm_config_update_notifier=false npm_config_cache="$PWD/cache"
# The build writes beside the sources, so it gets a copy.
mkdir source
cp -R "$library/src" "$library"/*.json source
ln -s "$library/node_modules" source/node_modules
(cd source && npm pack --pack-destination ..)
rm -r source
cp "$(dirname "$0")"/*.ts "$(dirname "$0")/package.json" .
npm install --no-audit --no-fund ./troupe-*.tgz
cat > run <<EOF
#!/bin/sh
exec '$(command -v node)' '$PWD/main.ts'
EOF
chmod +x run
