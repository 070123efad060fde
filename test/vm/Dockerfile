# The root file system of the test VM: the rehearsal host plus a kernel. No cluster package is installed.
ARG HOST
FROM ${HOST}
# The kernel has NVMe and ext4 built in and needs no initrd.
RUN apt-get update \
 && apt-get purge -y dnsmasq-base \
 && INITRD=No apt-get install -y --no-install-recommends udev kmod linux-image-cloud-amd64 apt-utils needrestart apparmor \
 && apt-get install -y --no-install-recommends --download-only zookeeper haproxy docker.io docker-cli iptables nftables \
    bzip2 unzip xz-utils conntrack wireguard-tools dnsmasq-base systemd-resolved docker-registry rsync restic prometheus prometheus-alertmanager prometheus-node-exporter dbus
# The VM has no outside network, so its mirror is a directory. Its package lists are empty but look recent.
RUN mkdir /srv/mirror && cd /srv/mirror \
 && for file in /var/cache/apt/archives/*.deb; do mv "$file" "$(basename "$file" | tr -d %)"; done \
 && apt-ftparchive packages . >Packages \
 && rm -rf /etc/apt/sources.list.d/* /var/lib/apt/lists/*_* /usr/sbin/policy-rc.d \
 && echo 'deb [trusted=yes] file:/srv/mirror ./' >/etc/apt/sources.list
RUN systemctl unmask systemd-udevd.service systemd-udevd-kernel.socket systemd-udevd-control.socket systemd-logind.service \
 && systemctl disable network-settings.service ssh.service \
 && systemctl enable systemd-networkd.service ssh.socket \
 && printf '[Match]\nName=en*\n[Network]\nAddress=10.0.2.15/24\nGateway=10.0.2.2\n' >/etc/systemd/network/50-static.network \
 && printf '/dev/nvme0n1 / ext4 defaults 0 0\n/dev/vda none swap x-systemd.makefs,nofail 0 0\n' >/etc/fstab
# Like cloud-init with manage_etc_hosts, rewrite /etc/hosts at each boot.
RUN printf '%s\n' 'f+! /etc/hosts 0644 - - - 127.0.0.1 localhost\n127.0.1.1 node1\n' >/etc/tmpfiles.d/hosts.conf
# Under emulation, Java's compiled code can die of SIGILL in the set-up of ca-certificates-java. Packages use the interpreter.
RUN printf '#!/bin/sh\nJAVA_TOOL_OPTIONS=-Xint exec /usr/bin/dpkg "$@"\n' >/usr/local/bin/dpkg-interpreted \
 && chmod 755 /usr/local/bin/dpkg-interpreted \
 && echo 'Dir::Bin::dpkg "/usr/local/bin/dpkg-interpreted";' >/etc/apt/apt.conf.d/90interpreted
