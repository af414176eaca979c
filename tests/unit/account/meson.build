# SPDX-License-Identifier: Apache-2.0
test('clerk', executable('test_clerk', 'test_clerk.c', dependencies: [account_dep, cmocka_dep]),
  suite: 'unit')
