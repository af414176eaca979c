# SPDX-License-Identifier: Apache-2.0
# The JVM's binding. It needs the headers of a JDK to be built, and no JVM to be linked with.
jdk = get_option('jdk') / 'include'
has_jni = get_option('jvm').require(import('fs').exists(jdk / 'jni.h'),
  error_message: jdk / 'jni.h is missing; the package default-jdk-headless has it').allowed()
# The code that parses foreign bytes, for its fuzz target.
jvm_raw_dep = declare_dependency(sources: files('future.c', 'journal.c', 'raw.c'), dependencies: [wire_dep, dependency('threads')])
if has_jni
  libmesos_sources += files('callback.c', 'driver.c', 'executor.c', 'future.c', 'journal.c', 'journal_local.c', 'journal_zookeeper.c', 'local.c',
    'log.c', 'loop.c', 'mesos.c', 'raw.c', 'scheduler.c', 'scheduler_calls.c', 'session.c', 'state.c', 'storage_local.c', 'storage_zookeeper.c',
    'vm.c', 'zk_queue.c')
  libmesos_deps += store_dep
  libmesos_deps += declare_dependency(compile_args: ['-isystem', jdk, '-isystem', jdk / 'linux'])
  # For its test.
  shared_module('left-out', 'left_out.c')
else
  libmesos_sources += files('left_out.c')
  # Makefile looks for this file.
  configure_file(output: 'left-out', configuration: {})
endif
summary('binding for the JVM', has_jni, section: 'libmesos')
