#!/usr/bin/env bash
# Tries a value on a percentage of one application's clients, and then confirms it or rolls it back.
# It needs jq, and its times suit the default interval of 5 minutes. See docs/scripts.md#a-canary-script.
set -eo pipefail
(($# >= 4)) || { echo 'Usage: canary.sh USER CLIENT_ID KEY=VALUE PERCENT [CONNECTION FLAGS]' >&2; exit 1; }
connection=("${@:5}")
target=(--user "$1" --client-id "$2" "${connection[@]}")
reason="canary $(date -u +%FT%TZ) $RANDOM" # identifies the trial of this run

# trials prints the plan that would confirm the target's trials, and fails if there is none. A dry run also fails for a guard.
trials() { { kcfg confirm "${target[@]}" --dry-run --output json 2>/dev/null || true; } | grep .; }

# instances lists the clients, and fails if one is silent. A client that restarts gets a new instance ID.
instances() {
  kcfg clients "${target[@]}" --output json | jq -ce '.clients | if any(.silent) then error("A client is silent.") else map(.instance) end'
}

# fail reverts the last change of this run, and exits with the status $1. After status 4, the outcome is open, so it only exits.
fail() {
  (($1 != 4)) && kcfg undo "$(jq .id <<<"$change")" --yes "${connection[@]}" && exit "$1"
  echo 'The change was not rolled back, and may be in use. Run "kcfg status".' >&2
  exit 4
}

# check waits for pending clients, and fails if a client has a problem or has exited since the last call.
check() {
  local status=0 now
  kcfg status "${target[@]}" --watch || status=$? # unlike "alter --watch", this lets idle clients test the value later
  now=$(instances) || fail 2
  jq -se '.[0] - .[1] == []' <<<"$before $now" >/dev/null || { echo 'A client has exited.' >&2; fail 2; }
  before=$now
  ((status == 0)) || fail $status
}

# Start only if these clients are healthy and have no trial, which a new trial would replace.
trials >/dev/null && { echo 'A trial is already running. End it first.' >&2; exit 2; }
kcfg status "${target[@]}" --watch
before=$(instances) || exit 2
change=$(kcfg alter "${target[@]}" --set "$3" --percent "$4" --for 1h --reason "$reason" --yes --max-clients 50 --output json) ||
  { status=$?; trials >/dev/null && fail 4; exit $status; } # a write that fails may still be stored

# Observe the trial for three intervals. A killed client is silent after two, and a closed one is gone at once.
check
for _ in {1..15}; do
  sleep 60
  check
done

# Check the application's own metrics here, and call "fail 2" if they are worse.

# kcfg confirm takes every trial of the target.
trials | jq -e --arg r "$reason" 'all(.changes[]; .trialOrigin.reason == $r)' >/dev/null ||
  { echo 'The trial has ended, or someone has started another.' >&2; fail 2; }
confirmation=$(kcfg confirm "${target[@]}" --yes --output json) || fail $?
change=$confirmation # undoing it also ends the trial
check
