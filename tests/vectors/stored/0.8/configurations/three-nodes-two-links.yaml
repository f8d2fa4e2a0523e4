# Three nodes with two links each, encrypted. The key is made once, with "corosync-keygen -k /etc/motet/authkey", and copied to
# all nodes. Link 0 carries everything; link 1 takes over when it fails.
totem:
  version: 2
  cluster_name: production
  link_mode: passive
  interface:
    - linknumber: 0
      knet_link_priority: 2
    - linknumber: 1
      knet_link_priority: 1
nodelist:
  - nodeid: 1
    name: alpha
    ring0_addr: 192.0.2.1
    ring1_addr: 2001:db8::1
  - nodeid: 2
    name: beta
    ring0_addr: 192.0.2.2
    ring1_addr: 2001:db8::2
  - nodeid: 3
    name: gamma
    ring0_addr: 192.0.2.3
    ring1_addr: 2001:db8::3
quorum:
  provider: corosync_votequorum
