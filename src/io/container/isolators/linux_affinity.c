// SPDX-License-Identifier: Apache-2.0
//
// Gives a command task processors of its own, if it asks by MESOS_PIN_CPUS=1 and has whole cpus.
// This is best effort: a task that cannot have them runs on all processors, like any other.
//
// Agents that share a machine must not choose the same processor, so the holder's agent takes a
// lock in /sys. Each network namespace has its own /sys, with locks of its own. Nothing is stored:
// a later agent reads the supervisor's affinity.

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/cgroup_driver.h"
#include "container/isolators/isolator.h"
#include "container/order_write.h"
#include "container/processors.h"

#define FOLDER "/sys/devices/system/cpu/cpu%d"
#define ROOTS_FILE "/sys/bus/cpu/uevent" // only root can open it; it is never written
#define FIRST_NETWORK_FILE "/proc/sys/net/core/netdev_max_backlog" // other namespaces lack it
#define PATIENCE_NS NS_PER_S // for the processors of a task that has ended

enum { EXECUTOR_CPUS = 100 }; // thousandths that a command task's container has on top

struct processors {
    size_t count;
    size_t offered; // the agent's whole cpus
    size_t held;
    bool has_told_of_rival;
    struct processor all[];
};

// ---- the machine ----

static int read_place(int number, const char *name, int fallback)
{
    AUTO_FREE char *path = mem_printf(FOLDER "/topology/%s", number, name);
    AUTO_FREE char *text = NULL;
    size_t size;
    return file_read(path, 64, &text, &size, NULL) == 0 ? (int)strtol(text, NULL, 10) : fallback;
}

// Whether other agents may hold locks that we cannot see, and so would choose the same processors.
static bool may_have_hidden_rivals(int64_t allowed_count)
{
    if (access(FIRST_NETWORK_FILE, F_OK) == 0)
        return false;
    return allowed_count >= sysconf(_SC_NPROCESSORS_ONLN); // fewer were chosen for this agent
}

// An agent with a small part of the processors probably shares them with other programs.
void affinity_begin(struct containerizer *c, int64_t cpus)
{
    cpu_set_t allowed;
    if (!c->options.pin_cpus || sched_getaffinity(0, sizeof(allowed), &allowed) < 0)
        return;
    int64_t count = CPU_COUNT(&allowed);
    if (cpus > count * 1000 || cpus * 2 <= count * 1000) {
        log_info("Jobs get no processors of their own here: the agent has %g cpus, and may use %d "
                 "processors",
                 (double)cpus / 1000, (int)count);
        return;
    }
    if (!c->options.insists_on_pinning && may_have_hidden_rivals(count)) {
        log_info("Jobs get no processors of their own here: agents in other containers might "
                 "choose the same ones. Give --pin_cpus if there are none");
        return;
    }
    struct processors *p = c->processors =
        mem_zalloc(sizeof(*p) + (size_t)count * sizeof(struct processor));
    p->offered = (size_t)(cpus / 1000);
    for (int number = 0; number < CPU_SETSIZE; number++) {
        if (!CPU_ISSET((size_t)number, &allowed))
            continue;
        p->all[p->count++] = (struct processor){
            .number = number,
            .package = read_place(number, "physical_package_id", 0),
            .core = read_place(number, "core_id", number),
            .lock_fd = -1,
        };
    }
    processors_sort(p->all, p->count);
}

static void stop(struct containerizer *c)
{
    mem_free(TAKE_PTR(c->processors));
}

static int lock_byte(int fd, int number, short type)
{
    struct flock byte = {.l_type = type, .l_whence = SEEK_SET, .l_start = number, .l_len = 1};
    return fcntl(fd, F_OFD_SETLK, &byte);
}

// Returns false if another agent has it. Root locks a byte of a file, which no user can take from
// it. Others lock the processor's folder. Without /sys there is nobody to ask.
static bool lock(struct processor *one)
{
    AUTO_CLOSE int fd = open(ROOTS_FILE, O_WRONLY | O_CLOEXEC);
    int result;
    if (fd >= 0) {
        result = lock_byte(fd, one->number, F_WRLCK);
    } else {
        char path[64];
        text_format(path, sizeof(path), FOLDER, one->number);
        fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        result = fd >= 0 ? flock(fd, LOCK_EX | LOCK_NB) : 0;
    }
    if (result < 0 && errno == EAGAIN)
        return false;
    one->lock_fd = TAKE_FD(fd);
    return true;
}

// Releases a processor's lock. Closing is not enough, as a child may not have exec'ed yet.
static void unlock(struct processor *one)
{
    if (one->lock_fd < 0)
        return;
    (void)lock_byte(one->lock_fd, one->number, F_UNLCK);
    (void)flock(one->lock_fd, LOCK_UN);
    fd_close_at(&one->lock_fd);
    one->lock_fd = -1;
}

static void tell_of_rival(struct processors *p, const struct processor *one)
{
    if (!p->has_told_of_rival)
        log_info("Another program has locked processor %d, probably another agent. Jobs get only "
                 "those that are not locked; lslocks shows the locks",
                 one->number);
    p->has_told_of_rival = true;
}

// ---- a container ----

static void hold(struct container *container, struct processor *one)
{
    one->holder = container;
    container->owner->processors->held++;
    container->is_pinned = true;
}

static void forget(struct container *container)
{
    struct processors *p = container->owner->processors;
    for (size_t i = 0; container->is_pinned && i < p->count; i++) {
        struct processor *one = &p->all[i];
        if (one->holder != container)
            continue;
        unlock(one);
        one->holder = NULL;
        p->held--;
    }
    container->is_pinned = false;
}

// Returns how many processors would suit the container, or 0.
static size_t count_suitable(const struct container *container)
{
    const struct container_limits *limits = &container->spec->limits;
    int64_t cpus = limits->cpus - EXECUTOR_CPUS;
    if (container->owner->processors == NULL || !container->spec->is_command_task)
        return 0;
    if (limits->has_revocable_cpus)
        return 0; // those are other tasks' processors
    if (limits->cpus_max > limits->cpus)
        return 0; // it may use more than it has asked for
    return cpus > 0 && cpus % 1000 == 0 ? (size_t)(cpus / 1000) : 0;
}

static void take(struct container *container, size_t wanted)
{
    struct processors *p = container->owner->processors;
    struct processor *one;
    while (wanted > 0 && (one = processors_choose(p->all, p->count, container)) != NULL) {
        one->is_out = !lock(one);
        if (one->is_out) {
            tell_of_rival(p, one);
            continue;
        }
        hold(container, one);
        wanted--;
    }
    for (size_t i = 0; i < p->count; i++)
        p->all[i].is_out = false;
    if (wanted > 0)
        forget(container);
}

static int arrange(struct container *container, struct error *)
{
    struct processors *p = container->owner->processors;
    size_t wanted = count_suitable(container);
    if (wanted == 0 || container->is_pinned)
        return 0;
    if (!text_is_equal(variables_get(container->spec->environment, "MESOS_PIN_CPUS"), "1"))
        return 0;
    take(container, wanted);
    // The master gives away no more than the agent has. So a holder's task has ended.
    if (!container->is_pinned && p->held + wanted > p->offered)
        return isolation_retry(container, PATIENCE_NS);
    return 0;
}

// Also sets the cpuset, if there is one. A task can widen its affinity, as MPI's launchers do.
static void confine(const struct container *container, const int64_t *numbers, size_t count)
{
    const struct cgroup *cgroup = container_own_cgroup(container);
    AUTO_BUF struct buf list = BUF_INIT;
    struct error err;
    if (cgroup == NULL || !cgroup_driver_has(cgroup->driver, CGROUP_CPUSET))
        return;
    for (size_t i = 0; i < count; i++)
        buf_printf(&list, "%s%d", i > 0 ? "," : "", (int)numbers[i]);
    if (cgroup_write_file(cgroup, CGROUP_CPUSET, "cpuset.cpus", list.data, &err) < 0)
        log_warning("Container %s gets no cpuset: %s", container->id, err.text);
}

static int enter(struct container *container, struct buf *order, struct error *)
{
    const struct container *root = container_root(container);
    const struct processors *p = container->owner->processors;
    size_t count = 0;
    if (!root->is_pinned)
        return 0;
    AUTO_FREE int64_t *record = mem_calloc(2 + p->count, sizeof(*record));
    int64_t *numbers = record + 2;
    record[0] = ORDER_PRCTL_PROCESSORS;
    for (size_t i = 0; i < p->count; i++)
        if (p->all[i].holder == root)
            numbers[count++] = p->all[i].number;
    if (container == root)
        confine(container, numbers, count);
    order_put_numbers(order, ORDER_PRCTL, record, 2 + count);
    return 0;
}

// Reads a task's processors. A task that has them all looks unpinned, but leaves no cpus to others.
static int recover(struct container *container, struct error *)
{
    struct processors *p = container->owner->processors;
    size_t wanted = count_suitable(container);
    cpu_set_t own;
    if (wanted == 0 || wanted == p->count || container->state != CONTAINER_RUNNING)
        return 0;
    if (sched_getaffinity(container->pid, sizeof(own), &own) < 0 ||
        (size_t)CPU_COUNT(&own) != wanted)
        return 0;
    for (size_t i = 0; i < p->count; i++) {
        if (p->all[i].holder != NULL || !CPU_ISSET((size_t)p->all[i].number, &own))
            continue;
        (void)lock(&p->all[i]); // it runs there in any case
        hold(container, &p->all[i]);
    }
    return 0;
}

const struct isolator isolator_linux_affinity = {
    .name = "linux/affinity",
    .is_given = true,
    .stop = stop,
    .arrange = arrange,
    .enter = enter,
    .recover = recover,
    .forget = forget,
};
