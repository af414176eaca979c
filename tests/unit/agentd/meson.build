# SPDX-License-Identifier: Apache-2.0
foreach name : ['flags', 'gate']
  test('agentd-' + name, executable('test_agentd_' + name, 'test_' + name + '.c', link_whole: net_harness,
      dependencies: [agentd_dep, cmocka_dep]), suite: 'unit')
endforeach
