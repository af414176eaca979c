# SPDX-License-Identifier: Apache-2.0
test('clerk-rules', executable('test_clerk_rules', 'test_clerk_rules.c', link_with: account_lib, dependencies: [api_dep, cmocka_dep]),
  suite: 'unit')
