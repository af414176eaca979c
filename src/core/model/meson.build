# SPDX-License-Identifier: Apache-2.0
model_lib = static_library('meseta-model',
  files('attributes.c', 'broken_parts.c', 'causes.c', 'check_kind.c', 'cluster_id.c', 'container.c', 'figures.c', 'firewalls.c', 'framework.c', 'gpu_report.c', 'hard_limits.c', 'id_range.c', 'image_runtime.c', 'intern.c', 'job_mail.c', 'node_access.c', 'node_name.c', 'oci_rules.c', 'operation.c', 'overlay.c', 'project.c', 'resource_kind.c', 'resource_name.c', 'resource_parse.c', 'stored_secret.c',
    'resource_proto.c', 'resource_text.c', 'resource_validate.c', 'resource_views.c', 'resources.c', 'secrets.c', 'sentences.c',
    'task_details.c', 'task_message.c', 'task_start.c', 'task_state.c', 'trouble.c', 'trouble_alerts.c', 'trouble_causes.c', 'trouble_json.c', 'trouble_machine.c', 'validate.c', 'validate_group.c', 'validate_operation.c', 'validate_task.c', 'value.c',
    'migration.c', 'published_port.c', 'value_parse.c', 'volume_path.c'),
  include_directories: inc, dependencies: [wire_dep])
model_dep = declare_dependency(link_with: model_lib, include_directories: inc, dependencies: [wire_dep])
