#!/usr/bin/env bash
# inspect.sh CERTIFICATE RECORD OWED FILE... prints the state of this node as YAML, and changes
# nothing. It describes the named files, and those beside RECORD.
set -euo pipefail
certificate=$1 record=$2 owed=$3
shift 3

say() { if "${@:2}"; then echo "$1: true"; else echo "$1: false"; fi; }
unit() { systemctl show --value --property "$1" lockstep; }
is_outdated() { [[ -e $owed || ! /proc/$agent/exe -ef /usr/bin/lockstep ]]; }

agent=$(unit MainPID)
say running test "$agent" != 0
say ready test "$(unit ActiveState) $(unit StatusText)" = "active ready"
say enabled test "$(unit UnitFileState)" = enabled
say outdated is_outdated
say has_data test -e /var/lib/lockstep/identity.json
echo "uid: '$(id -u lockstep 2>/dev/null)'"
echo "certificate: '$([[ ! -e $certificate ]] || sed -n '/BEGIN CERTIFICATE/,/END CERTIFICATE/p' "$certificate" | base64 -w0)'"

edited=
echo "files: {"
for file in "${record%/*}"/* "$@"; do
  [[ -f $file ]] || continue
  sum=$(sha256sum "$file")
  name="'${file//\'/\'\'}'"
  echo "  $name: {sum: '${sum%% *}', $(stat -L -c "owner: '%U', mode: '%04a'" "$file")},"
  grep -qsxF "$sum" "$record" || edited+="$name,"
done
echo "}"
echo "edited: [$edited]"
