#!/bin/sh
# The built client libraries export Corosync's symbols under Corosync's versions, and nothing else.
# They bring the same siblings as Corosync's, and pkg-config adds libqb to them.
here=$(cd "$(dirname "$0")" && pwd)
libs=${MOTET_BUILD:-.}/libs/client/.libs
for library in libsam.so.4 libquorum.so.5 libvotequorum.so.8 libcfg.so.7 libcpg.so.4 libcmap.so.4 libconfdb.so.4 libcorosync_common.so.4; do
	if sh "$here/abi.sh" "$libs/$library"; then
		echo "ok - $library exports what it should"
	else
		echo "not ok - $library: see above"
		failed=1
	fi
done
has() { # what, wanted, found
	if echo "$3" | grep -qwF -e "$2"; then echo "ok - $1 $2"; else echo "not ok - $1 $2:" $3; failed=1; fi
}
needed() { objdump -p "$libs/$1.so" | grep NEEDED; }
for library in libcfg libcmap libconfdb libcpg libquorum libvotequorum; do
	has "$library needs" libcorosync_common.so.4 "$(needed $library)"
done
has "libsam needs" libquorum.so.5 "$(needed libsam)"
has "libsam needs" libcmap.so.4 "$(needed libsam)"
for module in corosync libcfg libcmap libcorosync_common libcpg libquorum libsam libvotequorum; do
	has "pkg-config $module gives" -lqb "$(pkg-config --libs "$libs/../pkgconfig/$module.pc")"
done
exit ${failed:-0}
