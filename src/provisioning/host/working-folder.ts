/**
 * Where a user works to whom the login user's home is closed, as root's is, and everybody's on Ubuntu. His shell goes to
 * `/`: find does nothing in a closed folder, and no script could come back to it. There he cannot write, so each command
 * gets a folder that goes when it ends, as with Ansible: `wget …/install.sh && sh install.sh` counts on it.
 */
import { cleanUpSh } from "./clean-up.ts";

/**
 * _X makes that folder, in his home if he has one: tools read the settings of all folders above
 * them, and anybody can put some into /tmp. _Y runs a program and stays to clear up.
 */
const ownFoldersSh = `_W=_Y; _Y() { (exec "$@"); exit; }
_X() { _D=$({ [ -O "$HOME" ] && mktemp -d "$HOME/.provision-XXXXXX" || mktemp -d; } 2>/dev/null) || return 0
_E=$PATH; ${cleanUpSh('cd /; PATH=$_E; rm -rf -- "$_D" 2>/dev/null')}; cd -- "$_D"; }`;

/** For a shell's start. */
export const leaveClosedFolderSh = `_W=; [ -x "$PWD" ] || { cd /; ${ownFoldersSh}; }`;

/** A job of `async` has a shell of its own, and is told by its environment that the first one has left. */
export const tellJobSh = `\${_W:+export _W}`;
export const asToldSh = `[ -z "$_W" ] || { unset _W; ${ownFoldersSh}; }`;

/** Before a command gets its PATH. */
export const enterOwnFolderSh = `\${_W:+_X}; `;

/** In the place of `exec`, after that. */
export const execOrStaySh = `\${_W:-exec}`;
