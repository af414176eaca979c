# SPDX-License-Identifier: Apache-2.0
marathon_sources = files(
  'doc.c', 'environment.c', 'events.c', 'failures.c', 'freed.c', 'group.c',
  'adopt.c', 'app.c', 'autoscale.c', 'change.c', 'check.c', 'constraint.c', 'daemon.c', 'definition.c', 'definition_check.c', 'deployment.c', 'deployment_store.c',
  'health.c', 'history.c', 'id.c', 'inherit.c', 'instance.c', 'marathon.c', 'neighbours.c', 'offers.c', 'old_forms.c', 'plan.c', 'pod_check.c',
  'pod_definition.c', 'pod_launch.c', 'pod_tasks.c', 'readiness.c', 'refusal.c', 'reservation.c', 'rest.c', 'rest_apps.c',
  'rest_groups.c', 'rest_more.c', 'rest_pods.c', 'rest_query.c', 'rest_tasks.c', 'revive.c', 'roles.c', 'rollout.c', 'room.c', 'secret.c', 'selector.c', 'settle.c',
  'show.c', 'show_pods.c', 'spec.c', 'status.c', 'steps.c', 'store.c', 'subscribers.c', 'task.c', 'unused.c', 'volume.c', 'warnings.c', 'yield.c')
# DNS and load balancers
marathon_sources += files('dns.c', 'endpoints.c', 'names.c', 'names_text.c')
# Jobs
marathon_sources += files('cron.c', 'job.c', 'job_chronos.c', 'job_definition.c', 'job_run.c', 'job_show.c', 'job_store.c', 'repetition.c',
  'rest_chronos.c', 'rest_jobs.c', 'zone.c')
# Submitted runs and arrays
marathon_sources += files('batch.c', 'batch_definition.c', 'batch_element.c', 'batch_place.c', 'batch_show.c', 'batch_store.c', 'batch_task.c',
  'batch_wait.c', 'indices.c', 'rest_runs.c')
marathon_lib = static_library('meseta-marathon', marathon_sources, marathon_shapes[0], include_directories: inc, dependencies: [allocator_dep, model_dep])
marathon_dep = declare_dependency(link_with: marathon_lib, include_directories: inc, dependencies: [allocator_dep, model_dep])
