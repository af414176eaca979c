# SPDX-License-Identifier: Apache-2.0
foreach name : ['causes', 'figures', 'resources', 'laws', 'validate', 'operation', 'secrets', 'task_details', 'image_runtime', 'trouble', 'alerts', 'node_name']
  test('model-' + name, executable('test_model_' + name, 'test_' + name + '.c', dependencies: [model_dep, cmocka_dep]),
    suite: 'unit')
endforeach
