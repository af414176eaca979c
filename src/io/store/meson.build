# SPDX-License-Identifier: Apache-2.0
# The session with ZooKeeper, apart: clients need no store. Debian's package has no pkg-config file.
zookeeper_lib_dep = meson.get_compiler('c').find_library('zookeeper_st', has_headers: 'zookeeper/zookeeper.h')
zk_lib = static_library('meseta-zk', files('zk.c', 'zk_servers.c', 'zk_url.c'), include_directories: inc,
  dependencies: [env_dep, zookeeper_lib_dep])
zk_dep = declare_dependency(link_with: zk_lib, include_directories: inc, dependencies: [env_dep, zookeeper_lib_dep])

sqlite_dep = dependency('sqlite3')
store_lib = static_library('meseta-store', files('memory.c', 'sqlite.c', 'sqlite_file.c', 'store.c', 'threaded.c', 'zookeeper.c'),
  include_directories: inc, dependencies: [base_dep, dependency('threads'), sqlite_dep, zk_dep])
store_dep = declare_dependency(link_with: store_lib, include_directories: inc, dependencies: [base_dep, sqlite_dep, zk_dep])
