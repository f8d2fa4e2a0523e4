# A packet size below what IPv6 carries.
totem:
  version: 2
  knet_mtu: 1200
nodelist:
  - {nodeid: 1, ring0_addr: "::1"}
