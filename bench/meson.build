# SPDX-License-Identifier: Apache-2.0
# One row per benchmark program. `make bench` runs bench/run, which runs all bench_NAME.py, and those programs that are
# called bench-NAME: each prints a table and, with --json=FILE, writes the same as JSON.
#   benches += {'bench-x': {'sources': files('x.c'), 'dependencies': [a_dep]}}
benches = {}
benches += {'task_bench': {'sources': files('task_bench.c'), 'dependencies': [scheduler_dep, model_dep]}}
benches += {'allocator_bench': {'sources': files('allocator_bench.c'), 'dependencies': [allocator_dep]}}
benches += {'health_bench': {'sources': files('health_bench.c'), 'dependencies': [base_dep]}}
benches += {'bench-machine': {'sources': files('machine_bench.c'), 'dependencies': [base_dep]}}
benches += {'bench-master': {'sources': files('master_bench.c'), 'dependencies': [masterd_dep]}}
benches += {'bench-endpoints': {'sources': files('endpoints_bench.c'), 'dependencies': [master_dep]}}
benches += {'bench-usage': {'sources': files('usage_bench.c'), 'dependencies': [store_dep, proto_dep, m_dep]}}
benches += {'bench-round': {'sources': files('round_bench.c', 'queue_cluster.c'), 'dependencies': [master_dep, marathon_dep]}}
benches += {'bench-pool': {'sources': files('pool_bench.c', 'queue_cluster.c'), 'dependencies': [master_dep, marathon_dep]}}
benches += {'replay_bench': {'sources': files('replay_bench.c', 'queue_cluster.c'), 'dependencies': [master_dep, marathon_dep]}}
benches += {'pack_bench': {'sources': files('pack_bench.c'), 'dependencies': [marathon_dep]}}
bench_needs = []
foreach name, parts : benches
  program = executable(name, parts['sources'], dependencies: parts['dependencies'], include_directories: inc)
  bench_needs += program
  if name == 'bench-round' # it checks what starts in each scene
    test('bench-round', program, args: ['--runs=200', '--users=10', '--agents=20', '--rounds=3'], suite: 'unit')
  elif name == 'replay_bench'
    test('bench-replay', find_program('test_replay.sh'), args: [program], suite: 'unit')
  endif
endforeach
foreach name, target : program_targets
  bench_needs += target
endforeach
bench_needs += slurm_commands # for bench_arrays.py
bench_needs += libmesos # for bench_jvm.py
bench_needs += libmesos_pages # for the packages of bench_outage.py
# All that `make bench` runs, without the tests: linking those takes long in a build that optimizes when it links.
alias_target('benchmarks', bench_needs)
