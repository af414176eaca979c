# SPDX-License-Identifier: Apache-2.0
# The command `mesos`. What reads the catalogue is a library of its own, for the fuzz target.
package_lib = static_library('meseta-package', files(
  'frame/cli_spelling.c', 'package/package.c', 'package/package_checks.c', 'package/package_group.c', 'package/package_options.c'),
  include_directories: inc, dependencies: [wire_dep])
package_dep = declare_dependency(link_with: package_lib, include_directories: inc, dependencies: [wire_dep])
# So are the times of logs, and forwarded ports.
values_lib = static_library('meseta-cli-values', files('app/log_moment.c', 'app/forward_port.c'), include_directories: inc, dependencies: [compose_dep])
cli_values_dep = declare_dependency(link_with: values_lib, include_directories: inc, dependencies: [compose_dep, notes_dep])
# So is what reads the backup of a cluster.
contents_deps = [backup_dep, access_dep, membership_dep, dependency('libcrypto')]
contents_lib = static_library('meseta-contents', files('cluster/backup/archive.c', 'cluster/backup/contents.c'), include_directories: inc, dependencies: contents_deps)
contents_dep = declare_dependency(link_with: contents_lib, include_directories: inc, dependencies: contents_deps)
command_deps = [remote_dep, cli_values_dep, contents_dep, compose_dep, backup_dep, access_dep, settings_dep, package_dep]
command_lib = static_library('meseta-command', files(
  'cli_groups.c',
  'app/cli_app_change.c', 'app/cli_app_deploy.c', 'app/cli_app_diff.c', 'app/cli_app_exec.c', 'app/cli_app_forward.c',
  'app/cli_app_image.c', 'app/cli_app_logs.c', 'app/cli_app_preview.c', 'app/cli_app_rollback.c', 'app/cli_app_run.c',
  'app/cli_app_stats.c', 'app/cli_app_versions.c', 'app/cli_app_warnings.c', 'app/cli_app_watch.c', 'app/cli_apps.c', 'app/cli_compose.c',
  'app/cli_app_stop.c', 'app/cli_pods.c', 'app/cli_ports.c', 'app/ingress_apps.c',
  'app/stack/stack_commands.c', 'app/stack/stack_deploy.c', 'app/stack/stack_names.c',
  'app/stack/stack_release.c', 'app/stack/stack_rollback.c', 'app/stack/stack_uploads.c',
  'auth/cli_auth.c',
  'cluster/cli_authority.c', 'cluster/cli_settings.c', 'cluster/cli_tokens.c', 'cluster/test_alert.c',
  'cluster/backup/local_settings.c', 'cluster/backup/recover.c', 'cluster/backup/restore.c', 'cluster/backup/save.c',
  'cluster/backup/schedule.c', 'cluster/backup/successor.c', 'cluster/backup/traces.c',
  'cluster/group/cli_backup.c', 'cluster/group/cli_group.c', 'cluster/group/cli_loss.c', 'cluster/group/cli_restore.c',
  'cluster/join/cli_adopt.c', 'cluster/join/cli_in_place.c', 'cluster/join/cli_join.c', 'cluster/join/cli_join_again.c',
  'cluster/join/cli_join_alone.c', 'cluster/join/cli_join_ask.c', 'cluster/join/cli_join_folder.c', 'cluster/join/cli_join_services.c',
  'cluster/join/cli_leave.c', 'cluster/join/cli_lock.c', 'cluster/join/cli_lock_check.c', 'cluster/join/cli_lock_logins.c',
  'cluster/join/cli_lock_undo.c', 'cluster/join/cli_login.c', 'cluster/join/cli_readdress.c', 'cluster/join/cli_restore_members.c',
  'cluster/join/defaults.c', 'cluster/join/founding.c', 'cluster/join/own_host.c',
  'config/cli_config_command.c',
  'dashboard/browser_ports.c', 'dashboard/browser_watch.c', 'dashboard/cli_dashboard.c',
  'frame/cli_commands.c', 'frame/cli_completion.c', 'frame/cli_help.c', 'frame/cli_io.c', 'frame/cli_lines.c', 'frame/cli_main.c',
  'frame/cli_output.c', 'frame/cli_story.c',
  'frame/shared/browser_users.c', 'frame/shared/cli_admin.c', 'frame/shared/cli_app_failure.c', 'frame/shared/cli_app_file.c',
  'frame/shared/cli_app_places.c', 'frame/shared/cli_app_tasks.c', 'frame/shared/cli_app_wait.c', 'frame/shared/cli_exec.c',
  'frame/shared/cli_hide.c', 'frame/shared/cli_owner.c', 'frame/shared/cli_run_words.c', 'frame/shared/cli_spread.c',
  'frame/shared/cli_stakes.c', 'frame/shared/cli_task_find.c', 'frame/shared/cli_task_logs.c', 'frame/shared/cli_task_table.c',
  'frame/shared/stack_find.c',
  'framework/cli_frameworks.c',
  'image/cli_images.c',
  'ingress/ingress_commands.c',
  'job/cli_job_commands.c', 'job/cli_jobs.c', 'job/cli_run_dependents.c', 'job/cli_run_endings.c', 'job/cli_run_fetch.c',
  'job/cli_run_logs.c', 'job/cli_run_remote.c', 'job/cli_run_report.c', 'job/cli_run_submit.c', 'job/cli_run_upload.c',
  'job/cli_run_wait.c', 'job/cli_runs.c',
  'job/ssh/notebook.c', 'job/ssh/notebook_relay.c', 'job/ssh/ssh_client.c', 'job/ssh/ssh_job.c',
  'move/cli_move.c', 'move/cli_move_flags.c', 'move/cli_move_look.c', 'move/cli_move_plan.c', 'move/cli_move_rights.c',
  'move/cli_move_settings.c', 'move/cli_move_tasks.c',
  'node/cli_agents.c', 'node/cli_drain.c', 'node/cli_machines.c', 'node/cli_maintenance.c', 'node/cli_rests.c', 'node/node_change.c',
  'node/node_commands.c', 'node/node_gpus.c', 'node/node_remove.c', 'node/node_show.c',
  'package/cli_package_accounts.c', 'package/cli_package_changes.c', 'package/cli_package_checks.c', 'package/cli_package_endings.c',
  'package/cli_package_get.c', 'package/cli_package_needs.c', 'package/cli_package_probe.c', 'package/cli_package_remove.c',
  'package/cli_package_update.c', 'package/cli_package_warnings.c', 'package/cli_packages.c',
  'queue/cli_queue.c',
  'role/cli_roles.c',
  'secret/secret_commands.c', 'secret/secret_input.c', 'secret/secret_users.c',
  'status/cli_cluster.c', 'status/cli_events.c', 'status/cli_status.c', 'status/cli_usage.c', 'status/inquiry_machines.c',
  'status/inquiry_quorums.c', 'status/inquiry_service.c', 'status/inquiry_tasks.c', 'status/may_stop.c', 'status/roll_call.c',
  'status/service_list.c',
  'task/cli_task_files.c', 'task/cli_task_io.c', 'task/cli_tasks.c',
  'user/cli_accounts.c', 'user/cli_invite.c', 'user/cli_projects.c',
  'volume/volume_archive.c', 'volume/volume_ask.c', 'volume/volume_backups.c', 'volume/volume_change.c', 'volume/volume_commands.c',
  'volume/volume_list.c', 'volume/volume_move.c', 'volume/volume_transfer.c'),
  include_directories: inc, dependencies: command_deps)
command_dep = declare_dependency(link_with: command_lib, include_directories: inc, dependencies: command_deps)
