# The same on every node of the cluster; all keys are explained in motet.yaml(5).
totem:
  version: 2
  cluster_name: "demo"
  transport: udps
  # Raised by motetctl apply. A node that has missed a change stays in the ring, and says so.
  config_version: 1
  outdated_node: stay
  # A silent node is noticed as soon in a large cluster as in a small one.
  token_coefficient: 0
nodelist:
  - nodeid: 1
    name: "alpha"
    ring0_addr: "192.0.2.1"
  - nodeid: 2
    name: "beta"
    ring0_addr: "192.0.2.2"
quorum:
  provider: corosync_votequorum
  witness:
    host: "192.0.2.9"
    id: wedbb4ccfd165
