# SPDX-License-Identifier: Apache-2.0
foreach name : ['accept', 'ended', 'life', 'large', 'launch', 'limits', 'group', 'maintenance', 'metrics', 'operator', 'quota', 'races', 'random', 'removal', 'operations',
                'operations_random', 'orders', 'overload', 'shares']
  test('master-' + name,
    executable('test_master_' + name,
      files('test_' + name + '.c', 'world.c', 'invariants.c') + (name == 'random' ? files('snapshots.c') : []) +
        (name.startswith('operations') or name in ['accept', 'orders', 'overload'] ? files('scene.c') : []),
      dependencies: [master_dep, cmocka_dep] + (name in ['large', 'random'] ? [masterd_dep] : [])),
    timeout: name in ['accept', 'large', 'overload', 'random'] ? 300 : 30, # they are slow under sanitizers
    suite: 'unit')
endforeach
