# SPDX-License-Identifier: Apache-2.0
env_lib = static_library('meseta-env', files(
    'become.c',
    'busy.c',
    'child.c',
    'child_clone.c',
    'child_exec.c',
    'discover.c',
    'env.c',
    'heap.c',
    'input.c',
    'line_queue.c',
    'log_file.c',
    'machine.c',
    'names.c',
    'own_address.c',
    'program.c',
    'service.c',
    'signals.c',
    'task_process.c',
    'users.c',
    'work.c',
  ), include_directories: inc, dependencies: [base_dep, uv_dep])
env_dep = declare_dependency(link_with: env_lib, include_directories: inc, dependencies: [base_dep, uv_dep])
