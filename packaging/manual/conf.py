# SPDX-License-Identifier: Apache-2.0
"""Sphinx's settings for the manual."""

project = "Meseta"
extensions = ["myst_parser"]
myst_enable_extensions = ["deflist"]
myst_heading_anchors = 4
highlight_language = "none"
smartquotes = False  # They would turn the two hyphens of a flag into a dash.

html_theme = "furo"
html_title = "Meseta manual"
html_favicon = "../../web/assets/icon.svg"
html_static_path = ["manual.css", "search.js", "dashboard.js"]
html_css_files = ["manual.css"]
html_js_files = ["dashboard.js"]
templates_path = ["templates"]
html_copy_source = False
html_show_copyright = False
html_use_index = False
