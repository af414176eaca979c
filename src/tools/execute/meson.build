# SPDX-License-Identifier: Apache-2.0
execute_lib = static_library('meseta-execute', files('execute.c', 'execute_flags.c', 'execute_offers.c', 'execute_task.c'), include_directories: inc, dependencies: [scheduler_dep, model_dep, check_dep])
execute_dep = declare_dependency(link_with: execute_lib, include_directories: inc, dependencies: [scheduler_dep, model_dep, check_dep])
