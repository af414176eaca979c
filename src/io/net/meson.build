# SPDX-License-Identifier: Apache-2.0
# llhttp: Debian 13 has it as a library; Debian 12 as generated C in the package node-llhttp, which is
# compiled here from where that package puts it.
llhttp_dep = dependency('libllhttp', required: false)
if not llhttp_dep.found()
  fs = import('fs')
  llhttp_sources = root + '/usr/share/llhttp'
  llhttp_headers = root + '/usr/share/include/llhttp'
  if not fs.is_file(llhttp_sources / 'llhttp.c') or not fs.is_file(llhttp_headers / 'llhttp.h')
    error('llhttp is missing: install libllhttp-dev (Debian 13) or node-llhttp (Debian 12)')
  endif
  llhttp_lib = static_library('llhttp',
    llhttp_sources / 'api.c', llhttp_sources / 'http.c', llhttp_sources / 'llhttp.c',
    c_args: ['-DLLHTTP_STRICT_MODE=1', '-w', '-I' + llhttp_headers],
    override_options: ['warning_level=0'])
  llhttp_dep = declare_dependency(link_with: llhttp_lib,
    compile_args: ['-DLLHTTP_STRICT_MODE=1', '-isystem', llhttp_headers])
endif

net_deps = [env_dep, auth_dep, llhttp_dep, dependency('zlib'), dependency('openssl')]
net_lib = static_library('meseta-net', files(
    'address.c',
    'answer.c',
    'blob.c',
    'browser_request.c',
    'conn.c',
    'file_sender.c',
    'frame.c',
    'gzip.c',
    'handshake_queue.c',
    'http_ask.c',
    'http_client.c',
    'http_origin.c',
    'http_own_key.c',
    'http_text.c',
    'launch_ports.c',
    'link.c',
    'member_relay.c',
    'pki.c',
    'protocol.c', 'protocol_query.c',
    'request.c',
    'known_head.c', 'request_read.c',
    'response.c',
    'server.c',
    'service_probe.c',
    'socket_owner.c',
    'tls.c', 'tls_dates.c', 'tls_identity.c', 'tls_keystore.c', 'tls_session.c', 'tls_settings.c', 'tls_shared_key.c', 'tls_trust.c',
    'transport.c',
    'transport_connect.c',
    'transport_tls.c',
    'transport_watch.c',
  ), include_directories: inc, dependencies: net_deps)
net_dep = declare_dependency(link_with: net_lib, include_directories: inc, dependencies: net_deps)
