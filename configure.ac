dnl What the machine must offer. Generates GNUmakefile, which GNU make prefers to the committed Makefile.
AC_PREREQ([2.69])
AC_INIT([motet], [0.9.0], [], [motet])
AC_CONFIG_SRCDIR([membership/totem/totem.h])
AC_CONFIG_AUX_DIR([build-aux])
AC_CONFIG_MACRO_DIR([m4])
AM_INIT_AUTOMAKE([1.16 foreign subdir-objects -Wall -Wno-portability dist-xz no-dist-gzip])
AM_MAINTAINER_MODE([enable])
AM_SILENT_RULES([yes])
dnl By their whole paths: a later shell, or sudo, may have the distribution's older compiler first in PATH.
AS_IF([test -z "$CC"], [AC_PATH_TOOL([CC], [gcc])])
AS_IF([test -z "$CXX"], [AC_PATH_TOOL([CXX], [g++])])
AC_USE_SYSTEM_EXTENSIONS
AM_PROG_AR
dnl -g1 is enough for a backtrace; the variables that -g adds make the build a third longer.
dnl motetctl and motet-admin handle no message of the ring, and their templates are the slowest to optimise.
AS_IF([test -z "${CXXFLAGS+set}"], [CXXFLAGS="-O2 -g1" COLD_CXXFLAGS=-O1])
AC_SUBST([COLD_CXXFLAGS])
: ${CFLAGS="-O2 -g1"}
AC_PROG_CC
dnl The standard is named below. Autoconf 2.71 would add -std=gnu++11 to CXX.
m4_define([_AC_PROG_CXX_STDCXX_EDITION])
AC_PROG_CXX
fault=$("$srcdir/tools/check-compiler" "$CXX" "$CC") || AC_MSG_ERROR([$fault])

AC_ARG_ENABLE([werror], [AS_HELP_STRING([--enable-werror], [warnings are errors])])
AC_ARG_ENABLE([sanitizers], [AS_HELP_STRING([--enable-sanitizers], [address and undefined-behaviour sanitizers])])
dnl The sanitizers replace parts of the C++ runtime, which they can do only with a shared one.
AC_ARG_ENABLE([shared-runtime],
    [AS_HELP_STRING([--enable-shared-runtime], [load libstdc++ and yaml-cpp at run time, where the system has those of this compiler])],
    [], [enable_shared_runtime=${enable_sanitizers:-no}])
AS_IF([test "x$enable_shared_runtime" != xyes && $CXX '-###' -x c++ /dev/null 2>&1 | grep -qe ' -rpath '],
    [AC_MSG_ERROR([$CXX makes programs look for libraries in its own folder, which nodes lack: set it up as in docs/guide/installation.md, "The compiler"])])

LT_INIT([disable-static])
AC_SYS_LARGEFILE
PKG_PROG_PKG_CONFIG([0.29])

AC_CANONICAL_HOST
AS_CASE([$host],
    [s390*], [AC_MSG_ERROR([$host is not supported: its system calls pass their arguments in memory, where the lists of allowed calls cannot look])],
    [*-linux-gnu*], [],
    [AC_MSG_ERROR([$host is not supported: Motet needs Linux and the GNU C library, for which its lists of allowed system calls are written])])
AC_COMPUTE_INT([pointer_bytes], [sizeof(void *)])
AS_IF([test "x$pointer_bytes" != x8], [AC_MSG_ERROR([$host is not supported: the rings of all clients need the address space of a 64-bit machine])])

PKG_CHECK_MODULES([YAML], [yaml-cpp >= 0.7], [], [AC_MSG_ERROR([yaml-cpp is needed: Debian package libyaml-cpp-dev])])
PKG_CHECK_MODULES([XML], [libxml-2.0 >= 2.9], [], [AC_MSG_ERROR([libxml2 is needed: Debian package libxml2-dev])])
PKG_CHECK_MODULES([ARCHIVE], [libarchive >= 3.5 zlib], [],
    [AC_MSG_ERROR([libarchive and zlib are needed: Debian packages libarchive-dev and zlib1g-dev])])
PKG_CHECK_MODULES([SECCOMP], [libseccomp >= 2.5.2], [], [AC_MSG_ERROR([libseccomp 2.5.2 or later is needed: Debian package libseccomp-dev])])
dnl That version, which RHEL 9 has, knows these two calls, but its header lacks their names for SCMP_SYS().
PKG_CHECK_EXISTS([libseccomp < 2.5.3], [CPPFLAGS="-D__SNR_epoll_pwait2=__NR_epoll_pwait2 -D__SNR_pidfd_getfd=__NR_pidfd_getfd $CPPFLAGS"])
PKG_CHECK_MODULES([QB], [libqb >= 1.0], [], [AC_MSG_ERROR([libqb is needed: Debian package libqb-dev])])
PKG_CHECK_MODULES([CRYPTO], [libcrypto >= 3.0], [], [AC_MSG_ERROR([libcrypto 3.0 or later is needed: Debian package libssl-dev])])
PKG_CHECK_MODULES([CAPNG], [libcap-ng], [], [AC_MSG_ERROR([libcap-ng is needed: Debian package libcap-ng-dev])])
AC_LANG_PUSH([C++])
AC_PREPROC_IFELSE([AC_LANG_SOURCE([[#include <nlohmann/json.hpp>]])], [], [AC_MSG_ERROR([nlohmann-json is needed: Debian package nlohmann-json3-dev])])
AC_LANG_POP([C++])

dnl Readiness and watchdog need no library; the option stays for scripts that give it.
AC_ARG_WITH([systemd])

AC_ARG_WITH([knet], [AS_HELP_STRING([--with-knet], [the encrypted transport with several links, on libknet @<:@default=check@:>@])], [], [with_knet=check])
have_knet=no
AS_IF([test "x$with_knet" != xno],
    [PKG_CHECK_MODULES([KNET], [libknet >= 1.18 libknet < 2], [have_knet=yes],
        [AS_IF([test "x$with_knet" = xyes], [AC_MSG_ERROR([--with-knet was given but no libknet from 1.18 to 1.x was found: Debian package libknet-dev])])])])
AM_CONDITIONAL([HAVE_KNET], [test "x$have_knet" = xyes])

AC_ARG_WITH([rdma], [AS_HELP_STRING([--with-rdma], [the transport over InfiniBand and RoCE, on librdmacm, libibverbs and libcrypto @<:@default=check@:>@])], [], [with_rdma=check])
have_rdma=no
AS_IF([test "x$with_rdma" != xno],
    [PKG_CHECK_MODULES([RDMA], [librdmacm >= 1.3.44 libibverbs >= 1.14.44 libcrypto >= 3.0], [have_rdma=yes],
        [AS_IF([test "x$with_rdma" = xyes], [AC_MSG_ERROR([--with-rdma was given but its libraries are missing: Debian packages librdmacm-dev libibverbs-dev libssl-dev])])])])
AM_CONDITIONAL([HAVE_RDMA], [test "x$have_rdma" = xyes])

AC_ARG_WITH([microhttpd], [AS_HELP_STRING([--with-microhttpd], [metrics over HTTP, on libmicrohttpd @<:@default=check@:>@])], [], [with_microhttpd=check])
have_microhttpd=no
AS_IF([test "x$with_microhttpd" != xno],
    [PKG_CHECK_MODULES([MICROHTTPD], [libmicrohttpd >= 0.9.71], [have_microhttpd=yes],
        [AS_IF([test "x$with_microhttpd" = xyes], [AC_MSG_ERROR([--with-microhttpd was given but libmicrohttpd is missing: Debian package libmicrohttpd-dev])])])])
AM_CONDITIONAL([HAVE_MICROHTTPD], [test "x$have_microhttpd" = xyes])

have_gtest=no
PKG_CHECK_MODULES([GTEST], [gtest_main], [have_gtest=yes], [have_gtest=no])
AM_CONDITIONAL([HAVE_GTEST], [test "x$have_gtest" = xyes])

AC_PATH_PROG([PYTHON3], [python3], [python3])

dnl With _GLIBCXX_ASSERTIONS an index out of range, or the value of an empty optional, stops the process.
MOTET_CXXFLAGS="-std=c++23 -D_GLIBCXX_ASSERTIONS -Wall -Wextra -Wshadow -Wnon-virtual-dtor -fvisibility=hidden -fvisibility-inlines-hidden -fno-strict-aliasing"
MOTET_CFLAGS="-std=gnu23 -Wall -Wextra -fvisibility=hidden"
AS_IF([test "x$enable_werror" = xyes], [MOTET_CXXFLAGS="$MOTET_CXXFLAGS -Werror" MOTET_CFLAGS="$MOTET_CFLAGS -Werror"])
dnl The loader need not know the folder with the compiler's libraries.
AS_IF([test "x$enable_sanitizers" = xyes], [MOTET_CXXFLAGS="$MOTET_CXXFLAGS -fsanitize=address,undefined -fno-sanitize-recover=undefined"
    AC_SUBST([STATIC_SANITIZERS], ["-Wc,-static-libasan -Wc,-static-libubsan"])
    LDFLAGS="-Wl,-rpath,$(dirname "$(realpath "$($CXX -print-file-name=libasan.so)")") $LDFLAGS"])

dnl The hardening of the packages, as far as compiler and processor have it. Flags of the user come later and win.
AC_DEFUN([MOTET_HARDEN], [
    AC_MSG_CHECKING([whether the compilers take $2])
    save_CFLAGS=$CFLAGS save_CXXFLAGS=$CXXFLAGS
    CFLAGS="-Werror $2 $CFLAGS" CXXFLAGS="-Werror $2 $CXXFLAGS" takes=no
    AC_LINK_IFELSE([AC_LANG_PROGRAM([[#include <string.h>
        $3]])], [AC_LANG_PUSH([C++]) AC_LINK_IFELSE([AC_LANG_PROGRAM([[#include <string.h>
        $3]])], [takes=yes]) AC_LANG_POP([C++])])
    CFLAGS=$save_CFLAGS CXXFLAGS=$save_CXXFLAGS
    AS_IF([test "$takes" = yes], [$1="$$1 $2"])
    AC_MSG_RESULT([$takes])])
HARDENING="-fstack-protector-strong -Wformat -Werror=format-security"
MOTET_HARDEN([HARDENING], [-fstack-clash-protection])
MOTET_HARDEN([HARDENING], [-fcf-protection])
MOTET_HARDEN([HARDENING], [-mbranch-protection=standard])
dnl Not where a level is chosen already, nor without optimisation, nor beside the sanitizers, which check the same calls.
AS_CASE(["$CPPFLAGS $CXXFLAGS $MOTET_CXXFLAGS"], [*_FORTIFY_SOURCE*|*-fsanitize*], [],
    [MOTET_HARDEN([HARDENING], [-D_FORTIFY_SOURCE=2], [
#ifndef __OPTIMIZE__
#error
#endif])])
dnl Libtool compiles for libraries with -fPIC instead, and passes -pie to programs only.
AC_COMPILE_IFELSE([AC_LANG_PROGRAM([[#ifndef __PIE__
#error
#endif]])], [], [HARDENING="$HARDENING -fPIE -pie"])
LDFLAGS="-Wl,-z,relro -Wl,-z,now $LDFLAGS"
dnl A program takes a whole unit from a library (tools/units.mk); the linker drops what it does not call.
MOTET_CXXFLAGS="$MOTET_CXXFLAGS -ffunction-sections -fdata-sections"
LDFLAGS="-Wl,--gc-sections $LDFLAGS"
dnl Distributions' compilers do this by themselves. Debuggers find the symbols of a packaged program by its build id, and the new
dnl tags let LD_LIBRARY_PATH outrank the folders that libtool names.
LDFLAGS="-Wl,--as-needed -Wl,--build-id -Wl,--enable-new-dtags $LDFLAGS"

dnl Nodes have an older C++ runtime than the compiler, so each program and library gets a hidden one of its own
dnl (docs/internals/decisions/014-a-runtime-of-its-own.md). Libtool ignores -static-libstdc++ for libraries, so a linker script
dnl stands in for the shared library. It takes the compiler's arithmetic from libgcc.a, and leaves unwinding to libgcc_s.
rm -rf build-aux/runtime
AS_IF([test "x$enable_shared_runtime" != xyes], [
    mkdir -p build-aux/runtime && echo 'GROUP(-l:libstdc++.a -l:libgcc.a)' >build-aux/runtime/libstdc++.so
    LDFLAGS="-Lbuild-aux/runtime -Wl,--exclude-libs,libstdc++.a:libgcc.a:libyaml-cpp.a -Wl,-z,nodelete $LDFLAGS"
    YAML_LIBS=$(echo " $YAML_LIBS " | sed 's/ -lyaml-cpp / -l:libyaml-cpp.a /')
    AC_MSG_CHECKING([for the static libraries of C++ and yaml-cpp])
    AC_LANG_PUSH([C++])
    save_LIBS=$LIBS LIBS="$YAML_LIBS $LIBS"
    AC_LINK_IFELSE([AC_LANG_PROGRAM()], [AC_MSG_RESULT([yes])], [AC_MSG_RESULT([no])
        AC_MSG_ERROR([libstdc++.a or libyaml-cpp.a is missing: install both, or configure with --enable-shared-runtime])])
    LIBS=$save_LIBS
    AC_LANG_POP([C++])])
AC_SUBST([HARDENING])
AC_SUBST([MOTET_CFLAGS])
AC_SUBST([MOTET_CXXFLAGS])

AC_CONFIG_HEADERS([build-aux/motet-config.h])
dnl The rule `check` is our own (GNUmakefile.am): automake would build everything first, also for a single test.
dnl tools/units.mk has to stand between automake's variables and its rules, where no line of GNUmakefile.am can get.
AC_CONFIG_FILES([GNUmakefile], [sed -e '/^check: check-am$/d' -e '/^all: all-am$/a include $(srcdir)/tools/units.mk' GNUmakefile > GNUmakefile.new &&
    mv GNUmakefile.new GNUmakefile])
AC_CONFIG_FILES([libs/client/pkgconfig/libsam.pc])
AC_CONFIG_FILES([libs/client/pkgconfig/libcfg.pc libs/client/pkgconfig/libcmap.pc libs/client/pkgconfig/libcpg.pc libs/client/pkgconfig/libcorosync_common.pc libs/client/pkgconfig/corosync.pc])
AC_CONFIG_FILES([libs/client/pkgconfig/libquorum.pc libs/client/pkgconfig/libvotequorum.pc])
AC_CONFIG_FILES([libs/client/pkgconfig/libconfdb.pc])
AC_CONFIG_FILES([libs/worker/pkgconfig/motet-service.pc libs/worker/pkgconfig/motet-service-client.pc])
AC_CONFIG_FILES([libs/rsm/motet-rsm.pc])
AC_OUTPUT

transports="udps, udpu, udp"
AS_IF([test "x$have_rdma" = xyes], [transports="rdma, $transports"])
AS_IF([test "x$have_knet" = xyes], [transports="knet, $transports"])
AC_MSG_NOTICE([
  motet $PACKAGE_VERSION
    prefix             $prefix
    shared C++ runtime $enable_shared_runtime
    unit tests         $have_gtest (GoogleTest)
    knet               $have_knet
    rdma               $have_rdma
    metrics over HTTP  $have_microhttpd (libmicrohttpd)
    transports         $transports])
