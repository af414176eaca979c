# SPDX-License-Identifier: Apache-2.0
door_deps = [election_dep, auth_dep, net_dep]
door_lib = static_library('meseta-door', files(
  'agent_feed.c', 'announcer.c', 'caller.c', 'card.c', 'door.c', 'errand.c', 'follower.c', 'guard.c', 'locksmith.c', 'lookout.c', 'mover.c', 'passes.c', 'ports.c', 'renewer.c', 'saver.c', 'socket.c'),
  include_directories: inc, dependencies: door_deps)
door_dep = declare_dependency(link_with: door_lib, include_directories: inc, dependencies: door_deps)
