# SPDX-License-Identifier: Apache-2.0
# packaging/build-dist fills the folder "tree" with static programs. Nothing is compiled or changed here.
%define __os_install_post %{nil}
%define debug_package %{nil}
%define _build_id_links none
%define _binary_payload w2.xzdio
%define services mesos-marathon.service mesos-slave.service mesos-shutdown.service mesos-ports.service mesos-master.service mesos-door.socket mesos-door.service

Name: meseta
Version: %{meseta_version}
Release: %{meseta_release}
Summary: Cluster manager, compatible with Apache Mesos
License: Apache-2.0, with libraries under the LGPL and other licences
AutoReqProv: no
Requires: /bin/bash
Recommends: /usr/sbin/useradd
Recommends: ca-certificates
Recommends: containernetworking-plugins
Recommends: /usr/bin/curl
Recommends: dnsmasq
Recommends: conntrack-tools
Recommends: iproute
Recommends: nftables
Recommends: iptables
Recommends: squashfuse
Provides: mesos = 1.11.0
Conflicts: mesos

%description
Joins many Linux machines into one pool and offers their processors, memory,
disks and ports to frameworks, which run tasks on them. Frameworks, flags, files
and HTTP endpoints are those of Apache Mesos 1.11.

The programs are static. The notices of the libraries in them are in
/usr/share/doc/meseta/linked.

%install
mkdir -p %{buildroot}
cp -a %{_topdir}/tree/. %{buildroot}

%pre -f %{_topdir}/retired-settings

# No daemon is started or enabled, and an upgrade stops none.
%post
# Settings and work of Meseta or Apache Mesos may be left from before, or installed without a package.
if [ "$1" = 1 ] && [ ! -e /etc/mesos/zk ] && [ ! -e /var/lib/mesos/meta ]; then
    /usr/libexec/mesos/first-settings
fi
/usr/libexec/mesos/package-users
[ -e /etc/mesos/zk ] || install -m 644 /dev/null /etc/mesos/zk
[ -e /var/log/mesos ] || install -d /var/log/mesos
ldconfig || :
[ ! -d /run/systemd/system ] || systemctl daemon-reload || :
[ ! -d /run/systemd/system ] || systemctl kill --kill-who=main -s HUP systemd-logind.service 2>/dev/null || :
! systemctl --quiet is-active mesos-slave.service 2>/dev/null || systemctl --no-block start mesos-shutdown.service || :

%preun
if [ "$1" = 0 ] && ! /usr/bin/mesos-init-wrapper end-tasks && pids=$(grep -lsz '^MESOS_EXECUTOR_ID=' /proc/[0-9]*/environ | grep -oE '[0-9]+'); then
    echo "The package stays, since tasks still run. Mend what is named above, or end their executors. Then remove it again." >&2
    echo "Their processes: $(echo "$pids" | paste -sd' ')" >&2
    exit 1
fi
[ "$1" != 0 ] || rm -rf /run/mesos-slave.last-start* /run/mesos-*.settings
if [ "$1" = 0 ] && [ -d /run/systemd/system ]; then
    systemctl disable --now %{services} || :
fi

%postun
ldconfig || :
[ ! -d /run/systemd/system ] || systemctl daemon-reload || :

%files
%defattr(-,root,root,-)
%config(noreplace) /etc/default/*
%config(noreplace) /etc/logrotate.d/*
%config(noreplace) /etc/needrestart/conf.d/*
%config(noreplace) /etc/mesos*
# It has no content of ours, so that an upgrade never takes a cluster off its ZooKeeper.
%ghost %config(noreplace) %attr(644,root,root) /etc/mesos/zk
/usr/bin/*
/usr/sbin/*
/usr/include/mesos
/usr/lib/libmesos.so*
/usr/lib/meseta
/usr/lib/systemd/system/*
/usr/lib/systemd/logind.conf.d/*
/usr/libexec/mesos
/usr/share/bash-completion/completions/*
/usr/share/fish/vendor_completions.d/*
/usr/share/zsh/site-functions/*
/usr/share/man/man*/*
/usr/share/pkgconfig/*
/usr/share/meseta
/usr/share/mesos
%doc /usr/share/doc/meseta
%dir /var/lib/mesos
# An upgrade must keep the mode that `mesos cluster init` has set.
%ghost %verify(not mode group) %dir /var/log/mesos
