# SPDX-License-Identifier: Apache-2.0
# The dashboard's libraries, from npm as package-lock.json pins them. src/daemons/api compiles them into the master.
web_vendor = custom_target('web-vendor', input: ['vendor.py', 'package.json', 'package-lock.json'],
  output: ['hooks.js', 'htm.js', 'licences.txt', 'preact.js'],
  command: [python, '@INPUT0@', meson.current_source_dir(), '@OUTDIR@'])
