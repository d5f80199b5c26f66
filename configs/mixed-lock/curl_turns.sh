#!/bin/bash
# Takes turns on a lock with curl. Usage: curl_turns.sh URLS PATH mutex NAME STORE_PORT TURNS
set -euo pipefail

IFS=, read -ra members <<<"$1"
path=$2 kind=$3 name=$4 turns=$6
exec 3<>"/dev/tcp/127.0.0.1/$5"

# call ROUTE [CURL_OPTION...]: repeats the request on the next member until one of them decides it.
call() {
  local attempt response retry=()
  for ((attempt = 0; attempt < 300; attempt++)); do
    kill -0 $$ 2>/dev/null || exit # A subshell must not outlive the script.
    response=$(curl -s -w '%{http_code}' "${members[attempt % ${#members[@]}]}/v1/$1" "${@:2}" \
      "${retry[@]}") || response=000
    # A delayed earlier attempt must not act after the next answer.
    if [[ $* == *Idempotency-Key:* ]]; then retry=(-H 'Troupe-Retry: 1'); fi
    case ${response: -3} in
      000 | 429 | 503 | 504) sleep 0.05 ;;
      2??) echo "${response%???}" && return ;;
      *) break ;;
    esac
  done
  echo "$name: $1: $response" >&2
  return 1
}

token_of() { sed 's/.*"token":"\([^"]*\)".*/\1/'; }

session="Troupe-Session: $(call sessions -X POST | token_of)"
while sleep 1; do
  call sessions/keepalive -X POST -H "$session" --max-time 2 >/dev/null
done 3>&- &
trap 'kill $!; call sessions -X DELETE -H "$session" >/dev/null' EXIT

for ((turn = 0; turn < turns; turn++)); do
  token=$(call recipes/locks/acquire -H "$session" -H "Idempotency-Key: acquire-$turn" \
    --json '{"locks": [{"path": "'"$path"'"}], "owner": "turn-'"$turn"'", "wait_ms": 300000}' |
    token_of)
  for part in begin end; do
    echo "$part $kind $token $name" >&3
    read -r answer <&3
    [[ $answer == ok ]] || break
  done
  call recipes/locks/release -H "$session" -H "Idempotency-Key: release-$turn" \
    --json '{"path": "'"$path"'", "token": "'"$token"'"}' >/dev/null
done
