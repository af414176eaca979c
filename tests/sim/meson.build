# SPDX-License-Identifier: Apache-2.0
# The real election and the real store in ZooKeeper, over the simulator's env.h, zk.h and zookeeper.h.
sim_driven_lib = static_library('meseta-sim-driven', files('../../src/io/replica/zookeeper/election.c', '../../src/io/replica/zookeeper/peers.c',
    '../../src/io/store/store.c', '../../src/io/replica/zookeeper/zk_url.c', '../../src/io/replica/zookeeper/zookeeper.c'),
  include_directories: inc, c_args: '-DSTEPS_ARE_NOT_COUNTED', dependencies: [wire_dep])
# The master's real JSON of its agents, for the service's list of nodes.
sim_views_lib = static_library('meseta-sim-views', files('../../src/daemons/masterd/views/v0.c', '../../src/daemons/api/v0_json.c',
    '../../src/daemons/api/v0_texts.c'),
  include_directories: inc, c_args: '-DSTEPS_ARE_NOT_COUNTED', dependencies: [master_dep])
sim_inc = [inc, include_directories('..')]
sim_lib = static_library('meseta-sim', files('agent_disk.c', 'agent_host.c', 'agent_look.c', 'checks.c', 'container.c', 'detector.c', 'disk.c',
  'executor.c', 'extremes.c', 'faults.c', 'framework.c', 'framework_act.c', 'framework_operate.c', 'jobs.c',
  'ledger_books.c', 'ledger_operations.c', 'ledger_offers.c', 'ledger_tasks.c', 'master_group.c', 'master_host.c',
  'master_look.c', 'master_store.c', 'net.c', 'operator.c', 'other_cluster.c', 'outages.c', 'pool.c', 'pool_table.c', 'process.c', 'promises.c', 'registry.c',
  'restore_books.c', 'restore_copies.c', 'restore_person.c', 'restore_users.c', 'restore_world.c', 'service_books.c', 'service_host.c', 'service_link.c', 'service_users.c',
  'shop_releases.c', 'shop_tasks.c', 'shop_users.c', 'shop_world.c', 'sim.c',
  'service_moves.c', 'service_nodes.c', 'service_restore.c', 'service_tasks.c', 'work_books.c', 'work_preempt.c', 'work_queue.c', 'work_users.c', 'zoo_client.c', 'zoo_server.c', 'zoo_tree.c',
  'zoo_wire.c', '../unit/master/invariants.c'),
  include_directories: sim_inc, dependencies: [master_dep, agent_dep, marathon_dep, group_dep], c_args: '-DSTEPS_ARE_NOT_COUNTED')
sim_group_dep = declare_dependency(include_directories: sim_inc, dependencies: [group_dep],
  link_with: static_library('meseta-sim-group', files('group_checks.c', 'group_disks.c', 'group_faults.c', 'group_world.c'),
    include_directories: sim_inc, dependencies: [group_dep], c_args: '-DSTEPS_ARE_NOT_COUNTED'))
sim_dep = declare_dependency(link_with: [sim_lib, sim_driven_lib, sim_views_lib], include_directories: sim_inc,
  dependencies: [master_dep, agent_dep, marathon_dep, group_dep])
programs += {'mesos-sim': {'sources': files('main.c'), 'dependencies': [sim_dep, sim_group_dep], 'install': false}}
