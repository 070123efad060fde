/**
 * The file that `validate` is given. Its program may close descriptors or hand the path to a daemon, so that is an ordinary
 * path, and one in which nobody else can change a name. Where the private folder has no such path, it is that of a copy.
 */

/** spare FOLDER: makes a private folder in it and prints its path, if only trusted users can change that way. */
const spare = `
spare() ( case $1 in /*) ;; *) exit 1;; esac; reach "$1/." use; private; [ -z "$q" ] && ours && w= && printf %s "$v" )`;

/** A folder that is full, or in which a program cannot run, is passed over. */
const copyAside = `
copyAside() { trap '[ -z "$aside" ] || rm -rf "$aside"; clean' EXIT
for place do aside=$(spare "$place" 2>/dev/null) || continue
cp -p "./$n" "$aside/" 2>/dev/null && { [ ! -x "./$n" ] || [ -x "$aside/$n" ]; } && return; rm -rf "$aside"; done; aside=; return 1; }`;

/**
 * Under Ansible the file lies in a folder of the user who logged in, so `sudo -u HIM check %s` works, and for nobody else.
 * invited COMMAND: whether it names him. admit lets him read the copy if he may read the file, by way of his own group: as
 * its owner he could change it.
 */
const guest = `
invited() { [ -n "$SUDO_USER" ] && [ "$SUDO_USER" != root ] && case " $1 " in *[\\ \\'=]"$SUDO_USER"[\\ \\']*) ;; *) false;; esac &&
[ "$(id -u)" = 0 ] && [ "$(id -gn "$SUDO_USER")" = "$SUDO_USER" ]; }
admit() { [ "$(stat -c %U "$file")" != "$SUDO_USER" ] || { chown "0:$SUDO_USER" "$file" && chmod g=u "$file"; } || exit
chmod go-w,ug-s "$file" && chgrp "$SUDO_USER" "$aside" && chmod 710 "$aside" || exit; }`;

/**
 * In the private folder, behind safePathsSh. present COMMAND sets `file`; on a host without any folder for a copy it is the
 * one that is held by its folder. takeBack: as in Ansible, what the command has made of the file is what is written.
 */
export const validatedFileSh = `${spare}${copyAside}${guest}
present() { file=$v/$n aside=
if invited "$1" && copyAside /tmp /var/tmp; then file=$aside/$n; admit
elif ours && [ . -ef "$v" ]; then :
elif copyAside "$TMPDIR" /tmp /var/tmp "$HOME"; then file=$aside/$n
else exec 8<. && file=/proc/self/fd/8/$n; fi; }
takeBack() { [ -n "$aside" ] || return 0; cmp -s "$file" "./$n" 2>/dev/null
[ $? != 1 ] || said=$(dd bs=65536 conv=fsync 2>&1 <"$file" >"./$n") || fail "$said"; }`.trim();
