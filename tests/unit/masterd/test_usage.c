// SPDX-License-Identifier: Apache-2.0
//
// The record of ended tasks in a real master server, while one of its threads stands still.

#include "../net/harness.h"

#include <glob.h>
#include <semaphore.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "masterd/usage/ended.h"
#include "net/link.h"
#include "wire/wire.h"

// The agent "A" runs the task "runs" of the framework "F".
struct world {
    struct harness h;
    char folder[32], path[64];
    struct replica *replica;
    struct master_server *server;
    struct link *link;
    bool is_open;
    struct agent *agent;
    struct task *task;
};

static void on_open(void *ctx, struct link *link)
{
    (void)link;
    ((struct world *)ctx)->is_open = true;
}

static void on_frame(void *ctx, struct link *link, uint32_t channel, const void *data, size_t size)
{
    (void)ctx;
    (void)link;
    (void)channel;
    (void)data;
    (void)size;
}

static void on_close(void *ctx, struct link *link, const struct error *err)
{
    (void)err;
    ((struct world *)ctx)->link = link_free(link);
}

static void *decode(const ProtobufCMessageDescriptor *type, const char *json, struct arena *arena)
{
    ProtobufCMessage *message;
    assert_int_equal(wire_json_decode(type, arena, json, strlen(json), &message, NULL), 0);
    return message;
}

static void add_agent(struct world *w)
{
    static const struct link_callbacks callbacks = {on_open, on_frame, on_close};
    static const char json[] =
        "{\"type\":\"REREGISTER\",\"reregister\":{\"agent\":{\"info\":{\"id\":{\"value\":\"A\"},"
        "\"hostname\":\"h\"},\"version\":\"1.11.0\",\"pid\":\"slave(1)@127.0.0.1:7001\"},"
        "\"frameworks\":[{\"info\":{\"user\":\"u\",\"name\":\"f\",\"id\":{\"value\":\"F\"}},"
        "\"tasks\":[{\"name\":\"n\",\"task_id\":{\"value\":\"runs\"},\"framework_id\":{\"value\":"
        "\"F\"},\"agent_id\":{\"value\":\"A\"},\"state\":\"TASK_RUNNING\"}]}]}}";
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_BUF struct buf frame = BUF_INIT;
    struct master *core = master_server_core(w->server);
    w->link = link_connect(w->h.env, "127.0.0.1", master_server_port(w->server), &callbacks, w);
    HARNESS_UNTIL(&w->h, w->is_open);
    wire_encode(decode(&meseta__link__to_master__descriptor, json, arena), &frame);
    link_send(w->link, 1, frame.data, frame.size);
    HARNESS_UNTIL(&w->h, map_has(&core->frameworks, "F"));
    const struct framework *f = map_get(&core->frameworks, "F");
    w->agent = map_get(&core->agents, "A");
    w->task = map_get(&f->tasks, "runs");
}

static void world_init(struct world *w)
{
    *w = (struct world){.folder = "/tmp/meseta-usage-XXXXXX"};
    assert_non_null(mkdtemp(w->folder));
    text_format(w->path, sizeof(w->path), "%s/usage.db", w->folder);
    harness_init(&w->h, NULL);
    const struct replica_options place = {.content = "registry", .is_in_memory = true};
    assert_int_equal(replica_open(w->h.env, &place, &w->replica, NULL), 0);
    struct master_server_options options = {
        .env = w->h.env,
        .replica = w->replica,
        .listen_ip = "127.0.0.1",
        .usage_path = w->path,
        .usage_size_max = 1 << 30,
        .usage_age_max_ns = 3600 * NS_PER_S,
    };
    master_options_init(&options.master);
    options.master.id = "M";
    options.master.ip = "127.0.0.1";
    options.master.hostname = "localhost";
    assert_int_equal(master_server_new(&options, &w->server, NULL), 0);
    add_agent(w);
}

static size_t count_files(const struct world *w, const char *pattern, bool removes)
{
    AUTO_FREE char *paths = mem_printf("%s/%s", w->folder, pattern);
    glob_t found = {0};
    size_t count = glob(paths, 0, NULL, &found) == 0 ? found.gl_pathc : 0;
    for (size_t i = 0; removes && i < count; i++)
        unlink(found.gl_pathv[i]);
    globfree(&found);
    return count;
}

static void world_free(struct world *w)
{
    w->link = link_free(w->link);
    harness_turn(&w->h);
    master_server_free(w->server);
    replica_free(w->replica);
    harness_free(&w->h);
    assert_int_equal(count_files(w, "usage-rows.*", false), 0);
    count_files(w, "*", true);
    assert_int_equal(rmdir(w->folder), 0);
}

// Each row is of another task that has finished.
static void add_rows(struct world *w, unsigned count)
{
    static unsigned serial;
    char id[16];
    struct task copy = *w->task;
    copy.state = MESOS__V1__TASK_STATE__TASK_FINISHED;
    copy.id = id;
    for (; count > 0; count--) {
        text_format(id, sizeof(id), "t%u", serial++);
        master_ended_add(w->server, &copy, "h");
    }
}

// ---- a thread that stands still ----

struct stop {
    struct env_work work;
    sem_t may_go;
    bool is_over;
};

static void stand_still(struct env_work *work)
{
    while (sem_wait(&CONTAINER_OF(work, struct stop, work)->may_go) != 0) {
    }
}

static void on_stop_over(struct env_work *work)
{
    CONTAINER_OF(work, struct stop, work)->is_over = true;
}

static void stop_begin(struct world *w, struct stop *stop, enum env_pool pool)
{
    *stop = (struct stop){.work = {.run = stand_still, .done = on_stop_over, .drop = on_stop_over}};
    assert_int_equal(sem_init(&stop->may_go, 0, 0), 0);
    env_work_start(w->h.env, pool, &stop->work);
}

static void stop_end(struct world *w, struct stop *stop)
{
    sem_post(&stop->may_go);
    HARNESS_UNTIL(&w->h, stop->is_over);
    sem_destroy(&stop->may_go);
}

// Returns when the pool has done all that it was given before.
static void await_pool(struct world *w, enum env_pool pool)
{
    struct stop stop;
    stop_begin(w, &stop, pool);
    stop_end(w, &stop);
}

// ---- acknowledgements ----

static bool is_acknowledgement_held(struct world *w, const char *task_id)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *json =
        arena_printf(arena,
                     "{\"type\":\"ACKNOWLEDGE\",\"acknowledge\":{\"framework_id\":{\"value\":"
                     "\"F\"},\"task_id\":{\"value\":\"%s\"},\"uuid\":\"AAAA\"}}",
                     task_id);
    master_link_send(w->server, w->agent->channel,
                     decode(&meseta__link__to_agent__descriptor, json, arena));
    return !list_is_empty(&w->server->held_frames);
}

static void test_only_the_acknowledgement_of_an_end_waits(void **state)
{
    (void)state;
    struct world w;
    world_init(&w);
    add_rows(&w, 1);
    assert_false(is_acknowledgement_held(&w, "runs"));
    assert_true(is_acknowledgement_held(&w, "ended"));
    HARNESS_UNTIL(&w.h, list_is_empty(&w.server->held_frames));
    world_free(&w);
}

static void test_nothing_waits_for_a_disk_that_was_slow(void **state)
{
    (void)state;
    struct world w;
    struct stop journal;
    world_init(&w);
    stop_begin(&w, &journal, ENV_POOL_JOURNAL);
    add_rows(&w, 1);
    HARNESS_UNTIL(&w.h, master_ended_count_kept(w.server) == 1);
    stop_end(&w, &journal);
    await_pool(&w, ENV_POOL_JOURNAL);
    add_rows(&w, 1);
    assert_false(is_acknowledgement_held(&w, "ended"));
    // It waits again once a write was fast.
    HARNESS_UNTIL(&w.h, (add_rows(&w, 1), is_acknowledgement_held(&w, "ended")));
    world_free(&w);
}

static void test_old_files_go_without_the_journals_thread(void **state)
{
    (void)state;
    struct world w;
    struct stop journal, file;
    world_init(&w);
    stop_begin(&w, &file, ENV_POOL_ENDED);
    add_rows(&w, 1);
    HARNESS_UNTIL(&w.h, count_files(&w, "usage-rows.*", false) == 1);
    stop_begin(&w, &journal, ENV_POOL_JOURNAL);
    stop_end(&w, &file);
    HARNESS_UNTIL(&w.h, count_files(&w, "usage-rows.*", false) == 0);
    stop_end(&w, &journal);
    world_free(&w);
}

// ---- reports ----

static int ask_for_report(struct world *w)
{
    int fd = harness_dial(&(struct harness){.port = master_server_port(w->server)});
    harness_puts(&w->h, fd,
                 "GET /usage?until=9000000000 HTTP/1.1\r\nHost: 127.0.0.1\r\n"
                 "Connection: close\r\n\r\n");
    return fd;
}

static void expect_report(struct world *w, int fd, const char *tasks)
{
    AUTO_BUF struct buf answer = BUF_INIT;
    harness_receive(&w->h, fd, &answer, NULL);
    close(fd);
    if (strstr(answer.data, tasks) == NULL || strstr(answer.data, "\"running\":1") == NULL)
        fail_msg("%s", answer.data);
}

static void test_a_report_reads_waiting_rows_in_slices(void **state)
{
    (void)state;
    struct world w;
    struct stop file, sums;
    world_init(&w);
    stop_begin(&w, &file, ENV_POOL_ENDED);
    add_rows(&w, 3000);
    harness_turn_for(&w.h, 1100); // these are now being written, and the next ones are not
    add_rows(&w, 2001);
    expect_report(&w, ask_for_report(&w), "\"tasks\":5001,");

    // The rows reach the file after the first slice. Another client leaves meanwhile.
    stop_begin(&w, &sums, ENV_POOL_ANSWERS);
    int fd = ask_for_report(&w), other = ask_for_report(&w);
    HARNESS_UNTIL(&w.h, w.server->usage_report_count == 2);
    harness_turn_for(&w.h, 5);
    harness_reset(other);
    stop_end(&w, &file);
    HARNESS_UNTIL(&w.h, access(w.path, F_OK) == 0 && count_files(&w, "usage-rows.*", false) == 0);
    stop_end(&w, &sums);
    expect_report(&w, fd, "\"tasks\":5001,");
    world_free(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_the_acknowledgement_of_an_end_waits),
        cmocka_unit_test(test_nothing_waits_for_a_disk_that_was_slow),
        cmocka_unit_test(test_old_files_go_without_the_journals_thread),
        cmocka_unit_test(test_a_report_reads_waiting_rows_in_slices),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
