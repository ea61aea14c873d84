# The pod network of node.sh.
config:
  mcmp: {allowed_cidrs: [10.88.0.0/24]}
