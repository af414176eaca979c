# SPDX-License-Identifier: Apache-2.0
foreach name : ['flags', 'gate', 'link', 'roles']
  test('masterd-' + name, executable('test_masterd_' + name, 'test_' + name + '.c', '../net/harness.c', '../master/invariants.c',
      dependencies: [masterd_dep, cmocka_dep]), suite: 'unit')
endforeach
