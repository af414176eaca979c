// SPDX-License-Identifier: Apache-2.0

#include "model/causes.h"

#include "model/end_texts.h"
#include "model/sentences.h"

// Every agent sets the source. Those of Mesos may pass on a forged cause.
enum code status_cause(const Mesos__V1__TaskStatus *status)
{
    if (status->has_source && status->source == MESOS__V1__TASK_STATUS__SOURCE__SOURCE_EXECUTOR)
        return CODE_OTHER;
    return sentence_code_unless(status->has_meseta_cause ? status->meseta_cause : CODE_NONE,
                                SENTENCE_OF_TASK, status->message);
}

enum code operation_cause(const Mesos__V1__OperationStatus *status)
{
    return sentence_code_unless(status->has_meseta_cause ? status->meseta_cause : CODE_NONE,
                                SENTENCE_OF_OPERATION, status->message);
}

const char *cause_tell_forgetting(enum code cause)
{
    if (cause == CODE_UNKNOWN_AFTER_CLEANUP)
        return END_AFTER_CLEANUP;
    return cause == CODE_UNKNOWN_AFTER_REBOOT || cause == CODE_REBOOTED ? END_AFTER_REBOOT : "";
}

bool status_has_memory_report(const Mesos__V1__TaskStatus *status)
{
    if (!status->has_reason ||
        status->reason != MESOS__V1__TASK_STATUS__REASON__REASON_CONTAINER_LIMITATION_MEMORY)
        return false;
    return status->limitation != NULL ||
           (!status->has_meseta_cause &&
            sentence_code(SENTENCE_OF_TASK, status->message) == CODE_MEMORY_LIMIT);
}

int status_wait_status(const Mesos__V1__TaskStatus *status)
{
    return status->has_meseta_wait_status ? (int)(status->meseta_wait_status & 0xffff)
                                          : sentence_wait_status(status->message);
}
