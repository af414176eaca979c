# SPDX-License-Identifier: Apache-2.0
test('slurm-parts', executable('test_slurm_parts', 'test_parts.c', dependencies: [slurm_dep, cmocka_dep]), suite: 'unit')
test('slurm-submit', executable('test_slurm_submit', 'test_submit.c', dependencies: [slurm_dep, cmocka_dep]), suite: 'unit')
test('slurm-link', executable('test_slurm_link', 'test_link.c', dependencies: [slurm_node_dep, cmocka_dep]), suite: 'unit')
