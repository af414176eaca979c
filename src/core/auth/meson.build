# SPDX-License-Identifier: Apache-2.0
auth_lib = static_library('meseta-auth', files('acls.c', 'acls_shown.c', 'credentials.c', 'join_token.c', 'login_token.c', 'privileges.c', 'ranks.c', 'roster.c', 'roster_address.c', 'token.c'), include_directories: inc, dependencies: [model_dep])
auth_dep = declare_dependency(link_with: auth_lib, include_directories: inc, dependencies: [model_dep])
