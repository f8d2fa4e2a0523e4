/* What votequorum.map leaves without a version has one since Corosync 3.1.9. Libraries that were built there ask for these names. */
"votequorum_dispatch@COROSYNC_VOTEQUORUM_1.0" = votequorum_dispatch;
"votequorum_fd_get@COROSYNC_VOTEQUORUM_1.0" = votequorum_fd_get;
"votequorum_qdevice_master_wins@COROSYNC_VOTEQUORUM_1.0" = votequorum_qdevice_master_wins;
"votequorum_qdevice_update@COROSYNC_VOTEQUORUM_1.0" = votequorum_qdevice_update;
