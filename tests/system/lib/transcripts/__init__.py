# SPDX-License-Identifier: Apache-2.0
"""Transcripts: what a release answers to a fixed list of commands and requests. upgrade/README.md explains them."""
