/** A host that is an image being made: its kernel and its daemons are those of the machine around it. */

/** For sh. Only root can tell. */
export const isChrootSh = "{ [ -r /proc/1/root/. ] && ! [ / -ef /proc/1/root/. ]; }";

/** Prints `offline` where systemctl itself passes over what needs a daemon. */
export const offlineSh = `if [ "$SYSTEMD_OFFLINE" = 1 ] || ${isChrootSh}; then echo offline; fi`;

export const offlineWarning =
  "this is a chroot, or systemd is offline: nothing is started, stopped or reloaded";
