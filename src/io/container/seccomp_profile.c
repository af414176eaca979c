// SPDX-License-Identifier: Apache-2.0

#include "container/seccomp_profile.h"

#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <seccomp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/log.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/text.h"
#include "proto/mesos.pb-c.h"
#include "proto/seccomp.pb-c.h"
#include "wire/wire.h"

enum {
    ARGUMENTS_MAX = 6,
    NUMBERS_MAX = 1000, // an architecture's system calls are numbered within such a range
    X32_FIRST = 0x40000000,
};

typedef Meseta__SeccompProfile profile_t;
typedef Meseta__SeccompProfile__Rule rule_t;
typedef Meseta__SeccompProfile__Condition condition_t;

struct word {
    const char *name;
    uint32_t value;
};

static int find_word(const struct word *words, size_t count, const char *name, uint32_t *ret_value,
                     struct error *err)
{
    for (size_t i = 0; name != NULL && i < count; i++) {
        if (strcmp(words[i].name, name) == 0) {
            *ret_value = words[i].value;
            return 0;
        }
    }
    return error_set(err, -EINVAL, "'%s' is unknown", name != NULL ? name : "");
}

static int find_action(const char *name, uint32_t errno_value, uint32_t *ret_action,
                       struct error *err)
{
    const struct word actions[] = {
        {"SCMP_ACT_ALLOW", SCMP_ACT_ALLOW},
        {"SCMP_ACT_ERRNO", SCMP_ACT_ERRNO(errno_value)},
        {"SCMP_ACT_KILL", SCMP_ACT_KILL},
        {"SCMP_ACT_KILL_THREAD", SCMP_ACT_KILL_THREAD},
        {"SCMP_ACT_KILL_PROCESS", SCMP_ACT_KILL_PROCESS},
        {"SCMP_ACT_LOG", SCMP_ACT_LOG},
        {"SCMP_ACT_TRAP", SCMP_ACT_TRAP},
        {"SCMP_ACT_TRACE", SCMP_ACT_TRACE(errno_value)},
    };
    return find_word(actions, ARRAY_COUNT(actions), name, ret_action, err);
}

// ---- conditions of rules ----

// Returns this machine's architecture by its name in Docker's profiles.
static const char *own_architecture(void)
{
    static const char *const names[][2] = {
        {"x86_64", "amd64"},    {"aarch64", "arm64"}, {"i686", "x86"},        {"armv7l", "arm"},
        {"ppc64le", "ppc64le"}, {"s390x", "s390x"},   {"riscv64", "riscv64"},
    };
    static struct utsname machine;
    if (uname(&machine) < 0)
        return "";
    for (size_t i = 0; i < ARRAY_COUNT(names); i++)
        if (strcmp(machine.machine, names[i][0]) == 0)
            return names[i][1];
    return machine.machine;
}

static bool has_capability(uint64_t capabilities, const char *name)
{
    enum { FIRST = MESOS__V1__CAPABILITY_INFO__CAPABILITY__CHOWN };
    const char *own = text_starts_with(name, "CAP_") ? name + strlen("CAP_") : name;
    int value = wire_enum_value(&mesos__v1__capability_info__capability__descriptor, own);
    return value >= FIRST && value < FIRST + 64 && (capabilities >> (value - FIRST) & 1) != 0;
}

static bool names_machine(const condition_t *condition)
{
    for (size_t i = 0; i < condition->n_arches; i++)
        if (strcmp(condition->arches[i], own_architecture()) == 0)
            return true;
    return false;
}

static bool counts(const rule_t *rule, uint64_t capabilities)
{
    const condition_t *includes = rule->includes, *excludes = rule->excludes;
    if (includes != NULL && includes->n_arches > 0 && !names_machine(includes))
        return false;
    for (size_t i = 0; includes != NULL && i < includes->n_caps; i++)
        if (!has_capability(capabilities, includes->caps[i]))
            return false;
    if (excludes != NULL && names_machine(excludes))
        return false;
    for (size_t i = 0; excludes != NULL && i < excludes->n_caps; i++)
        if (has_capability(capabilities, excludes->caps[i]))
            return false;
    return true;
}

// ---- the filter ----

static int read_arguments(const rule_t *rule, struct scmp_arg_cmp *arguments, struct error *err)
{
    static const struct word comparisons[] = {
        {"SCMP_CMP_NE", SCMP_CMP_NE},
        {"SCMP_CMP_LT", SCMP_CMP_LT},
        {"SCMP_CMP_LE", SCMP_CMP_LE},
        {"SCMP_CMP_EQ", SCMP_CMP_EQ},
        {"SCMP_CMP_GE", SCMP_CMP_GE},
        {"SCMP_CMP_GT", SCMP_CMP_GT},
        {"SCMP_CMP_MASKED_EQ", SCMP_CMP_MASKED_EQ},
    };
    if (rule->n_args > ARGUMENTS_MAX)
        return error_set(err, -EINVAL, "a system call has at most six arguments");
    for (size_t i = 0; i < rule->n_args; i++) {
        const Meseta__SeccompProfile__Argument *one = rule->args[i];
        uint32_t comparison = 0;
        int code = find_word(comparisons, ARRAY_COUNT(comparisons), one->op, &comparison, err);
        if (code != 0)
            return code;
        if (one->index >= ARGUMENTS_MAX)
            return error_set(err, -EINVAL, "a system call has no argument %u", one->index);
        arguments[i] = (struct scmp_arg_cmp){
            .arg = one->index,
            .op = (enum scmp_compare)comparison,
            .datum_a = one->value,
            .datum_b = one->valuetwo,
        };
    }
    return 0;
}

static int add_name(scmp_filter_ctx filter, const char *name, uint32_t action, const rule_t *rule,
                    const struct scmp_arg_cmp *arguments, struct error *err)
{
    int number = seccomp_syscall_resolve_name(name);
    if (number == __NR_SCMP_ERROR) {
        log_warning("The seccomp library knows no system call '%s': its rule is left out", name);
        return 0;
    }
    // A rule cannot compare the same argument twice. Then each comparison becomes its own rule, as
    // in Docker.
    bool has_double = false;
    for (size_t i = 0; i < rule->n_args; i++)
        for (size_t j = 0; j < i; j++)
            has_double |= arguments[i].arg == arguments[j].arg;
    int code = 0;
    if (!has_double)
        code = seccomp_rule_add_array(filter, action, number, (unsigned)rule->n_args, arguments);
    for (size_t i = 0; has_double && code == 0 && i < rule->n_args; i++)
        code = seccomp_rule_add_array(filter, action, number, 1, &arguments[i]);
    return code < 0 ? error_errno(err, code, "the rule of '%s' cannot be added", name) : 0;
}

static int add_rule(scmp_filter_ctx filter, const rule_t *rule, uint32_t usual, struct error *err)
{
    struct scmp_arg_cmp arguments[ARGUMENTS_MAX];
    uint32_t action;
    int code = find_action(rule->action, rule->has_errnoret ? rule->errnoret : EPERM, &action, err);
    if (code == 0)
        code = read_arguments(rule, arguments, err);
    if (code < 0 || action == usual)
        return code;
    if (rule->name != NULL)
        code = add_name(filter, rule->name, action, rule, arguments, err);
    for (size_t i = 0; code == 0 && i < rule->n_names; i++)
        code = add_name(filter, rule->names[i], action, rule, arguments, err);
    return code;
}

// Returns 0 for an unknown name.
static uint32_t find_architecture(const char *name)
{
    AUTO_FREE char *own = mem_strdup(text_starts_with(name, "SCMP_ARCH_") ? name + 10 : name);
    return seccomp_arch_resolve_name(text_lower(own));
}

static int add_architecture(scmp_filter_ctx filter, const char *name, struct error *err)
{
    uint32_t architecture = find_architecture(name);
    if (architecture == 0)
        return error_set(err, -EINVAL, "the architecture '%s' is unknown", name);
    int code = seccomp_arch_add(filter, architecture);
    return code < 0 && code != -EEXIST
               ? error_errno(err, code, "the architecture '%s' cannot be added", name)
               : 0;
}

// Adds the architectures that the profile lists, and the subarchitectures of this machine's.
static int add_architectures(scmp_filter_ctx filter, const profile_t *profile, struct error *err)
{
    int code = 0;
    for (size_t i = 0; code == 0 && i < profile->n_architectures; i++)
        code = add_architecture(filter, profile->architectures[i], err);
    for (size_t i = 0; code == 0 && i < profile->n_archmap; i++) {
        const Meseta__SeccompProfile__Architecture *one = profile->archmap[i];
        if (one->architecture == NULL ||
            find_architecture(one->architecture) != seccomp_arch_native())
            continue;
        for (size_t j = 0; code == 0 && j < one->n_subarchitectures; j++)
            code = add_architecture(filter, one->subarchitectures[j], err);
    }
    return code;
}

// ---- calls that the profile cannot know ----
//
// Programs try a new system call first, and fall back on an older one only after ENOSYS. So a
// profile that denies by default gives ENOSYS for calls above the highest that it names, as in
// runc, and for those that the library does not know. Instructions before the library's decide
// that.

static void put_instruction(struct buf *out, struct sock_filter instruction)
{
    buf_append(out, &instruction, sizeof(instruction));
}

#define STATEMENT(...) put_instruction(out, (struct sock_filter)BPF_STMT(__VA_ARGS__))
#define JUMP(test, ...)                                                                            \
    put_instruction(out, (struct sock_filter)BPF_JUMP(BPF_JMP | (test) | BPF_K, __VA_ARGS__))

static void put_range(uint32_t architecture, uint32_t first, uint32_t last, struct buf *out)
{
    STATEMENT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, arch));
    JUMP(BPF_JEQ, architecture == SCMP_ARCH_X32 ? SCMP_ARCH_X86_64 : architecture, 0, 4);
    STATEMENT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr));
    JUMP(BPF_JGE, first, 0, 2);
    JUMP(BPF_JGT, last, 1, 0);
    STATEMENT(BPF_RET | BPF_K, SCMP_ACT_ERRNO(ENOSYS));
}

static void put_unknown_of(uint32_t architecture, const struct map *named, struct buf *out)
{
    int some = seccomp_syscall_resolve_name_arch(architecture, "read");
    uint32_t base = some >= X32_FIRST ? X32_FIRST : (uint32_t)some / NUMBERS_MAX * NUMBERS_MAX;
    bool is_known[NUMBERS_MAX];
    uint32_t end = 0; // after the highest that the profile names
    for (uint32_t i = 0; i < NUMBERS_MAX; i++) {
        char *name = seccomp_syscall_resolve_num_arch(architecture, (int)(base + i));
        is_known[i] = name != NULL;
        end = name != NULL && map_has(named, name) ? i + 1 : end;
        free(name);
    }
    for (uint32_t i = 0; end > 0 && i < NUMBERS_MAX; i++) {
        uint32_t first = i;
        while (i < NUMBERS_MAX && (i >= end || !is_known[i]))
            i++;
        if (i > first)
            put_range(architecture, base + first, base + i - 1, out);
    }
}

static void put_unknown(scmp_filter_ctx filter, const profile_t *profile, struct buf *out)
{
    static const uint32_t architectures[] = {
        SCMP_ARCH_X86_64,  SCMP_ARCH_X86,      SCMP_ARCH_X32,    SCMP_ARCH_AARCH64, SCMP_ARCH_ARM,
        SCMP_ARCH_PPC64LE, SCMP_ARCH_PPC64,    SCMP_ARCH_PPC,    SCMP_ARCH_S390X,   SCMP_ARCH_S390,
        SCMP_ARCH_RISCV64, SCMP_ARCH_MIPSEL64, SCMP_ARCH_MIPSEL,
    };
    struct map named = MAP_INIT;
    for (size_t i = 0; i < profile->n_syscalls; i++) {
        rule_t *rule = profile->syscalls[i];
        if (rule->name != NULL)
            map_put(&named, rule->name, rule);
        for (size_t j = 0; j < rule->n_names; j++)
            map_put(&named, rule->names[j], rule);
    }
    for (size_t i = 0; i < ARRAY_COUNT(architectures); i++)
        if (seccomp_arch_exist(filter, architectures[i]) == 0)
            put_unknown_of(architectures[i], &named, out);
    map_free(&named);
}

// ---- the whole ----

static int write_out(scmp_filter_ctx filter, struct buf *out, struct error *err)
{
    AUTO_CLOSE int fd = memfd_create("seccomp", MFD_CLOEXEC);
    int code = fd < 0 ? -errno : seccomp_export_bpf(filter, fd);
    char data[4096];
    ssize_t n = code;
    for (off_t at = 0; code == 0 && (n = pread(fd, data, sizeof(data), at)) > 0; at += n)
        buf_append(out, data, (size_t)n);
    return code < 0 || n < 0 ? error_errno(err, code < 0 ? code : -errno, "it cannot be written")
                             : 0;
}

int seccomp_compile(const char *text, size_t size, uint64_t capabilities, struct buf *out,
                    struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    ProtobufCMessage *message;
    int code =
        wire_json_decode(&meseta__seccomp_profile__descriptor, arena, text, size, &message, err);
    if (code < 0)
        return code;
    const profile_t *profile = (const void *)message;
    uint32_t usual;
    code =
        find_action(profile->defaultaction,
                    profile->has_defaulterrnoret ? profile->defaulterrnoret : EPERM, &usual, err);
    if (code < 0)
        return code;
    scmp_filter_ctx filter = seccomp_init(usual);
    if (filter == NULL)
        return error_set(err, -EINVAL, "the default action '%s' cannot be", profile->defaultaction);
    // Build a binary tree: it is faster per system call than a list of hundreds.
    (void)seccomp_attr_set(filter, SCMP_FLTATR_CTL_OPTIMIZE, 2);
    code = add_architectures(filter, profile, err);
    for (size_t i = 0; code == 0 && i < profile->n_syscalls; i++)
        if (counts(profile->syscalls[i], capabilities))
            code = add_rule(filter, profile->syscalls[i], usual, err);
    if (code == 0 && usual != SCMP_ACT_ALLOW && usual != SCMP_ACT_LOG &&
        strcmp(profile->defaultaction, "SCMP_ACT_TRACE") != 0)
        put_unknown(filter, profile, out);
    if (code == 0)
        code = write_out(filter, out, err);
    seccomp_release(filter);
    return code;
}
