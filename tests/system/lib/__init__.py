# SPDX-License-Identifier: Apache-2.0
"""Code that several test files share. Import it as `from lib import name`."""
