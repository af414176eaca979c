# SPDX-License-Identifier: Apache-2.0
foreach name : ['json', 'recordio', 'message', 'message_json', 'decode', 'members']
  test('wire-' + name, executable('test_wire_' + name, 'test_' + name + '.c', dependencies: [wire_dep, cmocka_dep]),
    suite: 'unit')
endforeach
