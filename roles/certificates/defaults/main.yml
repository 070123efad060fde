# How long a host's certificate holds. A run renews what has less than a third of it left.
certificates_days: 1095

# true: another authority takes the place of the cluster's own, a step with each run (provision renew does them all).
# One that has less than a third of its 20 years left is replaced anyway.
certificates_renew_authority: false

# Further names and addresses of a host, besides those in the inventory: a slave's that says them of itself.
certificates_names: []
