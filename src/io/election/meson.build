# SPDX-License-Identifier: Apache-2.0
election_lib = static_library('meseta-election', files('election.c', 'find.c', 'peers.c'), include_directories: inc,
  dependencies: [env_dep, wire_dep, zk_dep])
election_dep = declare_dependency(link_with: election_lib, include_directories: inc, dependencies: [env_dep, wire_dep, zk_dep])
