/** Tells the host paths that hold an app's data from those that belong to the host. Only the former are backed up and restored. */

/** Directories that contain system files, although an app may keep its data below them. */
const systemParent = /^\/(?:etc|opt|tmp|usr(?:\/local|\/share)?|var(?:\/lib|\/tmp)?)?$/;
const systemTrees = [
  "dev|proc|sys|run|boot|(?:usr/)?(?:s?bin|lib(?:32|64|exec)?)|usr/share/zoneinfo|opt/provision",
  "var/(?:run|lock|log|cache|lib/(?:docker|containerd|dpkg|apt|systemd|mesos|zookeeper|provision[^/]*))",
  "etc/(?:localtime|timezone|machine-id|hostname|hosts|resolv\\.conf|passwd|group|shadow|os-release|ssh|ssl/certs)",
  "etc/(?:systemd|docker|provision|marathon|mesos[^/]*|zookeeper|haproxy)",
];
const systemTree = new RegExp(`\\.sock(?:et)?$|^/(?:${systemTrees.join("|")})(?:/|$)`);

/** `path` is absolute and normalized. */
export const isDataPath = (path: string): boolean => !systemParent.test(path) && !systemTree.test(path);
