# SPDX-License-Identifier: Apache-2.0
marathon_world = static_library('test-marathon-world', 'world.c', 'world_master.c', 'world_nodes.c', 'copies.c', 'described.c', dependencies: [marathon_dep, cmocka_dep])
test('marathon-definition',
  executable('test_marathon_definition', 'test_definition.c', c_args: '-DDEFINITIONS="' + meson.current_source_dir() / 'definitions.json' + '"',
    dependencies: [marathon_dep, cmocka_dep]),
  suite: 'unit')
foreach name : ['autoscale', 'daemon', 'deployment', 'events', 'fields', 'forms', 'good', 'groups', 'headroom', 'health', 'history', 'jobs', 'lists', 'migrations', 'names', 'order', 'pods', 'preempt', 'random', 'runs', 'scaling', 'steps', 'troubles', 'volumes',
                'leader', 'leases', 'narrow', 'nodes', 'packing', 'published', 'restore', 'silent', 'stamps', 'sticky', 'trial', 'unique', 'withhold', 'yield']
  test('marathon-' + name, executable('test_marathon_' + name, 'test_' + name + '.c', link_whole: marathon_world,
      dependencies: [marathon_dep, cmocka_dep]),
    suite: 'unit', timeout: 120)
endforeach
foreach name : ['bad_agents', 'ingress', 'inspection', 'loss', 'job_troubles', 'doubt', 'description', 'drain', 'gone_volumes', 'live_volumes', 'volume_ports', 'older_state', 'older_work',
    'fair', 'plan', 'queue_random', 'void_orders', 'volume_users', 'chronos', 'job_rules', 'run_api', 'run_mail', 'run_place', 'run_rules', 'run_task', 'told', 'roles', 'runtime', 'releases', 'release_images', 'schedules', 'stacks', 'members', 'partitions', 'app_limits', 'owner_limits', 'queue_members', 'projects']
  test('marathon-' + name.replace('_', '-'),
    executable('test_marathon_' + name, 'test_' + name + '.c', link_whole: marathon_world, dependencies: [marathon_dep, cmocka_dep]),
    suite: 'unit', timeout: 120)
endforeach
test('marathon-users', executable('test_marathon_users', 'test_users.c', 'promises.c', 'tired.c', 'comeback.c', link_whole: marathon_world,
    dependencies: [marathon_dep, cmocka_dep]),
  suite: 'unit', timeout: 120)
test('marathon-task',
  executable('test_marathon_task', 'test_task.c', link_whole: marathon_world, c_args: '-DTASKS="' + meson.current_source_dir() / 'tasks.json' + '"',
    dependencies: [marathon_dep, cmocka_dep]),
  suite: 'unit')
test('marathon-rights',
  executable('test_marathon_rights', 'test_rights.c', link_whole: marathon_world,
    c_args: '-DCORE="' + meson.project_source_root() / 'src/core/marathon' + '"', dependencies: [marathon_dep, cmocka_dep]),
  suite: 'unit', timeout: 120)
test('marathon-cron', executable('test_marathon_cron', 'test_cron.c', dependencies: [marathon_dep, cmocka_dep]), suite: 'unit')
test('marathon-named-volumes',
  executable('test_marathon_named_volumes', 'test_named_volumes.c', link_whole: marathon_world, dependencies: [marathon_dep, cmocka_dep]),
  suite: 'unit', timeout: 120)
test('marathon-volume-moves',
  executable('test_marathon_volume_moves', 'test_volume_moves.c', link_whole: marathon_world, dependencies: [marathon_dep, cmocka_dep]),
  suite: 'unit', timeout: 120)
foreach name : ['ends', 'records', 'update', 'views']
  test('marathon-run-' + name,
    executable('test_marathon_run_' + name, 'test_run_' + name + '.c', link_whole: marathon_world, dependencies: [marathon_dep, cmocka_dep]),
    suite: 'unit', timeout: 120)
endforeach
