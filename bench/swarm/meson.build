# SPDX-License-Identifier: Apache-2.0
swarm_inc = [inc, include_directories('..')]
swarm_lib = static_library('meseta-swarm', files('agent.c', 'agent_task.c', 'behaviour.c', 'flags.c', 'framework.c',
  'join.c', 'link.c', 'node.c', 'report.c', 'stats.c', 'swarm.c', 'watch.c'),
  include_directories: swarm_inc, dependencies: [scheduler_dep, model_dep, auth_dep])
swarm_dep = declare_dependency(link_with: swarm_lib, include_directories: swarm_inc, dependencies: [scheduler_dep, model_dep, auth_dep])
# The first release installed it, so it is installed still.
programs += {'mesos-swarm': {'sources': files('main.c'), 'dependencies': [swarm_dep]}}
