# SPDX-License-Identifier: Apache-2.0
# The command `mesos`. What reads its configuration is a part of its own, for the fuzz target.
toml_lib = static_library('meseta-toml', files('cli_toml.c'), include_directories: inc, dependencies: [base_dep])
toml_dep = declare_dependency(link_with: toml_lib, include_directories: inc, dependencies: [base_dep])
config_lib = static_library('meseta-config', files('cli_config.c'), include_directories: inc, dependencies: [toml_dep])
config_dep = declare_dependency(link_with: config_lib, include_directories: inc, dependencies: [toml_dep])
# So is what reads the catalogue.
package_lib = static_library('meseta-package', files('packages/package.c', 'packages/package_checks.c', 'packages/package_group.c', 'packages/package_options.c'),
  include_directories: inc, dependencies: [wire_dep])
package_dep = declare_dependency(link_with: package_lib, include_directories: inc, dependencies: [wire_dep])
# So are what reads definitions, and what finds the executors' notes. marathon_dep has the shapes of the fields.
document_deps = [dependency('yaml-0.1'), marathon_dep]
document_lib = static_library('meseta-document', files('document/document.c', 'document/document_types.c', 'document/document_yaml.c'),
  include_directories: inc, dependencies: document_deps)
document_dep = declare_dependency(link_with: document_lib, include_directories: inc, dependencies: document_deps)
compose_deps = [document_dep, dependency('libcrypto')]
compose_lib = static_library('meseta-compose', files(
  'compose/app_lifecycle.c', 'compose/app_mounts.c', 'compose/app_network.c', 'compose/apps.c', 'compose/compose.c', 'compose/disk.c',
  'compose/keys.c', 'compose/merge.c', 'compose/model.c', 'compose/nodes.c', 'compose/normalize.c', 'compose/short_forms.c',
  'compose/uploads.c', 'compose/values.c', 'compose/variables.c'), include_directories: inc, dependencies: compose_deps)
compose_dep = declare_dependency(link_with: compose_lib, include_directories: inc, dependencies: compose_deps)
notes_lib = static_library('meseta-notes', files('cli_notes.c'), include_directories: inc, dependencies: [base_dep])
notes_dep = declare_dependency(link_with: notes_lib, include_directories: inc, dependencies: [base_dep])
# So are the times of logs, and forwarded ports.
values_lib = static_library('meseta-cli-values', files('cli_times.c', 'service/forward_port.c'), include_directories: inc, dependencies: [compose_dep])
cli_values_dep = declare_dependency(link_with: values_lib, include_directories: inc, dependencies: [compose_dep])
# So is what reads the backup of a cluster.
contents_deps = [backup_dep, access_dep, membership_dep, dependency('libcrypto')]
contents_lib = static_library('meseta-contents', files('backup/archive.c', 'backup/contents.c'), include_directories: inc, dependencies: contents_deps)
contents_dep = declare_dependency(link_with: contents_lib, include_directories: inc, dependencies: contents_deps)
command_deps = [cli_values_dep, contents_dep, compose_dep, notes_dep, backup_dep, access_dep, settings_dep, config_dep, package_dep, client_dep, election_dep, auth_dep, env_dep, curl_dep, cc.find_library('m')]
command_lib = static_library('meseta-command', files(
  'cli_agents.c', 'cli_auth.c', 'cli_cluster.c', 'cli_commands.c', 'cli_completion.c', 'cli_config_command.c', 'cli_events.c',
  'cli_find.c', 'cli_frameworks.c', 'cli_group.c', 'cli_help.c', 'cli_http.c', 'cli_warning_codes.c', 'cli_images.c', 'cli_installed.c', 'cli_io.c',
  'cli_main.c', 'cli_maintenance.c', 'cli_master.c', 'cli_membership.c', 'cli_output.c', 'cli_race.c', 'cli_roles.c', 'cli_sandbox.c',
  'cli_lines.c', 'cli_progress.c', 'cli_story.c', 'cli_stakes.c', 'cli_backup.c', 'cli_drain.c', 'cli_restore.c',
  'cli_task_files.c', 'cli_task_io.c', 'cli_tasks.c', 'cli_text.c', 'cli_usage.c', 'cli_walk.c',
  'access/cli_access.c', 'access/cli_accounts.c', 'access/cli_authority.c', 'access/cli_machines.c', 'access/cli_spread.c',
  'access/cli_login_token.c', 'access/cli_owner.c', 'access/cli_projects.c', 'access/cli_settings.c', 'access/cli_tokens.c',
  'backup/local_settings.c', 'backup/recover.c', 'backup/restore.c', 'backup/save.c', 'backup/schedule.c', 'backup/successor.c',
  'join/cli_join.c', 'join/cli_join_alone.c', 'join/cli_join_ask.c',
  'join/cli_join_folder.c', 'join/cli_join_services.c', 'join/cli_leave.c',
  'join/founding.c', 'join/cli_join_again.c', 'join/cli_restore_members.c',
  'join/cli_login.c', 'join/defaults.c', 'join/cli_adopt.c',
  'join/cli_in_place.c', 'join/cli_lock.c', 'join/cli_lock_check.c', 'join/cli_lock_undo.c',
  'join/cli_lock_logins.c', 'join/cli_readdress.c', 'join/own_host.c',
  'node/node_change.c', 'node/node_commands.c', 'node/node_gpus.c', 'node/node_remove.c', 'node/node_show.c', 'node/node_survey.c',
  'browser/browser_ports.c', 'browser/browser_users.c', 'browser/browser_watch.c', 'browser/cli_dashboard.c', 'browser/cli_invite.c',
  'compose/cli_compose.c',
  'ssh/notebook.c', 'ssh/notebook_relay.c', 'ssh/ssh_client.c', 'ssh/ssh_job.c',
  'move/cli_move.c', 'move/cli_move_flags.c', 'move/cli_move_look.c', 'move/cli_move_plan.c', 'move/cli_move_rights.c',
  'move/cli_move_settings.c', 'move/cli_move_tasks.c',
  'status/cli_status.c', 'status/may_stop.c', 'status/roll_call.c', 'status/service_list.c', 'status/test_alert.c',
  'status/inquiry_machines.c', 'status/inquiry_quorums.c', 'status/inquiry_service.c', 'status/inquiry_tasks.c',
  'packages/cli_package_changes.c', 'packages/cli_package_get.c', 'packages/cli_package_needs.c', 'packages/cli_package_remove.c',
  'packages/cli_package_accounts.c', 'packages/cli_package_warnings.c',
  'packages/cli_package_checks.c', 'packages/cli_package_endings.c', 'packages/cli_package_probe.c', 'packages/cli_package_update.c', 'packages/cli_packages.c',
  'cli_log.c', 'service/cli_app_change.c', 'service/cli_app_diff.c', 'service/cli_app_exec.c', 'service/cli_app_failure.c',
  'service/cli_app_run.c', 'service/cli_app_forward.c', 'service/cli_app_stats.c', 'stack/stack_stop.c', 'cli_timed_log.c',
  'service/cli_app_file.c', 'service/cli_app_image.c', 'service/cli_app_logs.c', 'service/cli_app_places.c', 'service/cli_app_preview.c',
  'service/cli_app_tasks.c', 'service/cli_app_versions.c', 'service/cli_app_watch.c',
  'stack/stack_commands.c', 'stack/stack_deploy.c', 'stack/stack_find.c', 'stack/stack_images.c', 'stack/stack_names.c',
  'stack/stack_rollback.c', 'stack/stack_uploads.c',
  'service/cli_app_deploy.c', 'service/cli_app_rollback.c', 'service/cli_app_wait.c', 'service/cli_app_warnings.c',
  'service/cli_job_commands.c', 'service/cli_service.c',
  'service/cli_apps.c', 'service/cli_jobs.c', 'service/cli_loss.c', 'service/cli_pods.c', 'service/cli_ports.c', 'service/cli_queue.c', 'service/cli_rests.c',
  'service/cli_run_dependents.c', 'service/cli_run_endings.c', 'service/cli_run_logs.c', 'service/cli_run_remote.c', 'service/cli_run_report.c', 'service/cli_run_wait.c', 'service/cli_run_words.c',
  'service/cli_run_fetch.c', 'service/cli_run_upload.c',
  'secret/secret_ask.c', 'secret/secret_commands.c', 'secret/secret_input.c', 'secret/secret_users.c',
  'ingress/ingress_apps.c', 'ingress/ingress_commands.c',
  'volume/volume_archive.c', 'volume/volume_ask.c', 'volume/volume_backups.c', 'volume/volume_change.c',
  'volume/volume_commands.c', 'volume/volume_list.c',
  'volume/volume_move.c', 'volume/volume_transfer.c',
  'service/cli_run_submit.c', 'service/cli_runs.c'), include_directories: inc, dependencies: command_deps)
command_dep = declare_dependency(link_with: command_lib, include_directories: inc, dependencies: command_deps)
