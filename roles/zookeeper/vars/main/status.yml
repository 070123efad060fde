# Which part a server has in its quorum. As zkServer.sh status, which starts a JVM for each question and asks as zoo.cfg says: a
# server that has yet to restart may still speak otherwise.
zookeeper_status_command:
  - sh
  - -c
  - |
    # Otherwise openssl spends most of its time loading the public CAs.
    export SSL_CERT_FILE=/dev/null
    of() { sed -n "s/^$1=//p" /etc/zookeeper/conf/zoo.cfg; }
    address=$(of '[a-zA-Z]*lientPortAddress')
    address=${address:-localhost}
    port=$(of '[a-zA-Z]*lientPort')
    [ -e "$1" ] && echo srvr | timeout 20 openssl s_client -quiet -connect "$address:$port" -cert "$1" -key "$1" 2>/dev/null | grep -a ^Mode && exit
    timeout 20 bash -c 'exec 3<>"/dev/tcp/$0/$1" && echo srvr >&3 && cat <&3' "$address" "$port" | grep -a ^Mode && exit
    echo "ZooKeeper has no quorum: more than half of its servers must run and reach each other:" $(of 'server\.[0-9]*') >&2
    echo "this server is $(systemctl is-active zookeeper); run provision doctor to find the missing ones" >&2
    exit 1
  - sh
  - "{{ zookeeper_certificate }}"

# Of the leader: the followers, by the answers to "which servers serve". Of other servers: nobody.
zookeeper_answers: '{{ zookeeper_asked.results | default([]) | selectattr("stdout", "defined") | list }}'
zookeeper_successors: >-
  {{ zookeeper_answers | selectattr("stdout", "search", "follower") | map(attribute="item") | list
  if inventory_hostname in zookeeper_answers | selectattr("stdout", "search", "leader") | map(attribute="item") | list else [] }}
