/** Accounts by their names, in sh. */

/**
 * `entry passwd|group NAME` prints the account's line. getent takes a name of digits, such as a student's, for the number of
 * somebody else; `id` tries it as a name first.
 */
export const entrySh = `entry() { case $2 in ''|*[!0-9]*) getent "$1" "$2";; *) grep -s "^$2:" "/etc/$1" ||
{ [ "$1" = passwd ] && getent passwd "$(id -u "$2" 2>/dev/null)" | grep "^$2:"; };; esac; }`;

/**
 * `means passwd|group WANTED NUMBER NAME`: whether the task wants no account, or the one that stat tells, by any of its
 * names. It has no single quote, to stand in `sh -c`.
 */
export const meansSh = `means() { case $2 in ""|"$3"|"$4") ;; *) [ "$(getent "$1" "$2" 2>/dev/null | cut -d: -f3)" = "$3" ];; esac; }`;
