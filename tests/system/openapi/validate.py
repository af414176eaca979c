# SPDX-License-Identifier: Apache-2.0
"""Reads {"schemas": {name: schema}, "values": [[name, value]]}, and prints a complaint or null for each value."""

import json
import sys

import jsonschema

order = json.load(sys.stdin)
for schema in order["schemas"].values():
    jsonschema.Draft7Validator.check_schema(schema)
validators = {name: jsonschema.Draft7Validator(schema) for name, schema in order["schemas"].items()}
errors = [jsonschema.exceptions.best_match(validators[name].iter_errors(value)) for name, value in order["values"]]
json.dump([error and "%s: %.200s" % (error.json_path, error.message) for error in errors], sys.stdout)
