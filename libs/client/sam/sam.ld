/* What sam.map leaves without a version has one since Corosync 3.1.9. Libraries that were built there ask for these names. */
"sam_data_getsize@COROSYNC_SAM_1.0" = sam_data_getsize;
"sam_data_restore@COROSYNC_SAM_1.0" = sam_data_restore;
"sam_data_store@COROSYNC_SAM_1.0" = sam_data_store;
"sam_initialize@COROSYNC_SAM_1.0" = sam_initialize;
"sam_mark_failed@COROSYNC_SAM_1.0" = sam_mark_failed;
"sam_warn_signal_set@COROSYNC_SAM_1.0" = sam_warn_signal_set;
