# SPDX-License-Identifier: Apache-2.0
test('store', executable('test_store', 'test_store.c', dependencies: [store_dep, cmocka_dep]), suite: 'unit')
test('store-later', executable('test_store_later', 'test_later.c', dependencies: [store_dep, cmocka_dep]), suite: 'unit')
test('store-threaded', executable('test_store_threaded', 'test_threaded.c', dependencies: [store_dep, cmocka_dep]),
  suite: 'unit')
test('sqlite-file', executable('test_sqlite_file', 'test_sqlite_file.c', dependencies: [store_dep, cmocka_dep]),
  suite: 'unit')
test('store-sums', executable('test_store_sums', 'test_sums.c', dependencies: [store_dep, cmocka_dep]), suite: 'unit')
test('ended', executable('test_ended', 'test_ended.c', dependencies: [store_dep, proto_dep, m_dep, cmocka_dep]), suite: 'unit')
