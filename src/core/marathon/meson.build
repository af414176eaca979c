# SPDX-License-Identifier: Apache-2.0
# The rooms in their order (README.md), and then the files that join them.
marathon_sources = []
marathon_sources += files('definition/check.c', 'definition/constraint.c', 'definition/definition.c', 'definition/definition_check.c',
  'definition/doc.c', 'definition/id.c', 'definition/job_app.c', 'definition/old_forms.c', 'definition/pod_check.c',
  'definition/pod_definition.c', 'definition/rollout.c', 'definition/secret.c', 'definition/selector.c', 'definition/spec.c',
  'definition/times.c', 'definition/volume.c')
marathon_sources += files('state/event.c', 'state/rest.c', 'state/state.c', 'state/stored.c')
marathon_sources += files('instances/app.c', 'instances/environment.c', 'instances/events.c', 'instances/failures.c', 'instances/fit.c',
  'instances/freed.c', 'instances/health.c', 'instances/inherit.c', 'instances/instance.c', 'instances/instance_store.c',
  'instances/instances.c', 'instances/offers.c', 'instances/outcome.c', 'instances/placing.c', 'instances/pod_launch.c',
  'instances/pod_tasks.c', 'instances/queue.c', 'instances/readiness.c', 'instances/refusal.c', 'instances/reservation.c',
  'instances/reservation_found.c',
  'instances/reservation_gone.c',
  'instances/reservation_kept.c',
  'instances/reservation_user.c',
  'instances/reservation_make.c', 'instances/reservation_offered.c', 'instances/room.c', 'instances/status.c', 'instances/task.c',
  'instances/task_checks.c', 'instances/unused.c', 'instances/versions.c', 'instances/yield.c')
marathon_sources += files('instances/delay_store.c', 'instances/health_store.c')
marathon_sources += files('instances/blame.c', 'instances/blame_pace.c', 'instances/blame_place.c', 'instances/blame_show.c', 'instances/blame_store.c')
marathon_sources += files('instances/loss.c')
marathon_sources += files('instances/silent.c', 'instances/spread.c', 'instances/sticky.c', 'instances/vacancy.c')
marathon_sources += files('instances/closing.c', 'instances/doubt.c', 'instances/presence.c')
marathon_sources += files('instances/moved.c', 'instances/node_list.c', 'instances/nodes.c', 'instances/nodes_show.c')
marathon_sources += files('names/dns.c', 'names/dns_kept.c', 'names/names.c', 'names/names_text.c')
marathon_sources += files('apps/apps.c', 'apps/autoscale.c', 'apps/change.c', 'apps/daemon.c', 'apps/deployed.c', 'apps/deployed_store.c',
  'apps/deployed_tasks.c', 'apps/deployment.c', 'apps/deployment_store.c', 'apps/endpoints.c', 'apps/events.c', 'apps/group.c',
  'apps/history.c', 'apps/neighbours.c', 'apps/plan.c', 'apps/rest_apps.c', 'apps/rest_change.c', 'apps/rest_deployments.c',
  'apps/rest_groups.c', 'apps/rest_pods.c', 'apps/rest_tasks.c', 'apps/settle.c', 'apps/show.c', 'apps/show_pods.c', 'apps/steps.c',
  'apps/subscribers.c', 'apps/volume_warnings.c', 'apps/warnings.c')
marathon_sources += files('apps/move.c', 'apps/move_order.c', 'apps/rest_drains.c', 'apps/rest_group_guards.c')
marathon_sources += files('jobs/cron.c', 'jobs/job.c', 'jobs/job_chronos.c', 'jobs/job_definition.c', 'jobs/job_run.c', 'jobs/job_show.c',
  'jobs/job_store.c', 'jobs/job_wait.c', 'jobs/repetition.c', 'jobs/rest_chronos.c', 'jobs/rest_jobs.c', 'jobs/zone.c')
marathon_sources += files('runs/indices.c', 'runs/rest_runs.c', 'runs/run.c', 'runs/run_definition.c', 'runs/run_element.c',
  'runs/run_owner.c', 'runs/run_place.c', 'runs/run_queue.c', 'runs/run_show.c', 'runs/run_store.c', 'runs/run_task.c', 'runs/run_wait.c')
marathon_sources += files('runs/run_executors.c', 'runs/run_fate.c', 'runs/run_limits.c', 'runs/run_search.c', 'runs/run_summary.c', 'runs/run_update.c')
marathon_sources += files('runs/queue_arrival.c', 'runs/queue_booking.c', 'runs/queue_forecast.c', 'runs/queue_plan.c', 'runs/queue_round.c',
  'runs/queue_share.c', 'runs/queue_sieve.c', 'runs/queue_site.c', 'runs/queue_turn.c', 'runs/rest_shares.c')
marathon_sources += files('instances/age.c', 'instances/orphans.c', 'apps/apps_restore.c', 'jobs/job_restore.c', 'runs/run_restore.c', 'restore.c')
marathon_sources += files('definition/maker.c', 'state/asker.c', 'state/outline.c', 'instances/member.c', 'apps/rest_handover.c', 'apps/rest_rights.c')
marathon_sources += files('state/findings.c', 'instances/blame_troubles.c', 'apps/watch.c', 'jobs/job_troubles.c', 'runs/run_troubles.c',
  'inspection.c', 'stakes.c', 'state/former.c')
marathon_sources += files('adopt.c', 'marathon.c', 'principal.c', 'rest_query.c', 'roles.c', 'routes.c', 'store.c')
marathon_sources += files('apps/rest_rollout.c', 'openapi.c', 'operations.c', 'schema.c')
marathon_lib = static_library('meseta-marathon', marathon_sources, marathon_shapes[0], marathon_api_sources, include_directories: inc, dependencies: [allocator_dep, auth_dep, model_dep])
marathon_dep = declare_dependency(link_with: marathon_lib, sources: marathon_api_headers, include_directories: inc, dependencies: [allocator_dep, auth_dep, model_dep])
