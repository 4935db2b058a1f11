# What test and release-test share. A script that sources this file continues in mount and
# process namespaces of its own, so its mounts and agents end with it, however it ends.
# shellcheck shell=bash
[[ ${1:-} == inside && $$ -eq 1 ]] || exec unshare --mount --pid --fork --kill-child --mount-proc "$0" inside
cd "$(dirname "$0")/../.."

tmp=$(mktemp -d)
root=$tmp/root
finish() {
  local code=$?
  [[ $code -eq 0 || ! -e $tmp/log ]] || tail -n 30 "$tmp/log" >&2
  { kill -KILL -1 && wait; } 2>/dev/null || : # all other processes of this namespace
  umount -l "$root/proc" "$root/dev" 2>/dev/null || :
  rm -rf --one-file-system "$tmp"
  exit "$code"
}
trap finish EXIT

fail() { echo "${0##*/}: $*" >&2; exit 1; }
passed() { printf '%3d s  %s\n' "$SECONDS" "$*"; }
inside() { chroot "$root" "$@"; }

# is_ready asks the script's function lockstep.
is_ready() { [[ $(lockstep status -o json 2>&1) == *'"ready": true'* ]]; }

# make_root PACKAGE... makes the root directory, with further packages of this machine.
make_root() {
  scripts/packages/root "$root" "$@"
  mount -t proc proc "$root/proc"
  mount --rbind /dev "$root/dev"
}

# await COMMAND... repeats a command until it succeeds.
await() {
  local end=$((SECONDS + 60))
  until "$@"; do
    ((SECONDS < end)) || fail "gave up waiting for: $*"
    sleep 0.2
  done
}
