// SPDX-License-Identifier: Apache-2.0
//
// Turns sentences into codes, for what has none: the messages of Apache Mesos and other programs,
// and stored records. No other C file may match English (tests/lint/sentences.py).
// The sentences here are those of the past, and stay when today's messages change.

#pragma once

#include <stdbool.h>

#include "base/arena.h"
#include "base/codes.h"

enum sentence_place {
    SENTENCE_OF_TASK,      // a status from a master or an agent
    SENTENCE_OF_OPERATION, // its status
    SENTENCE_OF_SCHEDULER, // its ERROR event
    SENTENCE_OF_REFUSAL,   // the body of an HTTP answer, or its member "message"
    SENTENCE_OF_ELEMENT,   // the message of a job array's element, or of a job's run
};

// Returns CODE_OTHER for any other text, and for NULL.
enum code sentence_code(enum sentence_place place, const char *text);
// Returns `given`, or the sentence's code if that is CODE_NONE.
enum code sentence_code_unless(unsigned given, enum sentence_place place, const char *text);

// Reads an executor's "Command exited with status 7" as a status of waitpid. -1: it says none.
int sentence_wait_status(const char *message);
// Returns the roles in a master's "Roles { a, b } are not ...", and their count.
size_t sentence_roles(struct arena *arena, const char *text, char ***ret_roles);
// Turns the `former_faults` of settings.proto into its `former_parts`.
char *sentence_former_parts(struct arena *arena, const char *faults);

enum yaml_mistake {
    YAML_MISTAKE_OTHER,
    YAML_MISTAKE_TOKEN, // a character that cannot start one
    YAML_MISTAKE_TAB,
    YAML_MISTAKE_COLON,
    YAML_MISTAKE_INDENT,
    YAML_MISTAKE_ESCAPE,
    YAML_MISTAKE_ANCHOR,
};
enum yaml_mistake sentence_yaml_mistake(const char *problem); // of libyaml
