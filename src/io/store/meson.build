# SPDX-License-Identifier: Apache-2.0
sqlite_dep = dependency('sqlite3')
store_lib = static_library('meseta-store', files('ended.c', 'ended_rows.c', 'memory.c', 'migrate.c', 'seal.c', 'sqlite.c', 'sqlite_file.c', 'store.c', 'threaded.c'),
  include_directories: inc, dependencies: [env_dep, model_dep, proto_dep, dependency('threads'), dependency('zlib'), sqlite_dep])
store_dep = declare_dependency(link_with: store_lib, include_directories: inc, dependencies: [env_dep, model_dep, sqlite_dep])
