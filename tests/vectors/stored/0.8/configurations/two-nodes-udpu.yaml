# Two nodes on a trusted network without multicast; quorum survives the loss of one.
allow_unencrypted: yes
totem:
  version: 2
  cluster_name: pair
  transport: udpu
nodelist:
  - nodeid: 1
    name: alpha
    ring0_addr: 192.0.2.1
  - nodeid: 2
    name: beta
    ring0_addr: 192.0.2.2
quorum:
  provider: corosync_votequorum
  two_node: 1
