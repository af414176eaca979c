# SPDX-License-Identifier: Apache-2.0
client_lib = static_library('meseta-client', files('backoff.c', 'contact.c', 'executor.c', 'executor_environment.c', 'poster.c', 'stream.c'), include_directories: inc, dependencies: [net_dep, wire_dep])
client_dep = declare_dependency(link_with: client_lib, include_directories: inc, dependencies: [net_dep, wire_dep])
# Schedulers look for their master; executors are told of their agent, and need no ZooKeeper.
scheduler_lib = static_library('meseta-scheduler', files('calls.c', 'reporter.c', 'scheduler.c'), include_directories: inc, dependencies: [client_dep, election_dep])
scheduler_dep = declare_dependency(link_with: scheduler_lib, include_directories: inc, dependencies: [client_dep, election_dep])
