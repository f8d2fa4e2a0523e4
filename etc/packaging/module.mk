# What is installed beside the programs: manual pages of the libraries' functions, completions; and packages for Debian and rpm.
documented_in = cfg cmap confdb corotypes cpg quorum sam votequorum
function_pages = cfg_overview cmap_context_get cmap_context_set cmap_dec cmap_delete cmap_dispatch cmap_fd_get cmap_finalize cmap_get \
	cmap_get_double cmap_get_float cmap_get_int16 cmap_get_int32 cmap_get_int64 cmap_get_int8 cmap_get_string cmap_get_uint16 \
	cmap_get_uint32 cmap_get_uint64 cmap_get_uint8 cmap_inc cmap_initialize cmap_initialize_map cmap_iter_finalize cmap_iter_init \
	cmap_iter_next cmap_overview cmap_set cmap_set_double cmap_set_float cmap_set_int16 cmap_set_int32 cmap_set_int64 \
	cmap_set_int8 cmap_set_string cmap_set_uint16 cmap_set_uint32 cmap_set_uint64 cmap_set_uint8 cmap_track_add cmap_track_delete \
	confdb_context_get confdb_context_set confdb_dispatch confdb_fd_get confdb_finalize confdb_initialize confdb_key_create \
	confdb_key_create_typed confdb_key_decrement confdb_key_delete confdb_key_get confdb_key_get_typed confdb_key_get_typed2 \
	confdb_key_increment confdb_key_iter confdb_key_iter_start confdb_key_iter_typed confdb_key_iter_typed2 confdb_key_replace \
	confdb_object_create confdb_object_destroy confdb_object_find confdb_object_find_destroy confdb_object_find_start \
	confdb_object_iter confdb_object_iter_destroy confdb_object_iter_start confdb_object_name_get confdb_object_parent_get \
	confdb_overview confdb_reload confdb_stop_track_changes confdb_track_changes confdb_write corosync_cfg_dispatch \
	corosync_cfg_fd_get corosync_cfg_finalize corosync_cfg_get_node_addrs corosync_cfg_initialize corosync_cfg_kill_node \
	corosync_cfg_local_get corosync_cfg_node_status_get corosync_cfg_reload_config corosync_cfg_reopen_log_files \
	corosync_cfg_replyto_shutdown corosync_cfg_ring_status_get corosync_cfg_trackstart corosync_cfg_trackstop \
	corosync_cfg_try_shutdown corotypes_overview cpg_context_get cpg_context_set cpg_dispatch cpg_fd_get cpg_finalize \
	cpg_flow_control_state_get cpg_initialize cpg_iteration_finalize cpg_iteration_initialize cpg_iteration_next cpg_join \
	cpg_leave cpg_local_get cpg_max_atomic_msgsize_get cpg_mcast_joined cpg_membership_get cpg_model_initialize cpg_overview \
	cpg_zcb_alloc cpg_zcb_free cpg_zcb_mcast_joined cs_strerror hdb_error_to_cs qb_to_cs_error quorum_context_get \
	quorum_context_set quorum_dispatch quorum_fd_get quorum_finalize quorum_getquorate quorum_initialize quorum_model_initialize \
	quorum_overview quorum_trackstart quorum_trackstop sam_data_getsize sam_data_restore sam_data_store sam_finalize \
	sam_hc_callback_register sam_hc_send sam_initialize sam_mark_failed sam_overview sam_register sam_start sam_stop \
	sam_warn_signal_set votequorum_context_get votequorum_context_set votequorum_dispatch votequorum_fd_get votequorum_finalize \
	votequorum_getinfo votequorum_initialize votequorum_overview votequorum_qdevice_master_wins votequorum_qdevice_poll \
	votequorum_qdevice_register votequorum_qdevice_unregister votequorum_qdevice_update votequorum_setexpected \
	votequorum_setvotes votequorum_trackstart votequorum_trackstop votequorum_get_qdevice_extra_info \
	votequorum_model_initialize votequorum_set_qdevice_extra_info
nodist_man3_MANS = $(function_pages:%=build-aux/man3/%.3)
$(nodist_man3_MANS): build-aux/man3.stamp
build-aux/man3.stamp: etc/packaging/function_pages.py $(corosyncinclude_HEADERS)
	$(AM_V_GEN)$(MKDIR_P) build-aux && touch $@.new && $(PYTHON3) $(srcdir)/etc/packaging/function_pages.py --output build-aux/man3 --version $(PACKAGE_VERSION) \
		--expect '$(function_pages:%=%.3)' $(documented_in:%=$(srcdir)/libs/client/include/corosync/%.h) && mv $@.new $@
CLEANFILES += $(nodist_man3_MANS) build-aux/man3.stamp
overview_examples = etc/examples/overview/cfg.c etc/examples/overview/cmap.c etc/examples/overview/confdb.c etc/examples/overview/corotypes.c \
	etc/examples/overview/cpg.c etc/examples/overview/quorum.c etc/examples/overview/sam.c etc/examples/overview/votequorum.c
build-aux/man3.stamp: $(overview_examples)
EXTRA_DIST += $(overview_examples)

bashcompletiondir = $(datadir)/bash-completion/completions
dist_bashcompletion_DATA = etc/packaging/completions/corosync-cfgtool etc/packaging/completions/corosync-cmapctl \
	etc/packaging/completions/corosync-cpgtool etc/packaging/completions/corosync-keygen etc/packaging/completions/corosync-quorumtool \
	etc/packaging/completions/motet etc/packaging/completions/motetctl
logrotatedir = $(sysconfdir)/logrotate.d
dist_logrotate_DATA = etc/packaging/logrotate/motet
# Only the packages have this rule, as they keep a site's edit. It has to stay the same bytes as that of Debian's corosync, or dpkg
# would stop and ask about such an edit.
EXTRA_DIST += etc/packaging/logrotate/corosync etc/packaging/two-rules.sh etc/packaging/unused-key.sh
motetdatadir = $(datadir)/motet
dist_motetdata_DATA = etc/packaging/one-node.yaml etc/packaging/unit.sh
script_SCRIPTS = etc/packaging/motet-upgrade etc/packaging/motet-remove-0.8
etc/packaging/motet-upgrade: etc/packaging/motet-upgrade.in
etc/packaging/motet-remove-0.8: etc/packaging/motet-remove-0.8.in
$(script_SCRIPTS): GNUmakefile
	$(AM_V_GEN)$(MKDIR_P) etc/packaging && sed -e 's|@sbindir[@]|$(sbindir)|g' -e 's|@bindir[@]|$(bindir)|g' -e 's|@scriptdir[@]|$(scriptdir)|g' \
		-e 's|@pkgdatadir[@]|$(motetdatadir)|g' -e 's|@pkglibexecdir[@]|$(pkglibexecdir)|g' $(srcdir)/$@.in > $@
EXTRA_DIST += etc/packaging/motet-upgrade.in etc/packaging/motet-remove-0.8.in
CLEANFILES += $(script_SCRIPTS)
# The starter file names this page, and cannot change: it is recognised by its checksum.
dist_doc_DATA += etc/packaging/installation.md

# The manual keeps the layout of the source tree, so that its links work.
manual = docs tests/README.md tests/sim/README.md
manual_files = $$(cd $(srcdir) && find $(manual) -type f)
install-data-local:
	for file in $(manual_files); do \
		$(MKDIR_P) "$(DESTDIR)$(docdir)/$${file%/*}" && $(INSTALL_DATA) "$(srcdir)/$$file" "$(DESTDIR)$(docdir)/$$file" || exit 1; \
	done
uninstall-local:
	for file in $(manual_files); do rm -f "$(DESTDIR)$(docdir)/$$file"; done

EXTRA_DIST += etc/packaging/debian etc/packaging/function_pages.py etc/packaging/make_deb etc/packaging/make_rpm etc/packaging/motet.spec
EXTRA_DIST += etc/packaging/bill_of_materials.py etc/packaging/oci_image.py etc/packaging/static_libraries etc/packaging/static_witnesses

# The version of this build. Only the programs that print it are linked again after a commit. It is an array, which the linker
# does not merge with other texts, so that nothing else in a program moves with it.
build_version = $(srcdir)/etc/packaging/version '$(PACKAGE_VERSION)'
EXTRA_DIST += etc/packaging/version
noinst_LTLIBRARIES += libs/base/libversion.la
libs_base_libversion_la_SOURCES = libs/base/version.h
nodist_libs_base_libversion_la_SOURCES = build-aux/version.cpp
CLEANFILES += build-aux/version.cpp
.PHONY: look-at-version
build-aux/version.cpp: look-at-version
	@$(MKDIR_P) build-aux && version=$$($(build_version)) && \
		printf '#include "libs/base/version.h"\nconst char* motet::version() { static const char text[] = MOTET_VERSION "%s"; return text; }\n' "$${version#$(PACKAGE_VERSION)}" >$@.new && \
		{ cmp -s $@.new $@ && rm $@.new || mv $@.new $@; }

# One commit gives one tarball: its files have the last time that the version names, and nothing of the user or the file system.
source_time = $$($(build_version) | sed -nE 's/.*[+.]([0-9]{8})([0-9]{2})([0-9]{2})([0-9]{2})(\..*)?$$/\1 \2:\3:\4 UTC/p' | grep . || \
	date -r $(srcdir)/configure.ac +@%s)
am__tar = $${TAR-tar} --format=ustar --sort=name --owner=0 --group=0 --numeric-owner --mode=u=rwX,go=rX,a-s --mtime="$(source_time)" \
	-chf - "$$tardir"
# Folders that are distributed whole also hold what builds and tests have left there.
dist-hook:
	@test ! -e $(srcdir)/.git || git -C $(srcdir) ls-files -z --others --ignored --exclude-standard --directory docs etc tests | \
		(cd $(distdir) && xargs -0 rm -rf)
	@version=$$($(build_version)) && echo "$$version" >$(distdir)/.tarball-version && spec=etc/packaging/motet.spec && \
		rm -f $(distdir)/$$spec && { sed -e "s/%global version_motet [^}]*/%global version_motet $$version/" -e '/^%changelog/q' $(srcdir)/$$spec && \
		echo "* $$(LC_ALL=C date -u -d "$(source_time)" '+%a %b %d %Y') Motet developers - $$version-1" && \
		echo "- CHANGELOG.md says what is new."; } >$(distdir)/$$spec

# Packages of this source for the machine's own release, in packages/. The compiler, with its cache if it has one, is that of this tree.
.PHONY: deb deb-source rpm
deb: dist
	@CC='$(CC)' CXX='$(CXX)' $(srcdir)/etc/packaging/make_deb '$(distdir).tar.xz' "$$($(build_version))" packages
deb-source: dist
	@$(srcdir)/etc/packaging/make_deb --source '$(distdir).tar.xz' "$$($(build_version))" packages/source
rpm: dist
	@$(prepare_goal)
	@CC='$(CC)' CXX='$(CXX)' $(srcdir)/etc/packaging/make_rpm '$(distdir).tar.xz' "$$($(build_version))" packages

include tests/machines/module.mk
include tests/kernels/module.mk
