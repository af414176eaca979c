# SPDX-License-Identifier: Apache-2.0
foreach name : ['endpoints', 'files', 'origin', 'prometheus', 'timing', 'v0_json']
  test('api-' + name, executable('test_api_' + name, 'test_' + name + '.c', link_whole: net_harness,
      dependencies: [api_dep, cmocka_dep]), suite: 'unit')
endforeach
