// SPDX-License-Identifier: Apache-2.0
//
// The routes of the core, in the order of /help. The unit tests fail at an answer that no operation
// describes (tests/unit/marathon/described.c).

#include "marathon/api/routes.h"

#include <string.h>

#include "base/text.h"
#include "marathon/agents/nodes.h"
#include "marathon/agents/quarantine.h"
#include "marathon/api/stakes.h"
#include "marathon/apps/apps.h"
#include "marathon/batch/api/runs_api.h"
#include "marathon/batch/queue/order.h"
#include "marathon/cron/jobs.h"
#include "marathon/ingress/ingress.h"
#include "marathon/recovery/loss.h"
#include "marathon/stacks/stacks.h"
#include "marathon/volumes/volume.h"
#include "proto/marathon_answers.shape.h"
#include "proto/marathon_job_answers.shape.h"
#include "proto/marathon_requests.shape.h"

// What the routes with the same handler share.
#define AS_PODS                                                                                    \
    FOR_OWNERS, .handler = rest_pods,                                                              \
        PARAMETERS({"wipe", .verb = "instances"}, {.names = PARAMETERS_OF_DEFINITIONS})
#define AS_JOBS                                                                                    \
    FOR_OWNERS, .handler = rest_jobs, .has_narrower_paths = true,                                  \
        PARAMETERS({"stopCurrentJobRuns", .method = "DELETE"})
#define AS_CHRONOS                                                                                 \
    FOR_OWNERS, .handler = rest_chronos,                                                           \
        PARAMETERS({"arguments", .method = "PUT", .below = "/job/"})

#define DEPLOYS .errors = "409 422", .obeys = "force"
#define DELETES DEPLOYS, .ignores = "restart"
#define UPDATES .errors = "409 422", .obeys = "force partialUpdate"
#define ACTION(answer, json)                                                                       \
    ANSWER(answer), BODY(run_action, json), .may_lack_body = true, .errors = "409 422 429"

#define APP "{\"id\":\"/shop/web\",\"cmd\":\"exec sleep 1000\",\"cpus\":0.1,\"mem\":32}"
#define POD                                                                                        \
    "{\"id\":\"/shop/pod\",\"containers\":[{\"name\":\"main\",\"exec\":{\"command\":"              \
    "{\"shell\":\"exec sleep 1000\"}}}]}"
#define GROUP "{\"id\":\"/shop\",\"apps\":[" APP "]}"
#define STACK                                                                                      \
    "{\"apps\":[{\"id\":\"web\",\"cmd\":\"exec sleep "                                             \
    "1000\",\"labels\":{\"MESOS_STACK\":\"shop\"}}]}"
#define SCHEDULE "{\"id\":\"nightly\",\"cron\":\"30 2 * * *\"}"
#define JOB "{\"id\":\"report\",\"run\":{\"cmd\":\"date\",\"cpus\":0.1,\"mem\":32}}"
#define SCHEDULED_JOB "{\"id\":\"report\",\"run\":{\"cmd\":\"date\"},\"schedules\":[" SCHEDULE "]}"
#define CHRONOS_JOB                                                                                \
    "{\"name\":\"report\",\"command\":\"date\",\"schedule\":\"R/2100-01-01T00:00:00Z/P1D\"}"
#define CHRONOS_CHILD "{\"name\":\"mail\",\"command\":\"date\",\"parents\":[\"report\"]}"

const struct route marathon_routes[] = {
    {"/v2/apps", "Apps, their tasks and versions.", FOR_OWNERS, .handler = rest_apps,
     .verbs = " restart tasks versions ", .has_narrower_paths = true, .has_versions = true,
     PARAMETERS({"scale wipe", .verb = "tasks/"}, {"host scale wipe", .verb = "tasks"},
                {"plan dryRun keepImage imageDigest", .verb = "restart"},
                {"stop " PARAMETERS_OF_DEFINITIONS, .method = "PATCH"},
                {.names = PARAMETERS_OF_DEFINITIONS}),
     .section = "apps",
     OPERATIONS({"listApps", "GET", "/v2/apps", "Lists the apps.", ANSWER(app_list),
                 QUERY(apps_query), .errors = "422"},
                {"createApp", "POST", "/v2/apps", "Deploys a new app.",
                 CREATED_OR(app_status, change), BODY(app, APP), DEPLOYS},
                {"putApps", "PUT", "/v2/apps", "Creates or changes several apps in one deployment.",
                 ANSWER(change), BODY(apps, "[" APP "]"), UPDATES},
                {"patchApps", "PATCH", "/v2/apps", "Changes the given fields of several apps.",
                 ANSWER(change), BODY(apps, "[" APP "]"), DEPLOYS},
                {"getApp", "GET", "/v2/apps/{appId}", "Shows an app with its tasks.",
                 ANSWER(one_app), QUERY(one_app_query)},
                {"putApp", "PUT", "/v2/apps/{appId}", "Creates, changes or rolls back an app.",
                 CREATED_OR(change, change), BODY(app_update, APP), UPDATES},
                {"patchApp", "PATCH", "/v2/apps/{appId}", "Changes the given fields of an app.",
                 ANSWER(change), BODY(app_update, "{\"instances\":2}"), DEPLOYS},
                {"deleteApp", "DELETE", "/v2/apps/{appId}",
                 "Deletes an app, with the data in its persistent volumes. Here `force` is true by "
                 "default.",
                 ANSWER(change), DELETES},
                {"restartApp", "POST", "/v2/apps/{appId}/restart",
                 "Replaces all instances of an app.", ANSWER(change), DEPLOYS},
                {"listAppVersions", "GET", "/v2/apps/{appId}/versions",
                 "Lists the versions of an app.", ANSWER(versions), QUERY(versions_query)},
                {"getAppVersion", "GET", "/v2/apps/{appId}/versions/{version}",
                 "Shows a version of an app.", ANSWER(app_status)},
                {"listAppsBelow", "GET", "/v2/apps/{groupId}/*",
                 "Lists the apps in a group, at any depth.", ANSWER(apps_below), QUERY(apps_query),
                 .errors = "422"},
                {"listAppTasks", "GET", "/v2/apps/{appId}/tasks", "Lists the tasks of an app.",
                 ANSWER(task_list), .section = "tasks"},
                {"listTasksBelow", "GET", "/v2/apps/{groupId}/*/tasks",
                 "Lists the tasks of the apps in a group, at any depth.", ANSWER(task_list),
                 .section = "tasks"},
                {"killAppTasks", "DELETE", "/v2/apps/{appId}/tasks", "Kills the tasks of an app.",
                 ANSWER(killed_tasks), DEPLOYS, .section = "tasks"},
                {"killAppTask", "DELETE", "/v2/apps/{appId}/tasks/{taskId}",
                 "Kills one task of an app.", ANSWER(killed_tasks), DEPLOYS, .section = "tasks"})},

    {"/v2/pods", "Pods, their states and versions.", AS_PODS, .has_narrower_paths = true,
     .has_versions = true, .section = "pods",
     OPERATIONS(
         {"listPods", "GET", "/v2/pods", "Lists the definitions of the pods.",
          ANSWER(pod_versions)},
         {"createPod", "POST", "/v2/pods", "Deploys a new pod.", CREATED_OR(pod_version, change),
          BODY(pod, POD), DEPLOYS},
         {"getPod", "GET", "/v2/pods/{podId}", "Shows the definition of a pod.",
          ANSWER(pod_version)},
         {"putPod", "PUT", "/v2/pods/{podId}", "Creates a pod, or replaces its whole definition.",
          ANSWER(pod_change), BODY(pod, POD), DEPLOYS},
         {"deletePod", "DELETE", "/v2/pods/{podId}",
          "Deletes a pod, with the data in its persistent volumes.",
          .answers = {{.status = 202}, {200, .shape = &shape_change}}, DELETES},
         {"getPodStatus", "GET", "/v2/pods/{podId}::status", "Shows a pod with its instances.",
          ANSWER(pod_status), QUERY(pod_query)},
         {"listPodVersions", "GET", "/v2/pods/{podId}::versions", "Lists the versions of a pod.",
          ANSWER(texts), QUERY(versions_query)},
         {"getPodVersion", "GET", "/v2/pods/{podId}::versions/{version}",
          "Shows a version of a pod.", ANSWER(pod_version)},
         {"killPodInstances", "DELETE", "/v2/pods/{podId}::instances",
          "Kills instances of a pod by their ids. Some generators drop the body of a DELETE: then "
          "use killPodInstance.",
          ANSWER(killed_instances), BODY(texts, "[\"shop_pod.instance-1\"]"), .errors = "422"},
         {"killPodInstance", "DELETE", "/v2/pods/{podId}::instances/{instanceId}",
          "Kills one instance of a pod.", ANSWER(killed_instance)})},

    {"/v2/pods::status", "How all pods are.", AS_PODS, .section = "pods",
     OPERATIONS({"listPodStatuses", "GET", "/v2/pods::status",
                 "Lists the pods with their instances.", ANSWER(pod_statuses)})},

    {"/v2/groups", "Groups of apps and pods.", FOR_OWNERS, .handler = rest_groups,
     .verbs = " apps versions ", .has_narrower_paths = true, .has_versions = true,
     PARAMETERS({"", .method = "PATCH"}, {.names = PARAMETERS_OF_DEFINITIONS}), .section = "groups",
     OPERATIONS({"getRootGroup", "GET", "/v2/groups", "Shows all groups, apps and pods.",
                 ANSWER(group_status), QUERY(group_query)},
                {"createGroup", "POST", "/v2/groups", "Creates the group that the body names.",
                 CREATED_OR(change, change), BODY(group, GROUP), DEPLOYS},
                {"putRootGroup", "PUT", "/v2/groups",
                 "Changes the group that the body names, or else the root. What its lists omit is "
                 "deleted.",
                 ANSWER(change), BODY(group, GROUP), DEPLOYS},
                {"deleteRootGroup", "DELETE", "/v2/groups",
                 "Deletes all groups, apps and pods, with the data in their persistent volumes.",
                 ANSWER(change), DELETES},
                {"listRootApps", "GET", "/v2/groups/apps", "Lists the apps that are in no group.",
                 ANSWER(app_statuses), QUERY(app_query)},
                {"listRootVersions", "GET", "/v2/groups/versions",
                 "Lists the versions of the root group.", ANSWER(texts)},
                {"getRootVersion", "GET", "/v2/groups/versions/{version}",
                 "Shows a version of the root group.", ANSWER(group_version), .errors = "422"},
                {"getGroup", "GET", "/v2/groups/{groupId}", "Shows a group.", ANSWER(group_status),
                 QUERY(group_query)},
                {"createGroupAt", "POST", "/v2/groups/{groupId}",
                 "Creates this group, or the one below it that the body names.",
                 CREATED_OR(change, change), BODY(group, GROUP), DEPLOYS},
                {"putGroup", "PUT", "/v2/groups/{groupId}",
                 "Creates, changes, scales or rolls back a group. What its lists omit is deleted.",
                 ANSWER(change), BODY(group, GROUP), DEPLOYS},
                {"patchGroup", "PATCH", "/v2/groups/{groupId}",
                 "Sets the rule on roles for a top-level group.", STATUS(200),
                 BODY(group_settings, "{\"enforceRole\":false}"), .errors = "422"},
                {"deleteGroup", "DELETE", "/v2/groups/{groupId}",
                 "Deletes a group and all in it, with the data in persistent volumes.",
                 ANSWER(change), DELETES},
                {"listGroupApps", "GET", "/v2/groups/{groupId}/apps",
                 "Lists the apps that are directly in a group.", ANSWER(app_statuses),
                 QUERY(app_query)},
                {"listGroupVersions", "GET", "/v2/groups/{groupId}/versions",
                 "Lists the versions of a group.", ANSWER(texts)},
                {"getGroupVersion", "GET", "/v2/groups/{groupId}/versions/{version}",
                 "Shows a version of a group.", ANSWER(group_version), .errors = "422"})},

    {"/v2/stacks", "Not in Marathon. The services of Compose files, and their releases.",
     FOR_OWNERS, .handler = rest_stacks, .has_narrower_paths = true, .has_versions = true,
     PARAMETERS({PARAMETERS_OF_DEFINITIONS, .method = "PUT"},
                {"plan dryRun volumes", .method = "DELETE"}, {.names = "plan dryRun to"}),
     .section = "groups",
     OPERATIONS(
         {"listStacks", "GET", "/v2/stacks", "Lists the stacks, each with its newest release.",
          ANSWER(stacks)},
         {"getStack", "GET", "/v2/stacks/{stackId}", "Shows a stack with its releases.",
          ANSWER(stack)},
         {"deployStack", "PUT", "/v2/stacks/{stackId}",
          "Releases these services. With `force`, it does not wait for a one-time step.",
          ANSWER(stack_change), BODY(stack_deploy, STACK), DEPLOYS},
         {"deleteStack", "DELETE", "/v2/stacks/{stackId}",
          "Deletes a stack's services, dependents first, and its history.", ANSWER(stack_change),
          DEPLOYS},
         {"rollBackStack", "POST", "/v2/stacks/{stackId}/rollback",
          "Returns to the last good release that differs.", ANSWER(stack_change), DEPLOYS},
         {"restartStack", "POST", "/v2/stacks/{stackId}/restart",
          "Replaces all instances, with the same images, and repeats the one-time steps.",
          ANSWER(stack_change), DEPLOYS, .ignores = "to"},
         {"stopStack", "POST", "/v2/stacks/{stackId}/stop", "Stops the services, dependents first.",
          ANSWER(stack_change), DEPLOYS, .ignores = "to"},
         {"startStack", "POST", "/v2/stacks/{stackId}/start",
          "Gives the services their numbers from before a stop.", ANSWER(stack_change), DEPLOYS,
          .ignores = "to"},
         {"getRelease", "GET", "/v2/stacks/{stackId}/releases/{release}",
          "Shows a release, or waits for its next state.", ANSWER(release), QUERY(release_query)},
         {"judgeService", "GET", "/v2/stacks/{stackId}/services/{service}",
          "Tells whether a change of one service has succeeded, by the rules of a release.",
          ANSWER(service_verdict), QUERY(service_query)})},

    {"/v2/tasks", "All tasks.", FOR_OWNERS, .handler = rest_tasks, .verbs = " ",
     PARAMETERS({.names = "scale wipe"}), .section = "tasks",
     OPERATIONS({"listTasks", "GET", "/v2/tasks",
                 "Lists the tasks of all apps. As text, it has a line for each service port.",
                 .answers = {{200, .shape = &shape_task_list, .type = "text/plain"}},
                 QUERY(tasks_query)},
                {"killTasks", "POST", "/v2/tasks/delete", "Kills tasks by their ids.",
                 ANSWER(killed_tasks), BODY(task_ids, "{\"ids\":[\"shop_web.instance-1._app.1\"]}"),
                 DEPLOYS})},

    {"/v2/queue", "What waits for resources, and why.", FOR_OWNERS, .handler = rest_queue,
     .verbs = " delay ", .section = "deployments",
     OPERATIONS({"getLaunchQueue", "GET", "/v2/queue",
                 "Lists the apps and pods that wait for resources, and tells why.",
                 ANSWER(launch_queue), QUERY(queue_query)},
                {"resetDelay", "DELETE", "/v2/queue/{appId}/delay",
                 "Ends the delay of an app or a pod that has failed.", STATUS(204)})},

    {"/v2/images", "Not in Marathon. The digests that apps' tags stand for now.", FOR_OWNERS,
     .handler = rest_images, .verbs = " ", .section = "apps",
     OPERATIONS({"lookUpImage", "POST", "/v2/images/{appId}",
                 "Has a node ask the registry for an app's tag. The app stays as it is.",
                 ANSWER(image_lookup), QUERY(image_query), .errors = "422"},
                {"getImageLookup", "GET", "/v2/images/{appId}", "Shows the result of that.",
                 ANSWER(image_lookup), QUERY(image_query)})},

    {"/v2/schedules", "Not in Marathon. The runs of apps with a `schedule`.", FOR_OWNERS,
     .handler = rest_schedules, .verbs = " ", .section = "apps",
     OPERATIONS({"runScheduledApp", "POST", "/v2/schedules/{appId}", "Starts a run now.",
                 STATUS(204), .errors = "409"})},

    {"/v2/rests", "Not in Marathon. Agents that are quarantined, because tasks keep failing there.",
     FOR_READERS, .handler = rest_rests, .section = "agents",
     OPERATIONS({"listRests", "GET", "/v2/rests", "Lists the quarantined agents.", ANSWER(rests)},
                {"endRest", "DELETE", "/v2/rests/{agentId}", "Ends the quarantine of an agent.",
                 STATUS(204)})},

    {"/v2/loss", "Not in Marathon. DELETE accepts a lost state, and so ends its problems.",
     FOR_ADMINS, .handler = rest_loss, .section = "groups",
     OPERATIONS({"acceptLoss", "DELETE", "/v2/loss",
                 "Ends the problems of a lost state. It changes no work.", STATUS(204),
                 .errors = "404"})},

    {"/v2/deployments", "Changes that are under way.", FOR_OWNERS, .handler = rest_deployments,
     .verbs = " continue ", PARAMETERS({"app", .verb = "continue"}), .section = "deployments",
     OPERATIONS({"listDeployments", "GET", "/v2/deployments",
                 "Lists the changes that are under way.", ANSWER(deployments),
                 QUERY(deployments_query)},
                {"rollBackDeployment", "DELETE", "/v2/deployments/{deploymentId}",
                 "Rolls a deployment back. With `force`, it only stops it.",
                 .answers = {{200, .shape = &shape_change}, {.status = 202}}, DEPLOYS},
                {"continueDeployment", "POST", "/v2/deployments/{deploymentId}/continue",
                 "Ends the pause of a deployment in steps.", ANSWER(change), .errors = "409 422"})},

    {"/v2/drains", "Not in Marathon. PUT /v2/drains/AGENT moves the instances off that agent.",
     FOR_READERS, .handler = rest_drains, .section = "agents",
     OPERATIONS(
         {"getDrain", "GET", "/v2/drains/{agentId}", "Tells how the apps leave an agent.",
          ANSWER(drain)},
         {"startDrain", "PUT", "/v2/drains/{agentId}", "Moves the instances off an agent.",
          ANSWER(drain), .errors = "429"},
         {"endDrain", "DELETE", "/v2/drains/{agentId}", "Uses the agent again.", STATUS(204)})},

    {"/v2/ingress", "Not in Marathon. Host names, their owners and their certificates.", FOR_OWNERS,
     .handler = rest_ingress, .section = "apps",
     OPERATIONS({"listHostNames", "GET", "/v2/ingress",
                 "Lists the host names. A member gets her own.", ANSWER(ingress_hosts)},
                {"freeHostName", "DELETE", "/v2/ingress/{hostName}",
                 "Frees a host name that no app names. For a former name of the dashboard, end its "
                 "sessions and add `force`.",
                 STATUS(204), .errors = "409", .obeys = "force"},
                {"giveHostName", "PUT", "/v2/ingress/{hostName}/owner/{owner}",
                 "Gives a host name to an owner. Other owners' routes to it are no longer served.",
                 STATUS(204), .errors = "409 422"},
                {"renewCertificate", "POST", "/v2/ingress/{hostName}/renew",
                 "Orders a new certificate now. With `force`, an admin exceeds the limit on that.",
                 STATUS(202), .errors = "409 429", .obeys = "force"})},

    {"/v2/volumes", "Not in Marathon. Named volumes, and the apps' own persistent volumes.",
     FOR_OWNERS, .handler = rest_volumes, .section = "volumes", .has_narrower_paths = true,
     OPERATIONS(
         {"listVolumes", "GET", "/v2/volumes", "Lists the volumes. A member gets her own.",
          ANSWER(volumes)},
         {"createVolume", "POST", "/v2/volumes", "Creates a named volume.", CREATED(one_volume),
          BODY(new_volume, "{\"name\":\"pgdata\",\"size\":10240}"), .errors = "409 422"},
         {"getVolume", "GET", "/v2/volumes/{volume}", "Shows a volume.", ANSWER(one_volume),
          QUERY(volume_query)},
         {"removeVolume", "DELETE", "/v2/volumes/{volume}",
          "Destroys a volume with all its copies, or one further copy.", STATUS(204),
          .errors = "409"},
         {"resizeVolume", "POST", "/v2/volumes/{volume}/resize",
          "Changes a volume's size. With `force`, it may become less than the volume holds.",
          .answers = {{202, .shape = &shape_one_volume}}, BODY(volume_size, "{\"size\":20480}"),
          .errors = "409 422", .obeys = "force"},
         {"moveVolume", "POST", "/v2/volumes/{volume}/move",
          "Moves a volume to another node. Its apps stop meanwhile, and the original is kept.",
          .answers = {{202, .shape = &shape_one_volume}, {200, .shape = &shape_one_volume}},
          BODY(volume_node, "{\"node\":\"n2\"}"), .errors = "409 422"},
         {"cancelMove", "DELETE", "/v2/volumes/{volume}/move", "Returns to the original.",
          ANSWER(one_volume), .errors = "409"},
         {"noteImport", "POST", "/v2/volumes/{volume}/replace",
          "Tells that an import replaces its files. One-time steps that use it run at their next "
          "deploy.",
          STATUS(204)},
         {"useCopy", "POST", "/v2/volumes/{volume}/use", "Goes on with the data of that copy.",
          ANSWER(one_volume), .errors = "409"})},

    {"/v2/backups", "Not in Marathon. Requests to the package backup.", FOR_OWNERS,
     .handler = rest_backups, .section = "volumes",
     OPERATIONS({"askBackups", "POST", "/v2/backups", "Lists, makes or restores backups.",
                 .answers = {{202, .shape = &shape_backup_progress}},
                 BODY(backup_request, "{\"action\":\"list\"}"), .errors = "409 422 429"},
                {"getBackupRequest", "GET", "/v2/backups/{requestId}",
                 "Shows the result, once there is one. Ask at least every 30 seconds.",
                 ANSWER(backup_progress), QUERY(backup_query), .errors = "409"})},

    {"/v1/jobs", "Jobs, their schedules and runs.", AS_JOBS, .section = "jobs",
     OPERATIONS(
         {"listJobs", "GET", "/v1/jobs", "Lists the jobs.", ANSWER(job_statuses), QUERY(job_query)},
         {"createJob", "POST", "/v1/jobs", "Defines a job.", CREATED(job_status), BODY(job, JOB),
          .errors = "409 422"},
         {"getJob", "GET", "/v1/jobs/{jobId}", "Shows a job.", ANSWER(job_status),
          QUERY(job_query)},
         {"putJob", "PUT", "/v1/jobs/{jobId}", "Replaces a job, and keeps its schedule.",
          ANSWER(job_status), BODY(job, JOB), .errors = "409 422"},
         {"deleteJob", "DELETE", "/v1/jobs/{jobId}", "Deletes a job.", ANSWER(job_status),
          .errors = "409"},
         {"listJobRuns", "GET", "/v1/jobs/{jobId}/runs", "Lists the active runs of a job.",
          ANSWER(job_runs)},
         {"startJobRun", "POST", "/v1/jobs/{jobId}/runs", "Runs a job now.", CREATED(job_run),
          .errors = "422"},
         {"getJobRun", "GET", "/v1/jobs/{jobId}/runs/{runId}", "Shows a run of a cron job.",
          ANSWER(job_run)},
         {"stopJobRun", "POST", "/v1/jobs/{jobId}/runs/{runId}/actions/stop",
          "Stops a run of a cron job.", ANSWER(job_run)},
         {"listSchedules", "GET", "/v1/jobs/{jobId}/schedules", "Lists the schedule of a job.",
          ANSWER(schedule_statuses)},
         {"createSchedule", "POST", "/v1/jobs/{jobId}/schedules", "Gives a job its schedule.",
          CREATED(schedule_status), BODY(schedule, SCHEDULE), .errors = "409 422"},
         {"getSchedule", "GET", "/v1/jobs/{jobId}/schedules/{scheduleId}",
          "Shows the schedule of a job.", ANSWER(schedule_status)},
         {"putSchedule", "PUT", "/v1/jobs/{jobId}/schedules/{scheduleId}",
          "Replaces the schedule of a job.", ANSWER(schedule_status), BODY(schedule, SCHEDULE),
          .errors = "422"},
         {"deleteSchedule", "DELETE", "/v1/jobs/{jobId}/schedules/{scheduleId}",
          "Removes the schedule of a job.", STATUS(200), .errors = "422",
          .ignores = "stopCurrentJobRuns"})},

    {"/v1/runs", "Not in Metronome. Submitted runs and arrays.", FOR_OWNERS, .handler = rest_runs,
     .section = "runs",
     OPERATIONS(
         {"listRuns", "GET", "/v1/runs", "Lists batch jobs and their array tasks.",
          ANSWER(run_list), QUERY(runs_query)},
         {"submitRun", "POST", "/v1/runs", "Submits a batch job.", CREATED(run_status),
          BODY(submission, "{\"array\":\"1-10\",\"run\":{\"cmd\":\"date\"}}"), .errors = "422 429"},
         {"getRun", "GET", "/v1/runs/{run}", "Shows a batch job.", ANSWER(run_status),
          QUERY(run_query)},
         {"searchElements", "GET", "/v1/runs/{run}/elements", "Searches all array tasks of a job.",
          ANSWER(found_elements), QUERY(elements_query)},
         {"cancelRun", "POST", "/v1/runs/{run}/actions/cancel",
          "Cancels pending array tasks, and kills running array tasks.",
          ACTION(changed, "{\"indices\":\"1-5\"}")},
         {"holdRun", "POST", "/v1/runs/{run}/actions/hold",
          "Keeps pending array tasks from starting.", ACTION(changed, "{}")},
         {"releaseRun", "POST", "/v1/runs/{run}/actions/release", "Lets held array tasks start.",
          ACTION(changed, "{}")},
         {"requeueRun", "POST", "/v1/runs/{run}/actions/requeue",
          "Makes running and ended array tasks pending again.",
          ACTION(changed, "{\"states\":[\"FAILED\"]}")},
         {"signalRun", "POST", "/v1/runs/{run}/actions/signal",
          "Sends a signal to the running tasks.", ACTION(changed, "{\"signal\":\"USR1\"}")},
         {"measureRun", "POST", "/v1/runs/{run}/actions/measure",
          "Tells what the running array tasks use.", ACTION(measurement, "{}")},
         {"updateRun", "POST", "/v1/runs/{run}/actions/update", "Changes a batch job.",
          ANSWER(changed), BODY(run_update, "{\"maxRunning\":2}"), .errors = "409 422 429"})},

    {"/v1/stakes",
     "Not in Metronome. What runs on the agents that ?agent=ID names, and what runs elsewhere.",
     FOR_READERS, .handler = rest_stakes, .methods = "GET,HEAD", .section = "agents",
     OPERATIONS({"getStakes", "GET", "/v1/stakes",
                 "Tells what runs on some agents, and what runs elsewhere.", ANSWER(stakes),
                 QUERY(stakes_query)})},

    {"/v0/scheduled-jobs", "Jobs together with schedules.", AS_JOBS,
     .same_as = "/v1/scheduled-jobs"},

    {"/v1/scheduled-jobs", "The same.", AS_JOBS, .section = "jobs",
     OPERATIONS({"listScheduledJobs", "GET", "/v1/scheduled-jobs", "Lists the jobs.",
                 ANSWER(job_statuses), QUERY(job_query)},
                {"createScheduledJob", "POST", "/v1/scheduled-jobs",
                 "Defines a job with its schedule.", CREATED(job_status), BODY(job, SCHEDULED_JOB),
                 .errors = "409 422"},
                {"getScheduledJob", "GET", "/v1/scheduled-jobs/{jobId}", "Shows a job.",
                 ANSWER(job_status), QUERY(job_query)},
                {"putScheduledJob", "PUT", "/v1/scheduled-jobs/{jobId}",
                 "Replaces a job and its schedule.", ANSWER(job_status), BODY(job, SCHEDULED_JOB),
                 .errors = "409 422"},
                {"deleteScheduledJob", "DELETE", "/v1/scheduled-jobs/{jobId}", "Deletes a job.",
                 ANSWER(job_status), .errors = "409"})},

    {"/v1/queue", "Runs that wait for resources.", FOR_READERS, .handler = rest_job_queue,
     .methods = "GET,HEAD", .section = "jobs",
     OPERATIONS({"listQueuedJobs", "GET", "/v1/queue",
                 "Lists the runs of cron jobs that wait for resources.", ANSWER(queued_jobs)})},

    {"/v1/queue/nodes", "Not in Metronome. All agents, and what is allocated there.", FOR_READERS,
     .handler = rest_nodes, .methods = "GET,HEAD", .section = "agents",
     OPERATIONS({"listNodes", "GET", "/v1/queue/nodes",
                 "Lists the agents, and what is allocated there.", ANSWER(nodes)})},

    {"/v1/queue/shares", "Not in Metronome. What each user and account is due, and has used.",
     FOR_READERS, .handler = rest_shares, .methods = "GET,HEAD", .section = "queue",
     OPERATIONS({"getShares", "GET", "/v1/queue/shares",
                 "Tells what each user and account is due, and has used.", ANSWER(shares)})},

    {"/v1/queue/users", "Not in Metronome. The weights and limits of users.", FOR_READERS,
     .handler = rest_queue_users, .section = "queue",
     OPERATIONS(
         {"listUsers", "GET", "/v1/queue/users", "The same as /v1/queue/shares.", ANSWER(shares)},
         {"getUser", "GET", "/v1/queue/users/{user}", "Shows a user's weight and limits.",
          ANSWER(user_settings)},
         {"putUser", "PUT", "/v1/queue/users/{user}", "Replaces a user's weight and limits.",
          ANSWER(user_settings), BODY(queue_user, "{\"maxCpus\":100}"), .errors = "422"},
         {"deleteUser", "DELETE", "/v1/queue/users/{user}", "Removes a user's weight and limits.",
          STATUS(204)})},

    {"/v1/queue/accounts", "Not in Metronome. Groups of users with a weight.", FOR_READERS,
     .handler = rest_accounts, .section = "queue",
     OPERATIONS({"listAccounts", "GET", "/v1/queue/accounts", "The same as /v1/queue/shares.",
                 ANSWER(shares)},
                {"getAccount", "GET", "/v1/queue/accounts/{name}", "Shows an account.",
                 ANSWER(account_settings)},
                {"putAccount", "PUT", "/v1/queue/accounts/{name}",
                 "Creates or replaces an account.", ANSWER(account_settings),
                 BODY(queue_account, "{\"users\":[\"ann\"]}"), .errors = "422"},
                {"deleteAccount", "DELETE", "/v1/queue/accounts/{name}", "Deletes an account.",
                 STATUS(204)})},

    {"/v1/queue/partitions",
     "Not in Metronome. Named sets of nodes, with their users and time limits.", FOR_READERS,
     .handler = rest_partitions, .section = "queue",
     OPERATIONS({"listPartitions", "GET", "/v1/queue/partitions", "Lists the partitions.",
                 ANSWER(partitions)},
                {"getPartition", "GET", "/v1/queue/partitions/{name}", "Shows a partition.",
                 ANSWER(partition)},
                {"putPartition", "PUT", "/v1/queue/partitions/{name}",
                 "Creates or replaces a partition.", ANSWER(partition),
                 BODY(queue_partition, "{\"nodes\":[\"ALL\"],\"maxTime\":86400}"), .errors = "422"},
                {"deletePartition", "DELETE", "/v1/queue/partitions/{name}",
                 "Deletes a partition's settings.", STATUS(204)})},

    {"/v1/queue/reservations",
     "Not in Metronome. Hosts that belong to some users' runs for a time.", FOR_READERS,
     .handler = rest_bookings, .section = "queue",
     OPERATIONS(
         {"listReservations", "GET", "/v1/queue/reservations", "Lists the reservations.",
          ANSWER(reservations)},
         {"getReservation", "GET", "/v1/queue/reservations/{name}", "Shows a reservation.",
          ANSWER(reservation)},
         {"putReservation", "PUT", "/v1/queue/reservations/{name}",
          "Creates or replaces a reservation.", ANSWER(reservation),
          BODY(queue_reservation, "{\"end\":4102444800000,\"hosts\":[\"n1\"],\"users\":[\"ann\"]}"),
          .errors = "422"},
         {"deleteReservation", "DELETE", "/v1/queue/reservations/{name}", "Deletes a reservation.",
          STATUS(204)})},

    {"/v1/scheduler", "Jobs, by the API of Chronos.", AS_CHRONOS, .section = "chronos",
     OPERATIONS({"listChronosJobs", "GET", "/v1/scheduler/jobs", "Lists the jobs.",
                 ANSWER(chronos_statuses)},
                {"searchChronosJobs", "GET", "/v1/scheduler/jobs/search", "Searches the jobs.",
                 ANSWER(chronos_statuses), QUERY(chronos_query)},
                {"summarizeChronosJobs", "GET", "/v1/scheduler/jobs/summary",
                 "Lists the states of the jobs.", ANSWER(chronos_summary)},
                {"getGraphAsDot", "GET", "/v1/scheduler/graph/dot",
                 "Shows the dependencies of the jobs, for Graphviz.", PLAIN_TEXT},
                {"getGraphAsCsv", "GET", "/v1/scheduler/graph/csv",
                 "Shows the dependencies of the jobs, as CSV.", PLAIN_TEXT},
                {"postChronosJob", "POST", "/v1/scheduler/iso8601",
                 "Defines or replaces a job with a schedule.", STATUS(204),
                 BODY(chronos_job, CHRONOS_JOB), .errors = "409 422"},
                {"putChronosJob", "PUT", "/v1/scheduler/iso8601", "The same as POST.", STATUS(204),
                 BODY(chronos_job, CHRONOS_JOB), .errors = "409 422"},
                {"postDependentJob", "POST", "/v1/scheduler/dependency",
                 "Defines or replaces a job that follows others.", STATUS(204),
                 BODY(chronos_job, CHRONOS_CHILD), .errors = "409 422"},
                {"putDependentJob", "PUT", "/v1/scheduler/dependency", "The same as POST.",
                 STATUS(204), BODY(chronos_job, CHRONOS_CHILD), .errors = "409 422"},
                {"getChronosJob", "GET", "/v1/scheduler/job/{jobId}", "Shows a job.",
                 ANSWER(chronos_status)},
                {"startChronosJob", "PUT", "/v1/scheduler/job/{jobId}", "Runs a job now.",
                 STATUS(204), .errors = "422"},
                {"deleteChronosJob", "DELETE", "/v1/scheduler/job/{jobId}",
                 "Deletes a job. Its followers get its parents, or its schedule.", STATUS(204)},
                {"markChronosJob", "PUT", "/v1/scheduler/job/success/{jobId}",
                 "Counts a success for a job.", PLAIN_TEXT, .ignores = "arguments"},
                {"stopChronosJob", "DELETE", "/v1/scheduler/task/kill/{jobId}",
                 "Stops the runs of a cron job.", STATUS(204)})},

    {"/scheduler", "The same, as it was called before.", AS_CHRONOS, .same_as = "/v1/scheduler"},

    // The shell checks the URL first, so it has a row of its own for this path.
    {"/v2/eventSubscriptions", NULL, FOR_ADMINS, .handler = rest_subscribers, .verbs = " ",
     PARAMETERS({.names = "callbackUrl"}), .section = "events",
     OPERATIONS({"listSubscribers", "GET", "/v2/eventSubscriptions",
                 "Lists the URLs that events are POSTed to.", ANSWER(subscribers)},
                {"subscribe", "POST", "/v2/eventSubscriptions", "Has events POSTed to a URL.",
                 ANSWER(subscription), .errors = "422"},
                {"unsubscribe", "DELETE", "/v2/eventSubscriptions", "Ends that.",
                 ANSWER(subscription), .errors = "422"})},
    {0},
};

const struct route *routes_find(const char *path)
{
    const struct route *best = NULL;
    for (const struct route *route = marathon_routes; route->path != NULL; route++) {
        if (!text_starts_with(path, route->path) || strchr("/:", path[strlen(route->path)]) == NULL)
            continue;
        if (best == NULL || strlen(route->path) > strlen(best->path))
            best = route;
    }
    return best;
}
