# For an import beside the role's own use: with its handlers twice in a play, their topic would restart the slave twice.
[]
