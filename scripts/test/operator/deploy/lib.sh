# What the parts of scripts/test/operator/deploy/test share.
# shellcheck shell=bash
export ANSIBLE_CONFIG=$PWD/scripts/test/operator/deploy/ansible.cfg ANSIBLE_SSH_EXECUTABLE=$PWD/scripts/test/operator/deploy/ssh ANSIBLE_HOME=$LAB/ansible
export PACKAGES=$PWD/bin/deploy PATH=$LAB/new/usr/bin:$PATH LC_ALL=C.UTF-8
folder=$LAB/prod
log=$PACKAGES/ansible.log # of the latest run

fail() { echo "deploy test: $*; see $log" >&2; exit 1; }
passed() { printf '%4d s  %s\n' "$SECONDS" "$*"; }
same() { [[ $2 == "$3" ]] || fail "$1: got '$2', want '$3'"; }

# on N COMMAND runs a command on a host, and on_all on the first three.
on() { "$ANSIBLE_SSH_EXECUTABLE" "node$1" "$2"; }
on_all() { for n in 1 2 3; do on "$n" "$1"; done; }

# ask ARGUMENT... runs lockstep as the operator.
# shellcheck source=/dev/null
ask() { (. "$folder/operator.env" && lockstep "$@"); }
status() { ask status -o json | jq -r "$1"; }
status_is() { [[ $(status "$1") == true ]]; }

# agents prints something else after any restart.
agents() { on_all 'systemctl show -P InvocationID lockstep'; }

# served N OPTION... applies openssl x509 to the certificate that a node serves.
served() { openssl s_client -connect "node$1.test:9776" </dev/null 2>/dev/null | openssl x509 "${@:2}"; }
serves_its_file() { [[ $(served "$1") == "$(openssl x509 -in "$folder/node$1/node$1.pem")" ]]; }

await() {
  local end=$((SECONDS + 120))
  until "$@"; do
    ((SECONDS < end)) || fail "gave up waiting for: $*"
    sleep 0.5
  done
}

new_hosts() {
  for n in 1 2 3; do scripts/test/operator/deploy/boot "$n"; done
  rm -rf "$folder" "$LAB/inventory"
  find "$LAB/storage" -mindepth 2 -delete
  mkdir -p "$LAB/inventory/group_vars/lockstep"
  cp scripts/test/operator/deploy/inventory.yml "$LAB/inventory"
}

# set_variable NAME YAML changes the inventory.
set_variable() { echo "$1: $2" >"$LAB/inventory/group_vars/lockstep/$1.yml"; }

# secrets prints a line of each secret, also as the role encodes it.
secrets() {
  echo open-sesame
  sed -n 's/.*LOCKSTEP_TOKEN=//p' "$folder/operator.env"
  for file in "$folder"/*/*-key.pem "$folder"/*/*.key; do
    grep -av '^[-#]' "$file" | grep -a '.\{16\}'
    base64 -w0 "$file" && echo
  done
}

# play OPTION... runs the playbook. With -vvv, its log has every command line and every result.
play() {
  local code=0
  ansible-playbook -vvv --diff -i "$LAB/inventory" scripts/ansible/deploy.yml "$@" </dev/null &>"$log" || code=$?
  ! grep -qFf <(secrets) "$log" || fail "Ansible has shown a secret"
  return "$code"
}
deploy() { play "$@" || fail "the playbook has failed"; }
changes() { sed -n 's/.* : ok=.* changed=\([0-9]*\) .*/\1/p' "$log" | xargs; }

# stops TEXT OPTION... expects the playbook to fail with a text.
stops() {
  ! play "${@:2}" || fail "the playbook has not stopped with '$1'"
  grep -qE "\"(msg|stderr)\": .*$1" "$log" || fail "the playbook has stopped, but not with '$1'"
}

# refuses also expects that no node was changed.
refuses() {
  local before
  before=$(fingerprint)
  stops "$@"
  same "nodes after '$1'" "$(fingerprint)" "$before"
  passed "refused: $1"
}
fingerprint() { agents && on_all 'cd /etc/lockstep && sha256sum *.yaml *.pem *.key && lockstep version'; }

# start_client creates and deletes volumes until stop_client, and repeats no command.
start_client() {
  : >"$LAB/rounds"
  touch "$LAB/working"
  while [[ -e $LAB/working ]]; do
    ask volume create --size 1 --type replicated --name passing --wait
    ask volume delete passing --wait
    echo >>"$LAB/rounds"
    sleep 0.2
  done &>"$PACKAGES/client.log" &
  client=$!
}
stop_client() {
  rm "$LAB/working"
  wait "$client" || fail "a request of the client has failed: $(tail -n 3 "$PACKAGES/client.log")"
  [[ -s $LAB/rounds ]] || fail "the client has done nothing"
  passed "the client has created and deleted $(wc -l <"$LAB/rounds") volumes without a failure"
}
