/**
 * Ends a shell and the command that it runs. Its process group also holds what finished tasks have left running, and
 * a group for each command is not to be had: without a terminal dash has no job control, and setsid would cost each a program.
 * So the two are told apart only now, by /proc. Of the group go the shell's descendants and whoever writes to the command's
 * output or the shell's (the Python that runs modules does), with their descendants. The time of birth would not do: a
 * start script of an earlier task may leave its daemon behind at any time.
 */

/**
 * $1 the group, $2 the shell. Frames are the shell and its subshells around a step, which hold its streams as 5 and 6,
 * also when the shell is dead. Who is found is stopped, or it could fork behind the search; but not the shell and those
 * above it, since su and sudo would stop with it, and may be out of reach. Open files are known by their links alone: a test
 * of the file itself would never return from a dead NFS mount.
 */
const ofCommandSh = `group=$1 shell=$2 found= above=
member() { read -r line </proc/$1/stat && set -- \${line##*) } && parent=$2 && [ "$3" = $group ]; }
among() { case " $2 " in *" $1 "*) ;; *) return 1;; esac; }
look() { members= links=/proc/$shell/fd/[012]
for p in $(grep -ls ") . [0-9]* $group " /proc/[0-9]*/stat); do p=\${p#/proc/}; p=\${p%/stat}
members="$members $p" links="$links /proc/$p/fd/[01256]"; done
pipes=$(QUOTING_STYLE=literal ls -dln $links | sed -n 's|.* /proc/\\([0-9]*\\)/fd/\\(.\\) -> [a-z]*:\\[\\([0-9]*\\)]$|\\1/\\2=\\3|p'); }
piped() { for pipe in $pipes; do case $pipe in $1/$2=*) pipe=\${pipe#*=}; return 0;; esac; done; return 1; }
frame() { for n in 0 1 2; do ! piped $1 $n || streams="$streams $pipe"; done; }
belongs() {
if piped $1 5 && piped $1 6 && sixth=$pipe && piped $1 2 && [ "$pipe" = "$sixth" ]; then frame $1; return; fi
among $1 "$before" || among "$parent" "$shell $found" && return
for n in 1 2; do piped $1 $n && among "$pipe" "$streams" && return; done; return 1; }
search() { before=$found found= streams= round=0
while [ $((round += 1)) -le 20 ]; do known=$found; look; frame $shell
for p in $members; do ! among $p "$shell $above $found" && member $p && belongs $p && { kill -STOP $p; found="$found $p"; }; done
[ "$found" != "$known" ] || break; done; }
lives() { for p in $shell $found; do kill -0 $p && return; done; }
p=$shell; while member $p; do p=$parent; above="$above $p"; done
search; kill -TERM $shell $found; kill -CONT $found
for t in 1 2 3 4 5; do lives || break; sleep 0.1; done
search; kill -KILL $shell $found`;

/**
 * `target`: "-GROUP PID". They may clear up before they go, for half a second: a busy host needs more than a tenth for it.
 * Without /proc the whole group goes.
 */
export function endCommandSh(target: string): string {
  const [group = ""] = target.split(" ");
  return `( if [ -r /proc/$$/stat ]; then set -- ${target.slice(1)}; ${ofCommandSh}
else kill -TERM ${target}; for t in 1 2 3 4 5; do kill -0 ${group} || break; sleep 0.1; done; kill -KILL ${target}
fi ) 2>/dev/null\n`;
}
