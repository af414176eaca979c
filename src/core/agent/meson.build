# SPDX-License-Identifier: Apache-2.0
agent_lib = static_library('meseta-agent',
  files('agent.c', 'checkpoint.c', 'closing.c', 'cluster.c', 'compatible.c', 'deadline.c', 'drain.c', 'early.c', 'environment.c', 'executor.c', 'executor_info.c', 'floor.c', 'gc.c', 'id_ranges.c', 'kill.c', 'launch.c',
        'migrations.c', 'named_volumes.c', 'nested.c', 'objects.c', 'operations.c', 'oversubscribe.c', 'volumes.c', 'paths.c', 'paused.c', 'recover.c', 'registration.c', 'report_size.c', 'shortage.c', 'status.c', 'streams.c', 'validate.c'),
  include_directories: inc, dependencies: [auth_dep])
agent_dep = declare_dependency(link_with: agent_lib, include_directories: inc, dependencies: [auth_dep])
