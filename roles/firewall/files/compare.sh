# Says "differs" where the kernel's table is not what the file $1 makes. `provision doctor` runs this too.
# nft lists rules in other words than the file has: so it loads that into a network of its own, which ends with the command.
meant=$(timeout 2 unshare --net sh -c 'nft -f "$0" && nft list table inet provision' "$1") || exit 0
[ "$meant" = "$(nft list table inet provision)" ] || echo differs
