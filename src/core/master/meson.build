# SPDX-License-Identifier: Apache-2.0
master_lib = static_library('meseta-master', files('absent.c', 'accept.c', 'admission.c', 'admission_check.c', 'agent_owners.c', 'agents.c', 'authorize.c', 'calls.c', 'cluster.c', 'descriptions.c', 'duplicates.c', 'events.c', 'generations.c',
  'clocks.c', 'migrations.c', 'gpu_shares.c',
  'framework_owners.c', 'frameworks.c', 'gpus.c', 'id_ranges.c', 'inverse.c', 'labels.c', 'launch_group.c', 'launch_secrets.c', 'limits.c', 'maintenance.c', 'master.c', 'member_limits.c', 'metrics.c', 'offers.c', 'operator.c', 'order_book.c', 'orders.c', 'overlay.c', 'probes.c', 'quantities.c', 'quota.c', 'reconcile.c', 'registry.c', 'removal.c', 'report_size.c', 'reregister.c', 'services.c', 'silence.c', 'tasks.c', 'teardown.c', 'troubles.c', 'validate.c', 'weights.c', 'operate.c', 'operations.c'),
  include_directories: inc, dependencies: [auth_dep, allocator_dep, rollout_dep, dependency('zlib')])
master_dep = declare_dependency(link_with: master_lib, include_directories: inc, dependencies: [auth_dep, allocator_dep, rollout_dep, dependency('zlib')])
