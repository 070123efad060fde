#!/bin/bash
# Prints "app ID ADDRESS" or "job ID ADDRESS" for each address that a task's container is connected to, or that its variables and
# uploaded files name. A virtual address is printed as its name. Changes nothing.
set -o pipefail
command -v docker >/dev/null || exit 0
containers=$(timeout 20 docker ps --quiet) || exit
for container in $containers; do
  details=$(timeout 20 docker inspect --format \
    '{{.State.Pid}}{{range .Mounts}}{{printf "\nmount %s" .Source}}{{end}}{{range .Config.Env}}{{printf "\n%s" .}}{{end}}' "$container") || continue
  client=$(sed -n 's/^MARATHON_APP_ID=/app /p; s/^METRONOME_JOB_ID=/job /p' <<<"$details" | sort | tail -n 1)
  [ -n "$client" ] || continue
  {
    # A connection to a port on which the container listens is another client's.
    nsenter --target "${details%%$'\n'*}" --net ss -Htuan | sed 's/\[::ffff:\([0-9.]*\)\]/\1/g' |
      awk '{ n = split($5, own, ":"); port[NR] = $1 own[n]; peer[NR] = $6 } $6 ~ /[*]$/ { listens[port[NR]] }
        END { for (at in peer) if (!(port[at] in listens)) print peer[at] }'
    # The pattern leaves out a password, as in user:12345@host.
    {
      echo "$details"
      sed -n 's,^mount \(/\(run\|dev/shm\)/provision-.*\),\1,p' <<<"$details" | xargs -rd '\n' grep -rIh ''
    } | grep -oiP '(?<![\w.-])[\w.-]+(\.(mesos|thisdcos\.directory)\b(:\d+)?|:\d{4,5}\b(?![^\s/]*@))'
  } | awk -F: -v client="$client" 'BEGIN { while ((getline line < "/etc/haproxy/dns/hosts") > 0) if (split(line, word, " ") && word[2] ~ /[.]vip[.]mesos$/) vip[word[1]] = word[2] }
    { print client, ($1 in vip ? vip[$1] : $0) }' | sort -u
done
exit 0
