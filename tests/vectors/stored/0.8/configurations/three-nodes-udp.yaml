# Three nodes on one trusted network segment with multicast; the group address is derived from the cluster's name.
# A faster reaction than the default, for a quiet network: a dead node is left out after about three seconds.
allow_unencrypted: yes
totem:
  version: 2
  cluster_name: trio
  transport: udp
  token: 1000
  interface:
    - linknumber: 0
      mcastport: 5405
nodelist:
  - nodeid: 1
    name: alpha
    ring0_addr: 192.0.2.1
  - nodeid: 2
    name: beta
    ring0_addr: 192.0.2.2
  - nodeid: 3
    name: gamma
    ring0_addr: 192.0.2.3
quorum:
  provider: corosync_votequorum
# Where Pacemaker is installed:
#uidgid:
#  - uid: hacluster
#    gid: haclient
