# SPDX-License-Identifier: Apache-2.0
foreach name : ['query']
  test('dashboard-' + name, executable('test_dashboard_' + name, 'test_' + name + '.c', link_whole: net_harness,
      dependencies: [dashboard_dep, cmocka_dep]), suite: 'unit')
endforeach
