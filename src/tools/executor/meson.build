# SPDX-License-Identifier: Apache-2.0
executor_lib = static_library('meseta-executor', files('agent_call.c', 'pod.c', 'pod_check.c', 'pod_end.c', 'pod_kill.c', 'pod_launch.c', 'pod_wait.c'),
  include_directories: inc, dependencies: [check_dep, client_dep, model_dep])
executor_dep = declare_dependency(link_with: executor_lib, include_directories: inc, dependencies: [check_dep, client_dep, model_dep])
