# SPDX-License-Identifier: Apache-2.0
# calls.c has a function for each of these names.
account_args = []
foreach function : ['open64', 'fopen64', 'opendir', 'mkostemp64', 'stat64', 'lstat64', 'statvfs64', 'access', 'mkdir', 'unlink', 'rename',
    'renameat2', 'symlink', 'chmod', 'fchmod', 'lchown', 'SSL_CTX_use_certificate_chain_file', 'SSL_CTX_use_PrivateKey_file',
    'SSL_CTX_load_verify_file', 'SSL_load_client_CA_file']
  account_args += '-Wl,--wrap=' + function
endforeach
account_deps = [api_dep, sqlite_dep, dependency('openssl')]
# Without link-time optimization, which may drop a function that only --wrap leads to.
account_lib = static_library('meseta-account', files('account.c', 'calls.c', 'clerk.c', 'clerk_rules.c', 'clerk_walk.c', 'parent.c'),
  include_directories: inc, dependencies: account_deps, override_options: ['b_lto=false'])
account_dep = declare_dependency(link_with: account_lib, link_args: account_args, dependencies: account_deps)
