import { posix } from "node:path";
import { shellQuote } from "../../base/shell-quote.ts";
import type { StepResult } from "./step.ts";

/** Exit codes that no program of ours has: why a change was refused. */
export const obstacleCodes: Readonly<Record<NonNullable<StepResult["obstacle"]>, number>> = {
  "no folder": 91,
  "not valid": 92,
};

/**
 * The sh that every change of a path goes through. Whoever may write to a folder can put a link, a FIFO or another file
 * at any name in it, at any moment, while root works there. So a script first goes into the folder, where a name is one
 * step away; it makes what is new in a private folder beside it, sets owner and mode there, and renames it at last; and
 * it follows a link only where nobody else could have put it, or where it stays within what that user owns anyway.
 *
 * The variables of these functions have names of one letter; whoever uses them has longer ones. Each cd has -P: without it
 * a shell goes by the whole path again, also for "..".
 */
const fail = `tell() { printf '%s\\n' "$@" >&2; }
fail() { tell "$@"; exit 1; }
gone() { tell "the directory $1 does not exist" "fix: a task before it: file: {path: $1, state: directory}"; exit ${obstacleCodes["no folder"]}; }`;

/**
 * firm FOLDER…: whether only root and this user can change names in them. If not, T is the first one in which others can,
 * and u the user who owns it, or "-" where that does not say who can. A user's own group is nobody else. It is told by
 * his name: where a group was made before him, his number is that one's. With an ACL, which ls shows as "+", the group's
 * bits are those of whomever it names.
 */
const firm = `
firm() { a=; for a in $(stat -c %u:%a -- "$@" 2>/dev/null); do T=$1 u=\${a%:*} a=\${a#*:}
[ $u = 0 ] || [ $u = "\${y:=$(id -u)}" ] || return 1
case $a in [1357]???) ;; *[2367]) u=-; return 1;; *[2367]?) g=$(stat -c %U:%G -- "$1"); [ "\${g%:*}" = "\${g#*:}" ] &&
case $(ls -ld -- "$1") in ??????????+*) false;; esac || { u=-; return 1; };; esac
shift; done; [ -n "$a" ]; }`;

/** The same of all folders that lead to this one. In a sticky folder others cannot change names, but add some. */
const ours = `
ours() { x=$PWD; set --; while [ -n "$x" ]; do set -- "$x" "$@"; x=\${x%/*}; done
firm / "$@" && { [ ! -k . ] || { T=$PWD u=-; return 1; }; }; }`;

/** reach PATH [follow]: goes to its folder d, where n is its name; with follow, those of what it leads to. */
const reach = `
reach() { case $1 in /*) ;; *) set -- "./$1" "$2";; esac
s=$PWD n=\${1##*/} d=\${1%/*}; d=\${d:-/}
[ -d "$d/." ] || gone "$d"
cd -P -- "$d" 2>/dev/null || fail "this user may not enter $d"
if [ "$PWD" != "$d" ] || { [ -n "$2" ] && [ -L "./$n" ]; }; then case $1 in /*) ;; *) cd -P -- "$s";; esac && walk "$1" "$2"; fi; }`;

/**
 * The same where links are on the way: step by step, b being the first folder in which others could have put one, and o its
 * user. The link of a third user (a web server's, among the uploads) does not get o's rights: `narrow` makes b the topmost
 * folder on the way that is that user's, or else the one that holds his link. A link that is another user's
 * counts as his in root's folder too (`foreign`): it was copied there.
 *
 * R is the end of the path that no link has spelled. H says that it began in a folder of o's: from there on the task has
 * chosen the way, through folders that root has made too. A folder of his that a last link leads to is entered, and n is ".".
 */
const walk = `
narrow() { j=$(stat -c %u "./$n"); case $j in 0|"$o"|"$y") return;; esac; o=- x=$PWD c=
while case $x in "\${b%/}"/?*) ;; *) false;; esac; do [ -n "$c" ] && [ "$(stat -c %u "$x")" != "$j" ] || c=$x; x=\${x%/*}; done; b=\${c:-$b}; }
foreign() { j=$(stat -c %u "./$n" 2>/dev/null); case $j in ''|0|"\${y:=$(id -u)}") ;; *) b=$PWD o=$j;; esac; }
his() { case \${PWD%/}/ in "\${b%/}"/*) ;; *) [ "$o" = "$(stat -c %u .)" ];; esac; }
walk() { r=$1 R=$1 H= i=0 b=; case $r in /*) cd /;; esac
while :; do while case $r in /*|./*) ;; *) false;; esac; do r=\${r#*/}; done
n=\${r%%/*}; m=\${r#"$n"}
if [ "$n" = .. ]; then H=; elif [ -n "$b" ] && [ -z "$H" ] && [ \${#r} -lt \${#R} ] && [ "$o" = "$(stat -c %u .)" ]; then H=1; fi
if [ -L "./$n" ] && [ -n "$m$2" ]; then i=$((i+1)); [ $i -le 40 ] || fail "the symbolic link $1 leads in a circle"
[ -n "$m" ] || d=; H=; [ \${#R} -le \${#m} ] || R=$m
if [ "$2" = read ] || [ "$2" = use ]; then aim "$1"; else [ -n "$b" ] || { ours && foreign; } || { b=$T o=$u; }
l=$(readlink -- "./$n" && echo x) || fail "$1 was changed meanwhile"; fi
[ -z "$b" ] || [ "$o" = - ] || narrow
r=\${l%?x}$m; case $r in /*) cd /;; esac
elif [ -z "$m" ]; then break
else h=\${PWD%/}/$n r=$m; [ -d "./$n" ] || gone "$h"
cd -P -- "./$n" 2>/dev/null || fail "this user may not enter $h"
[ "$PWD" = "$h" ] || [ "$n" = .. ] || fail "$1 was changed meanwhile"; fi; done; d=\${d:-$PWD}
[ -z "$b" ] || [ -n "$H" ] || his || { [ "$2" = read ] && public; } ||
{ [ -n "$2" ] && h=\${PWD%/}/$n && cd -P -- "./$n" 2>/dev/null && [ "$PWD" = "$h" ] && d=$h n=. && his; } ||
fail "$1 leads to $PWD by a link that others can put into $b: name the place itself"; }`;

/** grow PATH FROM: makes that folder and those that lead to it; a relative path begins at FROM. */
const grow = `
grow() { case $1 in */?*) [ -d "\${1%/*}/." ] || { grow "\${1%/*}" "$2"; cd -P -- "$2"; };; esac
reach "$1" follow; [ -d "./$n" ] || mkdir -- "./$n" || [ -d "./$n" ]; }`;

const kernel = "/proc/sys/kernel";

/**
 * sweep START BOOT: a host that lost power has left its private folders behind. Their names tell host and boot, so that
 * none is taken that is in use, by another host on the same file system either. Only where nobody else can give that
 * name to a folder.
 */
const sweep = `
sweep() { [ -z "$2" ] || for x in ./"$1"????????+*; do case $x in ./"$1$2"+*) continue;; esac
if [ -d "$x" ] && [ ! -L "$x" ] && [ -O "$x" ] && (firm .); then rm -rf "$x" 2>/dev/null; fi; done; }`;

/**
 * Makes a folder v in this one that nobody else enters, and goes into it. Some file systems give all files to one user, or
 * have no modes: they are told by a file that is held open, and q says that owner and mode are not ours to set. How far
 * it went is k, so that `clean` removes nothing else: 1 is in some folder of that name, 2 in ours, 3 one below it.
 */
const makePrivate = `
private() { k=0 q= w=$$ v= e=; { read -r w <${kernel}/random/uuid; read -r e <${kernel}/random/boot_id; read -r v <${kernel}/hostname; } 2>/dev/null
case $v in *[!A-Za-z0-9.-]*) v=;; esac; v=.provision-$v+ e=\${e%%-*}; sweep "$v" "$e"; w=$v$e+$w; v=\${PWD%/}/$w
trap clean EXIT; trap 'exit 129' HUP; trap 'exit 130' INT; trap 'exit 141' PIPE; trap 'exit 143' TERM
e=$(mkdir -m 700 "$w" 2>&1) || fail "this user cannot write in $PWD: \${e##*: }"
cd -P "./$w" 2>/dev/null && k=1 && [ "$PWD" = "$v" ] || fail "$v was changed meanwhile"
[ -O . ] && case $(stat -c %a .) in *[2367]|*[2367]?) false;; esac || q=1
[ -z "$q" ] || { [ "$(umask 077; set -C; exec 9>probe && stat -Lc %u:%a /proc/self/fd/9)" != "$(id -u):600" ] && rm -f probe; } ||
fail "$v was changed meanwhile"; k=2; }
clean() { [ -z "$w" ] || { [ $k != 0 ] || [ "$PWD" != "$v" ] || k=1; [ $k != 3 ] || cd -P ..; [ $k -lt 2 ] || rm -rf ./* ./.[!.]* ./..?*; [ $k = 0 ] || cd -P ..
rmdir "$w"; w=; } 2>/dev/null; }`;

/** publish NAME…: from the private folder to the names beside it, each whole or not at all. */
const publish = `
publish() { mv -f -- "$@" .. && cd -P .. && { rmdir "$w" 2>/dev/null; w=; }; }`;

export const safePathsSh = [fail, firm, ours, reach, walk, grow, sweep, makePrivate, publish]
  .map((text) => text.trim())
  .join("\n");

/**
 * take FILE: opens it as fd 5, for a content that is written elsewhere, where the user who put a link might read it. His
 * link is followed as for a change, and also to a file that everybody may read. A link of root's is followed wherever it
 * lies, if it was the same before and after it was read. /proc/self is another link for each who looks: /etc/mtab leads there.
 */
const take = `
aim() { if [ "$PWD/$n" = /proc/self ]; then read -r l x </proc/self/stat; l="$l x"; return; fi
j=$(stat -c '%u %i %z' "./$n" 2>/dev/null); l=$(readlink -- "./$n" && echo x) || fail "$1 was changed meanwhile"
[ -n "$b" ] || { ours && foreign; } || { [ "\${j%% *}" = 0 ] && [ "$j" = "$(stat -c '%u %i %z' "./$n")" ]; } || b=$T o=$u; }
public() { case $(stat -c %a "./$n") in *[4567]) x=$PWD;; *) return 1;; esac
while [ -n "$x" ]; do case $(stat -c %a "$x") in *[1357]) x=\${x%/*};; *) return 1;; esac; done; }
take() { case $1 in /proc/*) exec 5<"$1"; return;; esac
reach "$1" read; [ -f "./$n" ] || fail "$1 is no regular file"; [ -r "./$n" ] || fail "this user may not read $1"; exec 5<"./$n"
[ "$(readlink /proc/self/fd/5)" = "\${PWD%/}/$n" ] || ours || fail "$1 was changed meanwhile"; cd -P -- "$s" 2>/dev/null || cd /; }`;

/** To stand behind safePathsSh. */
export const takeSh = take.trim();

/** For a question, which needs nothing else of the above. */
export const safeReadsSh = [fail, firm, ours, reach, walk, take].map((text) => text.trim()).join("\n");

/**
 * vet PATH [HOW]: for a program that goes by the whole path itself, and so follows every link. Fails where a change of ours
 * would, as far as the path exists. It cannot see a link that is put there afterwards. To stand behind safeReadsSh.
 * With "use" a link of root's is followed wherever it lies; with "read" also one to what everybody may read.
 */
export const vetSh = `vet() ( p=$1; case $p in /*) ;; *) p=./$p;; esac
until (cd -P -- "$p") 2>/dev/null; do [ ! -L "$p" ] || { reach "$p" "\${2:-follow}"; exit; }
case $p in /*/*|./*) p=\${p%/*};; *) exit 0;; esac; done; reach "\${p%/}/." "$2" )`;

/** direct PATH [FOLDER]: whether no link is on the way to it, from that folder on. It starts no process. */
export const directSh = `direct() { x=$1; while [ -n "$x" ] && [ "$x" != "$2" ]; do [ ! -L "$x" ] || return 1
case $x in */*) x=\${x%/*};; *) break;; esac; done; }`;

interface RsyncEnd {
  readonly path: string;
  readonly sends: boolean;
}

/** The last name of what is sent is not followed, but sent as a link. Who receives also links to files of --link-dest. */
function placesOf({ path, sends }: RsyncEnd, argv: readonly string[]): readonly string[] {
  if (sends) return [path.replace(/[^/]*$/, "")];
  const others = argv.flatMap((word) => /^--(?:link|copy|compare)-dest=(.+)/s.exec(word)?.[1] ?? []);
  // rsync makes the folder that it starts from, so the way up from it is no way yet.
  return [path, ...others.map((other) => (other.startsWith("/") ? other : posix.join(path, other)))];
}

/** Ends the script unless the rsync of `argv` may have these ends. */
export const vetRsyncSh = (argv: readonly string[], ...ends: readonly RsyncEnd[]): string =>
  [
    safeReadsSh,
    vetSh,
    ...ends.flatMap((end) => placesOf(end, argv)).map((path) => `vet ${shellQuote(path)} || exit`),
  ].join("\n");

/**
 * Before a file gets a content that was made of its old one: that may have been read through a link to a file of somebody
 * else, which its user has taken away since. `word` names it in this folder. A stat without -c cannot tell.
 */
export const sameOwnerSh = (word: string, uid: number): string =>
  `[ "$(stat -c %u ${word} 2>/dev/null)" = ${uid} ] || ours || ! stat -c %u . >/dev/null 2>&1 || fail ${word}" in $PWD was changed meanwhile"`;
