// SPDX-License-Identifier: Apache-2.0
//
// -o json for a command with many steps (a *story*), such as `cluster init`. Its row has a verb in
// `done`. All that it and its child processes print then goes to standard error. At its end
// standard output gets one object, with the facts that it has noted and "done". After a failure the
// object has no "done", and is left out if it has no facts.

#pragma once

#include "cli/frame/cli.h"

// Each copies its text, and replaces an earlier fact with that key.
void cli_story_note(const char *key, const char *text);
void cli_story_note_lines(const char *key, const struct buf *lines); // as a list

// Runs the command, as a story if it is one.
int cli_story_run(struct cli *cli, struct error *err);
