# SPDX-License-Identifier: Apache-2.0
test('sim-jobs', executable('test_sim_jobs', 'test_jobs.c', dependencies: [sim_dep, cmocka_dep]), suite: 'unit')
# Fixed seeds, so that each build is tried on the same clusters; `make sim SEEDS=100000` runs any number.
sanitized = get_option('b_sanitize') != 'none'
test('sim-seeds', program_targets['mesos-sim'], suite: 'unit', timeout: 600,
  args: ['--first=1', sanitized ? '--seeds=20' : '--seeds=40'])
test('sim-more-seeds', program_targets['mesos-sim'], suite: 'long', timeout: 600, args: ['--first=41', '--seeds=160'])
test('sim-replay', program_targets['mesos-sim'], suite: 'unit', timeout: 600,
  args: ['--first=2001', sanitized ? '--seeds=2' : '--seeds=10', '--replay'])
test('sim-groups', program_targets['mesos-sim'], suite: 'unit', timeout: 600,
  args: ['--groups', sanitized ? '--seeds=100' : '--seeds=300'])
test('sim-groups-replay', program_targets['mesos-sim'], suite: 'unit', timeout: 600,
  args: ['--groups', '--first=2001', '--seeds=10', '--replay'])
