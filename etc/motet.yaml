# Configuration of the Motet cluster engine, with the default of every key that Motet acts on. Lines that begin with
# a # before a key show its default; remove the # to change it. As it stands this is a cluster of one node on the
# loopback address; it needs a key, which "corosync-keygen -k /etc/motet/authkey" makes. Check a change with "motet --check"; all keys are explained in motet.yaml(5).
# Printed from the schema by "motet-config --print-default".

# Whether the cluster may run without encryption and authentication: in motet.yaml, udp, udpu and
# crypto_cipher none need yes; in corosync.conf they do not. [yes|no]
#allow_unencrypted: no

# The ring: who may speak, how, and how long to wait for whom.
totem:
  # Version of this format.
  version: 2
  # Name of the cluster; with udp the multicast address is derived from it.
  cluster_name: motet
  # What carries the ring: knet (encrypted, several links), udps (UDP, always encrypted, several links; Motet
  # nodes only), udpu (UDP unicast), udp (UDP multicast), or rdma (InfiniBand and RoCE, encrypted; also called
  # iba). [knet|udpu|udp|rdma|iba|udps]
  transport: knet
  # Encryption of the traffic over knet, where it needs a crypto_hash; rdma takes only none and aes256, which
  # is AES-256-GCM there. By default aes256 in motet.yaml, with rdma, and where a corosync.conf that names no
  # encryption has a key at the start; else none. udps always encrypts, whatever this says.
  # [none|aes256|aes192|aes128]
  crypto_cipher: aes256
  # Authentication of the traffic; needs knet. By default sha256 in motet.yaml, and in corosync.conf if there
  # is a cipher; else none. [none|md5|sha1|sha256|sha384|sha512]
  crypto_hash: sha256
  # Second transport: the node speaks udps beside knet, on each link's port + 10. For large clusters, and to
  # move between the two. See docs/reference/udps.md. [udps]
  #transport_next:
  # Version of the configuration; motetctl raises it with every change. See outdated_node for a node that
  # starts with a lower version than the ring has.
  #config_version: 0
  # What a node does that starts with a lower config_version than the ring has: stop, as with Corosync, or
  # stay, so that a reload can mend it. [stop|stay]
  #outdated_node: stop
  # Clears the top bit of node ids derived from addresses. [yes|no]
  #clear_node_high_bit: no
  # Library that does the cryptography; nodes may differ. By default nss, but openssl for sha256 on an x86-64
  # processor without SHA instructions, where that is faster. [nss|openssl]
  #crypto_model:
  # on is short for crypto_cipher aes256 and crypto_hash sha256. [on|off]
  #secauth: off
  # File with the cluster's key, made with corosync-keygen: at least 128 bytes, of which the first 4096 count;
  # by default authkey beside motet.yaml, with corosync.conf /etc/corosync/authkey.
  #keyfile:
  # The key itself, 128 to 4096 bytes; no service or client gets it, but whoever can read this file does, so
  # prefer keyfile.
  #key:
  # Use of several links: best one, all at once, in turn. [passive|active|rr]
  #link_mode: passive
  # Family of addresses when names are looked up; by default ipv4 with udp, else ipv6-4: IPv6 before IPv4.
  # [ipv4|ipv6|ipv4-6|ipv6-4]
  #ip_version:
  # Multicast by the fabric: auto uses it while every node hears it and sends to each node otherwise, yes
  # sends nothing to all without it, no never uses it. [auto|yes|no]
  #rdma_multicast: auto
  # Largest datagram; 0 is the device's own, on InfiniBand at most 2048. [0 to 4096 bytes]
  #rdma_mtu: 0
  # Buffers for received datagrams; one that finds none is lost. [64 to 16384 buffers]
  #rdma_recv_depth: 1024
  # Sends that may be under way; 0 derives it from the number of nodes. [0 to 4096 requests]
  #rdma_send_depth: 0
  # After each datagram the next one is waited for without sleeping for so long, for shorter round trips at
  # the price of a processor; 0 is never. [0 to 10000 us]
  #rdma_poll_us: 0
  # Largest frame; by default 1500 with udp and udpu, 65536 with knet and udps. [512 to 65536 bytes]
  #netmtu:
  # Mark on every packet by which routers and switches may prefer it (differentiated services); 0 is none. [0
  # to 63]
  #ip_dscp: 0
  # Time without a token after which the ring is formed anew; token_coefficient is added for every node after
  # the second, and the sum is at least 30. [ms]
  #token: 3000
  # Added to token for every node after the second. With 0 a large cluster notices a silent node as soon as a
  # small one. [ms]
  #token_coefficient: 650
  # Part of the token time after which a late token is logged; 0 never. [0 to 100 %]
  #token_warning: 75
  # Time after which an unanswered token is sent again; by default derived from token and
  # token_retransmits_before_loss_const. [ms, 30 or more]
  #token_retransmit:
  # Number of times the token is sent again before it counts as lost. [1 to 1000]
  #token_retransmits_before_loss_const: 4
  # Time an idle ring keeps the token at one node; by default derived from token_retransmit. [ms, 14 or more]
  #hold:
  # Time between two join messages while a ring is formed. [ms, 30 or more]
  #join: 50
  # Upper bound of a random delay before a join message, for large clusters. [ms]
  #send_join: 0
  # Time to agree on a membership before unresponsive nodes are left out, so that a silent node is out after
  # token + consensus; by default 1.2 times token, never less than join. [ms, 30 or more]
  #consensus:
  # Idle time after which a ring looks for other rings. [ms, 30 or more]
  #merge: 200
  # Rotations of the token in which a node misses one message before it leaves the ring; while the token
  # rests, 2 ms count as one. It never leaves before token + consensus has passed. [rotations, 1 or more]
  #fail_recv_const: 2500
  # Rotations without a message before the token is held; not set, a ring of Motet nodes alone holds it after
  # three. [rotations, 1 or more]
  #seqno_unchanged_const: 30
  # Corosync's shorter token timer: the token counts as lost after this many times token_retransmit, plus
  # max_network_delay; 0 switches that timer off. Motet's own heartbeats always run. [0 to 1000]
  #heartbeat_failures_allowed: 0
  # Longest expected delay of the network; used with heartbeat_failures_allowed. [ms, 30 or more]
  #max_network_delay: 50
  # Messages all nodes together may send in one rotation of the token. Unset, with max_messages unset: in a
  # ring of Motet nodes only, as much as the network is measured to carry. [1 to 16382 messages]
  #window_size: 50
  # Messages one node may send at one visit of the token. [1 to 16382 messages]
  #max_messages: 17
  # Visits of the token before a missing message is asked for. Unset: 2 in a ring of Motet nodes only.
  # [visits, 1 or more]
  #miss_count_const: 5
  # Time between two measurements of the path's largest packet. [s]
  #knet_pmtud_interval: 30
  # Upper bound of the packet size, which knet then does not measure; less than 576 with IPv4 or 1280 with
  # IPv6 counts as that, and 0 is no bound. [0 to 65536 bytes]
  #knet_mtu: 0
  # Compression of what this node sends; nodes may differ. With zstd it sends lz4, because zstd crashes a
  # Corosync that is set to another model. [none|zlib|lz4|lz4hc|lzo2|lzma|bzip2|zstd]
  #knet_compression_model: none
  # Packets below this size are not compressed; 0 stands for 100. [bytes]
  #knet_compression_threshold: 0
  # Effort of the compression, as its model counts it.
  #knet_compression_level: 0
  # Whether packets from addresses outside the nodelist are dropped. [yes|no]
  #block_unlisted_ips: yes
  # Whether a request for a lost message ends the holding of the token. [yes|no]
  #cancel_token_hold_on_retransmit: no
  # Tuning of one link, found by its number. Links themselves come from the addresses in the nodelist.
  #interface:
      # Number of the link this item tunes. [0 to 7]
    #- linknumber: 0
      # Multicast address of udp and rdma; by default 239.192.x.y derived from cluster_name.
    #  mcastaddr:
      # udp: send to 255.255.255.255 instead of a multicast address. [yes|no]
    #  broadcast: no
      # UDP port, the same on all nodes; a link that a reload adds gets it at once; by default 5405 plus the
      # link number, with rdma 5405. udp sends from the port below it. [1 to 65535]
    #  mcastport:
      # udp: how many networks a multicast may reach; 0 keeps it on the machine, 1 in its own network. [0 to
      # 255 hops]
    #  ttl: 1
      # Priority of the link in link_mode passive; the highest one that is up carries the traffic. 0 is the
      # same as 1. [0 to 255]
    #  knet_link_priority: 1
      # Time between two pings; by default token / (2 * knet_pong_count). [ms]
    #  knet_ping_interval:
      # Time without an answer after which the link is down; by default token / knet_pong_count, with knet at
      # least 200. [ms]
    #  knet_ping_timeout:
      # Samples in the average of the latency; udps ignores this key. [samples]
    #  knet_ping_precision: 2048
      # Answers in a row that udps needs before a link is up; more than 255 are 255. A link of knet is up with
      # the first answer, so there this key only sets the defaults of the ping times.
    #  knet_pong_count: 2
      # Protocol of the link; sctp is refused. [udp|sctp]
    #  knet_transport: udp

# The nodes of the cluster.
nodelist:
    # Id of the node, unique; at most 65535 with knet. udp, udpu and rdma derive it from an IPv4 address when
    # it is absent.
  - nodeid: 1
    # Name of the node, unique; a node finds itself by its host name, else by its address.
    name: node1
    # Address or host name of the node on link 0 to 7. All nodes have the same links; more than one needs
    # knet, udps or rdma (two links at most), and a list without link 0 needs knet or udps. A peer whose name
    # does not resolve counts as down, but needs a nodeid. While a link is down its name is looked up again,
    # at least every 30 s; another address is then used in turn with the last one that worked.
    ring0_addr: 127.0.0.1
    # Votes of the node. [0 to 65535 votes]
    #quorum_votes: 1

# Votes, and when a part of the cluster may go on alone.
quorum:
  # Who decides about quorum: votes, or the node list alone (more than half of it, or all); without it every
  # node may always act. [corosync_votequorum|majority|all]
  provider: corosync_votequorum
  # Votes of a complete cluster; by default the sum of the nodelist. [votes]
  #expected_votes:
  # Lets one of exactly two nodes go on alone; implies wait_for_all. [0 to 1]
  #two_node: 0
  # After a full stop no quorum until all nodes were seen once; by default 1 with two_node and with
  # last_man_standing. [0 to 1]
  #wait_for_all:
  # Lowers the expected votes step by step while nodes leave; needs one vote per node. [0 to 1]
  #last_man_standing: 0
  # Time between two such steps. [ms]
  #last_man_standing_window: 10000
  # Lets one half of an evenly split cluster go on. [0 to 1]
  #auto_tie_breaker: 0
  # Which half: the one with the lowest id, the highest, or the first of a list of ids that is there.
  #auto_tie_breaker_node: lowest
  # Lowers the expected votes when a node leaves in order; switches expected_votes_tracking on. [0 to 1]
  #allow_downscale: 0
  # Remembers the highest expected votes ever seen. [0 to 1]
  #expected_votes_tracking: 0
  # A voter outside the ring, see motet-witness(8); Motet's own. It overrides two_node and auto_tie_breaker.
  #witness:
    # Address or name of the witness. Change it only to follow the same witness; motetctl witness add replaces
    # one.
    #host:
    # UDP port of the witness. [1 to 65535]
    #port: 5402
    # Goes into the key of the witness, and tells this cluster from others of its name there.
    #id: 0
    # Id of the node whose half goes on after a split; by default the lowest.
    #prefer:
  # A quorum device.
  #device:
    # Kind of the quorum device, net for corosync-qdevice; without it this section is ignored. That daemon
    # takes its keys, but for the heuristics, only when it restarts; motetctl apply sees to that.
    #model:
    # Votes of the device; by default nodes - 1 when every node has one vote. [votes]
    #votes:
    # Time without a vote of the device after which it counts as gone. [ms]
    #timeout: 10000
    # The same while a membership is formed. [ms]
    #sync_timeout: 30000
    # Lets the part with the device go on with its vote alone. [0 to 1]
    #master_wins: 0
    # Settings read by the quorum device of model net.
    #net:
      # Use of TLS towards the device's server. [on|off|required]
      #tls: on
      # Address of the device's server; corosync-qdevice must restart for it. The configuration file alone
      # decides about it.
      #host:
      # TCP port of the device's server. [1 to 65535]
      #port: 5403
      # How the server decides.
      #algorithm: ffsplit
      # Which half wins: lowest, highest, or a node id.
      #tie_breaker: lowest
      # Time to wait for the server. [ms]
      #connect_timeout:
      # Family of the server's address, 0 for any. [0|4|6]
      #force_ip_version: 0
      # Prefers the half that was active before. [on|off]
      #keep_active_partition_tie_breaker: on
    # Settings read by the quorum device.
    #heuristics:
      # When the commands are run. [on|sync|off]
      #mode: off
      # Time all commands together may take. [ms]
      #timeout:
      # The same while a membership is formed. [ms]
      #sync_timeout:
      # Time between two runs in mode on. [ms]
      #interval:
      # One command; all of them must succeed.
      #exec_<name>:

# Where log lines go and how many.
#logging:
  # Log lines go to standard error while motet stays in the foreground. [yes|no]
  #to_stderr: yes
  # Log lines go to the system log; in the foreground only when this is written. [yes|no]
  #to_syslog: yes
  # Log lines go to logfile. Not through cmap, as logfile. [yes|no]
  #to_logfile: no
  # Path of the log file. The configuration file alone decides about it: motet opens it as root, so no client
  # may choose it through cmap.
  #logfile:
  # Least important lines that go to logfile, of those that debug and --log-level let pass; not set, all of
  # those go there, debug lines too. [emerg|alert|crit|err|warning|notice|info|debug]
  #logfile_priority: info
  # Least important lines that go to the system log; not set, debug lines go there too while debug is on.
  # [emerg|alert|crit|err|warning|notice|info|debug]
  #syslog_priority: info
  # Facility in the system log.
  #syslog_facility: daemon
  # Debug lines too; trace is the same as on. [on|off|trace]
  #debug: off
  # Time in front of a line: seconds, none, milliseconds. [on|off|hires]
  #timestamp: hires
  # File and line of the source in every log line. [on|off]
  #fileline: off
  # Function of the source in every log line. [on|off]
  #function_name: off
  # Keeps a flight recorder in memory. [on|off]
  #blackbox: on
  # The same for one subsystem only.
  #logger_subsys:
      # Name of the subsystem: MAIN, TOTEM, KNET, SYNC, SERV, CFG, CPG, QUORUM, VOTEQ, CMAP, MON, WD, SAM,
      # YKD, QB, LOG, ICMAP or QDEVICE.
    #- subsys:
      # As logging.to_stderr. [yes|no]
    #  to_stderr:
      # As logging.to_syslog. [yes|no]
    #  to_syslog:
      # As logging.to_logfile. [yes|no]
    #  to_logfile:
      # As logging.logfile, which is also the default.
    #  logfile:
      # As logging.logfile_priority. [emerg|alert|crit|err|warning|notice|info|debug]
    #  logfile_priority:
      # As logging.syslog_priority. [emerg|alert|crit|err|warning|notice|info|debug]
    #  syslog_priority:
      # As logging.syslog_facility.
    #  syslog_facility:
      # As logging.debug, for the process that does the subsystem's work. [on|off|trace]
    #  debug:

# How the processes run.
#system:
  # Real-time scheduling of motet-membership: auto while the machine makes it wait for a processor and for a
  # minute or more after that, yes always, no never. [auto|yes|no]
  #sched_rr: auto
  # Real-time priority of motet-membership: max, min or a number from 1 to 99; with sched_rr no a nice value
  # from -20 to 19, max being the best and 0 the default.
  #priority: 50
  # Moves the processes to the root control group when real-time scheduling needs it. [yes|no|auto]
  #move_to_root_cgroup: auto
  # Without effect: Motet always accepts small socket buffers when the privilege for large ones is missing.
  # [yes|no]
  #allow_knet_handle_fallback: no
  # Directory of the ring id and other state; by default /var/lib/motet, which is also used, with a warning,
  # where this one cannot be written. The option --state-dir wins.
  #state_dir:

# Users and groups that may connect beside root. Files in uidgid.d/ beside the configuration may add more.
#uidgid:
    # User, by name or number.
  #- uid:
    # Group, by name or number. Only the group that a process runs as counts, and only for a user who has no
    # item.
  #  gid:
    # read may look at everything; member may also join cpg_groups, write below cmap_prefixes and use libsam;
    # admin, the default, may run the cluster. It wins over a grant through cmap. A reload ends the
    # connections of a user who loses a right. [read|member|admin]
  #  role:
    # Groups that a member may join, separated by blanks; a name that ends with * stands for all that begin
    # so.
  #  cpg_groups:
    # Beginnings of the keys that a member may write, separated by blanks; the node's own keys are never among
    # them.
  #  cmap_prefixes:

# The hardware watchdog.
#resources:
  # Watchdog device, or off. The configuration file alone decides about it, as about logging.logfile.
  #watchdog_device: off
  # Time after which the watchdog resets the machine. [2 to 120 s]
  #watchdog_timeout: 6
  #system:
    # Monitoring of memory in use.
    #memory_used:
      # What happens above max. [none|watchdog|reboot|shutdown]
      #recovery: none
      # Largest allowed share of the memory, in percent; not set, the memory is not watched.
      #max:
      # Time between two looks. [500 to 120000 ms]
      #poll_period: 3000
    # Monitoring of the load average.
    #load_15min:
      # What happens above max. [none|watchdog|reboot|shutdown]
      #recovery: none
      # Largest allowed load average of 15 minutes; not set, the load is not watched.
      #max:
      # Time between two looks. [500 to 120000 ms]
      #poll_period: 3000

# Services of third parties, each a program that is started and confined like Motet's own workers; see
# motet-service(7).
#services:
    # Name of the service, in log and status and of its socket NAME.sock: lower-case letters, digits and -, at
    # most 15.
  #- name:
    # Absolute path of the program; root's, and writable by nobody else.
  #  program:
    # Number of the service in messages between nodes, the same on every node. [32 to 63]
  #  id:
    # User the program runs as when motet is started by root; by default motet- and the name.
  #  user:

# The processes that serve clients; Motet's own.
#workers:
  # Time a busy worker, and membership on a node that is alone, looks for more work before it sleeps: lower
  # latency for processor time. [0 to 1000 us]
  #spin_us: 60

# Applications under libsam; Motet's own.
#sam:
  # Restarts of one application within restart_window that are free of delay. [1 to 100000 restarts]
  #restart_burst: 10
  # Time in which as many restarts as restart_burst are forgotten. [1 to 86400 s]
  #restart_window: 60
  # Longest pause before a restart beyond the burst; the first is 100 ms, each further one twice as long. [ms]
  #restart_delay_max: 30000
  # Restarts within restart_window, in all, after which an application is given up; 0: never. [0 to 1000000
  # restarts]
  #restarts_max: 0

# Limits of client connections; Motet's own.
#ipc:
  # Client connections of one service; further ones are refused. [16 to 4096]
  #connections_max: 4096
  # Client connections of one user other than root, in one service. [1 to 4096]
  #connections_per_user_max: 256
  # Events kept for a slow client beyond its ring; above it the client is cut off. All clients of a service
  # together get 256 MiB. [bytes, 65536 or more]
  #client_backlog_bytes: 201326592

# Metrics for Prometheus over HTTP; Motet's own.
#metrics:
  # Where /metrics is served as OpenMetrics text: the path of a Unix socket or a loopback address and port,
  # such as 127.0.0.1:19664; everybody on this node may read it. By default nowhere.
  #listen:
