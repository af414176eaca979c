# SPDX-License-Identifier: Apache-2.0
foreach name : ['flags', 'gate', 'link', 'roles', 'usage']
  test('masterd-' + name, executable('test_masterd_' + name, 'test_' + name + '.c', link_whole: [net_harness, master_invariants],
      dependencies: [masterd_dep, cmocka_dep]), suite: 'unit')
endforeach
