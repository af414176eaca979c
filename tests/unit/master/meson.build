# SPDX-License-Identifier: Apache-2.0
master_world = static_library('test-master-world', 'world.c', dependencies: [master_dep, cmocka_dep])
master_invariants = static_library('test-master-invariants', 'invariants.c', dependencies: [master_dep, cmocka_dep])
foreach name : ['accept', 'ended', 'life', 'large', 'launch', 'limits', 'group', 'id_ranges', 'maintenance', 'metrics', 'operator', 'quota', 'races', 'random', 'ranks', 'removal', 'operations',
                'duplicates', 'gpu_shares', 'obstacle', 'operations_random', 'orders', 'overlay', 'overload', 'owners', 'shares', 'silence', 'troubles']
  test('master-' + name,
    executable('test_master_' + name,
      files('test_' + name + '.c') + (name == 'random' ? files('snapshots.c') : []) +
        (name.startswith('operations') or name in ['accept', 'duplicates', 'obstacle', 'orders', 'overload'] ? files('scene.c') : []),
      link_whole: [master_world, master_invariants],
      dependencies: [master_dep, cmocka_dep] + (name in ['large', 'random'] ? [masterd_dep] : [])),
    timeout: name in ['accept', 'large', 'overload', 'random'] ? 300 : 30, # they are slow under sanitizers
    suite: 'unit')
endforeach
