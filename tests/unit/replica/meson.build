# SPDX-License-Identifier: Apache-2.0
test('election', executable('test_election', 'test_election.c', dependencies: [election_dep, cmocka_dep]), suite: 'unit')
test('zk-url', executable('test_zk_url', 'test_zk_url.c', dependencies: [zk_dep, cmocka_dep]), suite: 'unit')
# Run by tests/system/test_registry_zookeeper.py, which has a ZooKeeper.
executable('test_store_zookeeper', 'test_zookeeper.c', dependencies: [replica_dep, cmocka_dep])
test('zk-servers', executable('test_zk_servers', 'test_zk_servers.c', dependencies: [zk_dep, cmocka_dep]), suite: 'unit')
test('member-names', executable('test_member_names', 'test_member_names.c', dependencies: [replica_dep, cmocka_dep]), suite: 'unit')
test('member', executable('test_member', 'test_member.c', dependencies: [replica_dep, cmocka_dep]), suite: 'unit', timeout: 120)
test('member-links', executable('test_member_links', 'test_member_links.c', dependencies: [replica_dep, cmocka_dep]), suite: 'unit', timeout: 120)
