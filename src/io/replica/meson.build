# SPDX-License-Identifier: Apache-2.0
# The session with ZooKeeper, apart: clients need no store. Debian's package has no pkg-config file.
zookeeper_lib_dep = cc.find_library('zookeeper_st', has_headers: 'zookeeper/zookeeper.h', required: false)
if not zookeeper_lib_dep.found()
  # libzookeeper-mt-dev has the same headers, but excludes the package that has the link libzookeeper_st.so.
  zookeeper_lib_dep = declare_dependency(link_args: '-l:libzookeeper_st.so.2')
  assert(cc.has_function('zookeeper_interest', prefix: '#include <zookeeper/zookeeper.h>', dependencies: zookeeper_lib_dep),
    'ZooKeeper\'s single-threaded C library is missing (Debian: libzookeeper-st-dev).')
endif
zk_lib = static_library('meseta-zk', files('zookeeper/zk.c', 'zookeeper/zk_audit.c', 'zookeeper/zk_servers.c', 'zookeeper/zk_url.c'), include_directories: inc,
  dependencies: [env_dep, zookeeper_lib_dep])
zk_dep = declare_dependency(link_with: zk_lib, include_directories: inc, dependencies: [env_dep, zookeeper_lib_dep])

election_lib = static_library('meseta-election', files('zookeeper/election.c', 'zookeeper/find.c', 'follow/agent_link.c', 'follow/foreign_master.c', 'follow/list_watch.c', 'follow/master_list.c', 'zookeeper/list.c', 'zookeeper/peers.c', 'follow/leader_watch.c'), include_directories: inc,
  dependencies: [model_dep, membership_dep, wire_dep, zk_dep])
election_dep = declare_dependency(link_with: election_lib, include_directories: inc, dependencies: [model_dep, membership_dep, wire_dep, zk_dep])

# A daemon's own login, which agents need too.
login_lib = static_library('meseta-own-login', files('own_login.c'), include_directories: inc, dependencies: [env_dep, auth_dep])
own_login_dep = declare_dependency(link_with: login_lib, include_directories: inc, dependencies: [env_dep, auth_dep])

# Backups, which `mesos group` reads too.
backup_lib = static_library('meseta-backup', files('backup.c'), include_directories: inc, dependencies: [store_dep, model_dep])
backup_dep = declare_dependency(link_with: backup_lib, include_directories: inc, dependencies: [store_dep, model_dep])

# What only masters and services need.
replica_deps = [backup_dep, election_dep, store_dep, own_login_dep, net_dep, group_dep]
replica_lib = static_library('meseta-replica',
  files(
  'registry_id.c',
  'replica.c', 'transfer.c', 'transfer_backup.c', 'transfer_files.c', 'upgrade.c',
  'member/member.c', 'member/member_links.c', 'member/member_names.c', 'member/roster_group.c', 'member/member_store.c',
  'member/member_seat.c',
  'places/alone.c', 'places/group.c', 'places/memory.c', 'places/zookeeper.c',
  'zookeeper/announce.c', 'zookeeper/zookeeper.c'),
  include_directories: inc, dependencies: replica_deps)
replica_dep = declare_dependency(link_with: replica_lib, include_directories: inc, dependencies: replica_deps)
