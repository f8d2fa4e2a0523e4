# `make dist` writes the version of its commit here and adds the changelog, so `rpmbuild -tb` builds its tarball.
%{!?version_motet: %global version_motet 0.9.0}
%global source_name motet-%(echo %{version_motet} | cut -d+ -f1)
%global provided 3.2.0
%global documents %{_datadir}/doc/motet
%global unit %{_prefix}/lib/systemd/system/corosync.service
%global adds_rule %{_localstatedir}/lib/rpm-state/motet-adds-rule
%global after_clear_text %{_localstatedir}/lib/rpm-state/motet-after-clear-text
%global was_enabled %{_localstatedir}/lib/rpm-state/motet-was-enabled

# For a distribution whose own compiler builds the packages: rpmbuild --with shared_runtime
%bcond_with shared_runtime

Name:           motet
Version:        %{version_motet}
Release:        1%{?dist}
Summary:        Cluster engine compatible with Corosync
# motet-config contains yaml-cpp, and all programs parts of GCC's libraries.
License:        BSD-3-Clause AND MIT AND GPL-3.0-or-later WITH GCC-exception-3.1
Source0:        %{source_name}.tar.xz
ExclusiveArch:  x86_64 aarch64 ppc64le

BuildRequires:  gcc-c++ >= 16 make python3 pkgconfig
%if %{without shared_runtime}
BuildRequires:  libstdc++-static yaml-cpp-static
%endif
BuildRequires:  pkgconfig(yaml-cpp) pkgconfig(libseccomp) >= 2.5.2 pkgconfig(libcap-ng) pkgconfig(libqb) pkgconfig(libknet)
BuildRequires:  pkgconfig(librdmacm) pkgconfig(libibverbs) pkgconfig(libcrypto) >= 3.0 pkgconfig(libmicrohttpd) pkgconfig(libxml-2.0)
BuildRequires:  pkgconfig(libarchive) pkgconfig(zlib) pkgconfig(gtest_main) git-core
%if 0%{?suse_version}
BuildRequires:  nlohmann_json-devel
%else
BuildRequires:  json-devel
%endif
Requires:       motet-libs%{?_isa} = %{version}-%{release}
Requires:       systemd
# For the default of totem.crypto_model.
Requires:       libknet1-crypto-nss-plugin
OrderWithRequires: selinux-policy-targeted policycoreutils
Recommends:     logrotate
Provides:       corosync = %{provided}
Provides:       corosync%{?_isa} = %{provided}
Conflicts:      corosync

%description
Motet keeps a group of machines informed of each other: who is there, whether this part may act, and messages that all members
receive in one order. Pacemaker, quorum devices, dlm and other programs written for Corosync use it without being changed, and a
node of Motet joins a ring of Corosync nodes.

%package libs
Summary:        Client libraries of the cluster engine Motet
# Fedora and RHEL call the libraries corosynclib, and SUSE calls them corosync-libs.
Provides:       corosynclib = %{provided}
Provides:       corosynclib%{?_isa} = %{provided}
Provides:       corosync-libs = %{provided}
Provides:       corosync-libs%{?_isa} = %{provided}
Conflicts:      corosynclib corosync-libs

%description libs
libcpg, libcmap, libcfg, libquorum, libvotequorum, libsam and libcorosync_common with Corosync's names, functions and symbol
versions, and the libraries for replicated state machines and for services of your own.

%package devel
Summary:        Development files of the cluster engine Motet
Requires:       motet-libs%{?_isa} = %{version}-%{release}
Requires:       pkgconfig(libqb)
# Both Fedora and SUSE offer corosync-devel. Fedora's package is called corosynclib-devel, and SUSE's was libcorosync-devel.
Provides:       corosync-devel = %{provided}
Provides:       corosync-devel%{?_isa} = %{provided}
Provides:       corosynclib-devel = %{provided}
Provides:       corosynclib-devel%{?_isa} = %{provided}
Provides:       libcorosync-devel = %{provided}
Conflicts:      corosync-devel corosynclib-devel libcorosync-devel

%description devel
Headers, pkg-config files, manual pages of all functions and examples.

%package witness
Summary:        Tie breaker for clusters of Motet

%description witness
A voter outside the cluster. When a pair of nodes, or two equal sites, lose each other, it lets exactly one half go on.

%prep
%setup -q -n %{source_name}

%build
%configure --docdir=%{documents} --with-knet --with-rdma --with-microhttpd %{?with_shared_runtime:--enable-shared-runtime}
%make_build noinst_PROGRAMS=

%install
%make_install noinst_PROGRAMS=
rm -f %{buildroot}%{_libdir}/*.la
# The licence of yaml-cpp asks that its notice goes with every copy. The second place is Debian's.
cp "$(ls %{_datadir}/licenses/yaml-cpp*/LICENSE %{_datadir}/doc/libyaml-cpp-dev/copyright 2>/dev/null | head -n 1)" \
    %{buildroot}%{documents}/yaml-cpp.copyright
sed 's|/var/log/corosync/|/var/log/cluster/|' etc/packaging/logrotate/corosync >%{buildroot}%{_sysconfdir}/logrotate.d/corosync
# rpm puts a script's file behind its body. So each body is a function, which the file calls.
{ cat etc/packaging/unused-key.sh; echo refuse_over_0_8; echo 'body "$@"'; } >pre.sh
{ cat etc/packaging/two-rules.sh etc/packaging/unused-key.sh; echo 'body "$@"'; } >posttrans.sh
mkdir -p %{buildroot}%{_sysconfdir}/motet %{buildroot}%{_sysconfdir}/corosync/uidgid.d

%check
%make_build check

%pre -f pre.sh
body() {
    [ -e %{_sysconfdir}/logrotate.d/corosync ] || { mkdir -p %{_localstatedir}/lib/rpm-state && touch %{adds_rule}; } || :
    if [ "$1" = 1 ] && [ -e %{_sbindir}/corosync ] && ! grep -q enforce_encryption %{_sbindir}/corosync; then
        mkdir -p %{_localstatedir}/lib/rpm-state && touch %{after_clear_text} || :
    fi
    # In an exchange rpm erases Corosync after this package is installed, and that disables the unit, whose name both share.
    rm -f %{was_enabled}
    if [ "$1" = 1 ] && [ "$(systemctl is-enabled corosync.service 2>/dev/null)" = enabled ]; then
        mkdir -p %{_localstatedir}/lib/rpm-state && touch %{was_enabled} || :
    fi
}

%posttrans -f posttrans.sh
body() {
    log=/var/log/cluster/corosync.log
    # A rule that was not there before must not take the log from one of the site, or from an edited one of 0.8.
    if [ -e %{adds_rule} ] && has_two_rules $log; then
        rm -f %{_sysconfdir}/logrotate.d/corosync
    elif [ -e %{adds_rule} ] && [ -e %{_sysconfdir}/logrotate.d/corosync ] && [ -f $log.1 ] && [ ! -e $log.1.gz ]; then
        # The rule of 0.8 compressed a day late, and this one would overwrite that day.
        gzip $log.1 || :
    fi
    if [ -e %{after_clear_text} ] && has_unused_key %{_libexecdir}/motet/engine/motet-config; then
        say_unused_key "only then restart it"
    fi
    rm -f %{adds_rule} %{after_clear_text}
    [ ! -e %{was_enabled} ] || systemctl enable corosync.service >/dev/null 2>&1 || :
    rm -f %{was_enabled}
}

%post
mkdir -p %{_sysconfdir}/motet %{_sysconfdir}/corosync/uidgid.d
%{_libexecdir}/motet/motet-selinux install || :
systemd-sysusers motet.conf >/dev/null 2>&1 || :
systemd-tmpfiles --create motet.conf >/dev/null 2>&1 || :
# pcs and crmsh refuse a machine that is in a cluster already, also in one of its own.
if [ "$1" = 1 ] && [ ! -e %{_sysconfdir}/motet/motet.yaml ] && [ ! -e %{_sysconfdir}/corosync/corosync.conf ] &&
    [ ! -e /usr/sbin/pcs ] && [ ! -e /usr/sbin/crm ]; then
    cp %{_datadir}/motet/one-node.yaml %{_sysconfdir}/motet/motet.yaml
fi
# On an upgrade the script reloads systemd's units.
if [ "$1" = 1 ]; then
    systemctl daemon-reload >/dev/null 2>&1 || :
elif [ -d /run/systemd/system ]; then
    %{_libexecdir}/motet/motet-upgrade || :
fi

%preun
if [ "$1" = 0 ]; then
    systemctl stop corosync.service >/dev/null 2>&1 || :
    # On the way back the unit is Corosync's by now.
    ! grep -qs '^ExecStart=.*/motet' %{unit} || systemctl disable corosync.service >/dev/null 2>&1 || :
    %{_libexecdir}/motet/motet-selinux remove || :
    %{_libexecdir}/motet/motet-remove-0.8 || :
fi

%post witness
systemctl daemon-reload >/dev/null 2>&1 && systemctl try-restart motet-witness.service || :

%preun witness
[ "$1" != 0 ] || systemctl disable --now motet-witness.service >/dev/null 2>&1 || :

%pre libs -f pre.sh
# Until its restart, an engine of 0.8 needs its own library for each service that it starts. The loader prefers this copy.
body() {
    if [ -e %{_libexecdir}/motet/motet-membership ] && [ ! -e %{_libexecdir}/motet/engine ] && mkdir -m 755 /usr/lib/motet-0.8; then
        cp -a -t /usr/lib/motet-0.8 %{_libdir}/libmotet-service.so.* &&
            echo /usr/lib/motet-0.8 >%{_sysconfdir}/ld.so.conf.d/00-motet-0.8.conf && /sbin/ldconfig || :
    fi
}

%pre devel -f pre.sh
body() { :; }

%post libs -p /sbin/ldconfig
%postun libs -p /sbin/ldconfig

%files
%{_sbindir}/*
%{_bindir}/*
%{_libexecdir}/motet
# An engine of 0.8 starts its children by these paths until its restart. rpm does not erase what this package still names.
%ghost %attr(755,root,root) %{_libexecdir}/motet/motet-admin
%ghost %attr(755,root,root) %{_libexecdir}/motet/motet-confdb
%ghost %attr(755,root,root) %{_libexecdir}/motet/motet-config
%ghost %attr(755,root,root) %{_libexecdir}/motet/motet-cpg
%ghost %attr(755,root,root) %{_libexecdir}/motet/motet-flight-data
%ghost %attr(755,root,root) %{_libexecdir}/motet/motet-membership
%ghost %attr(755,root,root) %{_libexecdir}/motet/motet-metrics
%ghost %attr(755,root,root) %{_libexecdir}/motet/motet-mounts
%ghost %attr(755,root,root) %{_libexecdir}/motet/motet-namesake
%ghost %attr(755,root,root) %{_libexecdir}/motet/motet-quorum
%ghost %attr(755,root,root) %{_libexecdir}/motet/motet-sam
%{_prefix}/lib/ocf/resource.d/motet
%{_prefix}/lib/systemd/system/*
%{_prefix}/lib/sysusers.d/motet.conf
%{_prefix}/lib/tmpfiles.d/motet.conf
# rpm would reset the modes of directories that it unpacks itself.
%ghost %dir %{_sysconfdir}/motet
%ghost %dir %{_sysconfdir}/corosync
%ghost %dir %{_sysconfdir}/corosync/uidgid.d
%config(noreplace,missingok) %{_sysconfdir}/logrotate.d/motet
%config(noreplace,missingok) %{_sysconfdir}/logrotate.d/corosync
%{_datadir}/motet
%{_datadir}/bash-completion/completions/*
%{_mandir}/man5/*
%{_mandir}/man7/cmap_keys.7*
%{_mandir}/man8/*
%{documents}
%exclude %{documents}/examples
%exclude %{_sbindir}/motet-witness
%exclude %{_prefix}/lib/systemd/system/motet-witness.service
%exclude %{_mandir}/man8/motet-witness.8*

%files witness
%license LICENSE
%{_sbindir}/motet-witness
%{_prefix}/lib/systemd/system/motet-witness.service
%{_mandir}/man8/motet-witness.8*

%files libs
%license LICENSE
%{_libdir}/*.so.*

%files devel
%{_includedir}/*
%{_libdir}/*.so
%{_libdir}/pkgconfig/*
%{_mandir}/man3/*
%{_mandir}/man7/motet-service.7*
%{documents}/examples

%changelog
