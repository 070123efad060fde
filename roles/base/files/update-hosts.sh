#!/bin/sh
# usage: provision-update-hosts ENTRIES_FILE HOSTS_FILE [--dry-run]
# Adds the "ADDRESS NAME" lines of ENTRIES_FILE to HOSTS_FILE, marked "# provision", and prints "changed" if that changed it.
# Other lines for these names are commented out until the name leaves ENTRIES_FILE; their other names keep resolving.
set -eu
hosts=$(readlink -f "$2")

wanted=$(awk -v entries="$1" '
  BEGIN {
    while ((getline <entries) > 0) if (NF == 2 && $1 !~ /^#/) { address[tolower($2)] = $1; names[++count] = $2 }
  }
  / # provision$/ { next }
  {
    sub(/^# replaced by provision: /, "")
    line = $0
    sub(/#.*/, "")
    managed = others = all = ""
    matches = 0
    for (i = 2; i <= NF; i++) {
      all = all " " $i
      if (tolower($i) in address) { managed = tolower($i); matches++ } else others = others " " $i
    }
    # An entry of the other address family does no harm, unless it is loopback.
    if (managed == "" || ($1 != "::1" && $1 ~ /:/ && address[managed] !~ /:/)) { print line; next }
    print "# replaced by provision: " line
    # The line for the host itself moves as a whole, so that "hostname --fqdn" stays the same.
    if (matches == 1 && ($1 == address[managed] || ($1 ~ /^127\./ && all !~ / localhost/))) {
      print address[managed] all " # provision"
      written[managed] = 1
    } else if (others != "") print $1 others " # provision"
  }
  END {
    for (i = 1; i <= count; i++) if (!(tolower(names[i]) in written)) print address[tolower(names[i])] " " names[i] " # provision"
  }
' "$hosts")
[ "$wanted" != "$(cat "$hosts")" ] || exit 0
[ "${3-}" != --dry-run ] || exec echo changed

trap 'rm -f "$hosts.provision"' EXIT
cp -p "$hosts" "$hosts.provision"
printf '%s\n' "$wanted" >"$hosts.provision"
sync "$hosts.provision"
# In a container the file is a mount point, which cannot be replaced.
mv "$hosts.provision" "$hosts" 2>/dev/null || cat "$hosts.provision" >"$hosts"
echo changed
