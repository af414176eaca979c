// SPDX-License-Identifier: Apache-2.0
//
// An outline keeps the fields that are listed here, so a new field is hidden until it is listed.
// Other lists and objects stay as empty ones, because clients expect them.

#include "marathon/state/outline.h"

#include "base/words.h"
#include "marathon/definition/doc.h"
#include "marathon/marathon.h"

// These count at any depth, if the fields around them are listed too.
static const char fields[] =
    // The work's owner and size.
    "id name user owner runAsUser role cpus mem disk gpus instances nodes count resources run "
    "scaling kind scheduler executorResources timeLimit maxCompletionTime array maxRunning "
    // Batch jobs.
    "number state elements index attempt submitted started ended hosts agentId taskId exitCode "
    "signal cancelledBy heldByAdmin heldByRestore notStarted next after on each afterAny singleton "
    "account priority begin requeue "
    "reservation partition gpuType gpuShare place expectedStart firstWaiting "
    "summary causes indices hasMoreIndices examples withOtherCauses outline picture step cells "
    // Tasks.
    "tasks appId slaveId host ports servicePorts ipAddresses ipAddress protocol stagedAt startedAt "
    "nodeName nodeNames qos "
    "endsBy region zone healthCheckResults alive consecutiveFailures firstSuccess lastSuccess "
    "lastFailure instanceId imageHealthCheck awaitsPort awaitsProof "
    // Apps.
    "version versionInfo lastScalingAt lastConfigChangeAt tasksStaged tasksRunning tasksHealthy "
    "tasksUnhealthy deployments lastTaskFailure timestamp portDefinitions port networks mode "
    "autoscaleState wantedInstances runOnceState exitState exited failed instancesBeforeStop "
    "scheduleState activeRun lastRun endedAt "
    // Pods.
    "spec status statusSince lastUpdated lastChanged containers containerId endpoints "
    "allocatedHostPort healthy agentHostname agentRegion agentZone addresses specReference "
    // Deployments and the queue.
    "affectedApps affectedPods steps actions action app pod currentActions currentStep totalSteps "
    "readinessCheckResults ready since "
    // Cron jobs.
    "dependencies parents schedules cron timezone enabled nextRunAt schedule scheduleTimeZone "
    "disabled activeRuns jobId createdAt completedAt finishedAt history historySummary "
    "successCount failureCount errorCount lastSuccessAt lastFailureAt lastError "
    "successfulFinishedRuns failedFinishedRuns "
    // Quarantines.
    "work users failures "
    // Events.
    "eventType plan original target groupId runSpecId runSpecVersion condition taskStatus "
    "appDefinition frameworkId stackId";

// These hold only numbers, or words of the service.
static const char whole_fields[] = "counts taskStats delay processedOffersSummary pause";

// The columns of Slurm's queue, the name of a package or a stack, and the member who has made it.
static const char labels[] = "slurm.account slurm.partition slurm.qos slurm.wckey slurm.tasks "
                             "slurm.cpus-per-task slurm.constraint slurm.dependency "
                             "slurm.nodelist slurm.exclude slurm.no-requeue MESOS_PACKAGE "
                             "MESOS_PACKAGE_GROUP MESOS_STACK MESOS_MEMBER";

bool outline_keeps(const char *key)
{
    return words_have(fields, key);
}

static void put_labels(const struct json_tree *all, struct json_writer *w)
{
    json_object_open(w);
    JSON_TREE_FOREACH (all, one)
        if (one->key != NULL && one->text != NULL && words_have(labels, one->key))
            json_key_string(w, one->key, one->text);
    json_object_close(w);
}

static void put_outline(const struct json_tree *value, struct json_writer *w);

static void put_member(const struct json_tree *object, const struct json_tree *one,
                       struct json_writer *w)
{
    // An element's reason is one word of the service. That of an event may quote a task.
    bool is_reason = strcmp(one->key, "reason") == 0 && json_tree_has(object, "attempt");
    if (outline_keeps(one->key)) {
        json_key(w, one->key);
        put_outline(one, w);
    } else if (is_reason || words_have(whole_fields, one->key)) {
        json_key(w, one->key);
        json_tree_put(w, one);
    } else if (strcmp(one->key, "labels") == 0) {
        json_key(w, one->key);
        put_labels(one, w);
    } else if (one->type == JSON_TREE_ARRAY || one->type == JSON_TREE_OBJECT) {
        json_key(w, one->key);
        json_raw(w, one->type == JSON_TREE_ARRAY ? "[]" : "{}", 2);
    }
}

static void put_outline(const struct json_tree *value, struct json_writer *w)
{
    if (value->type == JSON_TREE_OBJECT) {
        json_object_open(w);
        JSON_TREE_FOREACH (value, one)
            put_member(value, one, w);
        json_object_close(w);
    } else if (value->type == JSON_TREE_ARRAY) {
        json_array_open(w);
        JSON_TREE_FOREACH (value, one)
            put_outline(one, w);
        json_array_close(w);
    } else {
        json_tree_put(w, value);
    }
}

void outline_cut(struct buf *text, size_t start)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const struct json_tree *value =
        doc_parse(arena, arena_strndup(arena, text->data + start, text->size - start));
    struct json_writer w;
    text->size = start;
    json_begin(&w, text);
    if (value != NULL)
        put_outline(value, &w);
    else
        json_null(&w);
}

void marathon_outline_event(const char *json, size_t size, struct buf *out)
{
    size_t start = out->size;
    buf_append(out, json, size);
    outline_cut(out, start);
}
