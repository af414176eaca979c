# SPDX-License-Identifier: Apache-2.0
"""Stored states: the files of a cluster that a release has run. upgrade/states/README.md explains them."""
