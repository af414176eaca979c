// SPDX-License-Identifier: Apache-2.0
//
// Completes the task of an element: its variables, and its command. A run with files, a work
// directory or output paths starts through a shell, which prepares these and then replaces itself
// by the program. That needs nothing new of the agent, and works in any container with a shell.
// Users' texts reach that shell only in single quotes or in variables. Further variables let an
// agent start the task more cheaply, and without that shell (model/task_start.h).

#include "base/ascii.h"
#include "base/utf8.h"
#include "marathon/agents/nodes.h"
#include "marathon/agents/quarantine.h"
#include "marathon/batch/jobs/run.h"
#include "marathon/batch/jobs/run_upload.h"
#include "marathon/definition/runtime.h"
#include "marathon/instances/digests.h"
#include "marathon/scheduler/status.h"
#include "marathon/state/state.h"
#include "model/account_label.h"
#include "model/image_runtime.h"
#include "model/task_message.h"
#include "model/task_output.h"
#include "model/task_start.h"
#include "model/upload.h"

#define SCRIPT_NAME ".script"
#define SLURM_ORDER "MESOS_SLURM_ORDER_" // begins the variables that Slurm's commands pack
#define PATTERN_LETTERS "AjatxuN%"

enum { PIECE_SIZE = 96 * 1024, WIDTH_MAX = 20 }; // a file travels in variables of that size

struct making {
    const struct instance *instance;
    const struct run *run;
    const struct element *element;
    uint32_t index;
    struct arena *arena;
    Mesos__V1__CommandInfo *command;
    struct buf shell;      // what the shell has to do
    const char *out, *err; // the output files; `err` is NULL if it is the same
    unsigned piece_count;
};

// ---- variables ----

static void set(struct making *t, const char *name, const char *value)
{
    Mesos__V1__Environment__Variable *variable =
        WIRE_NEW(t->arena, Mesos__V1__Environment__Variable, mesos__v1__environment__variable);
    variable->name = TEXT(name);
    variable->value = arena_strdup(t->arena, value);
    WIRE_PUSH(t->command->environment, variables, variable);
}

static void set_number(struct making *t, const char *name, uint64_t value)
{
    set(t, name, arena_printf(t->arena, "%llu", (unsigned long long)value));
}

static void set_ranks(struct making *t)
{
    AUTO_BUF struct buf hosts = BUF_INIT, names = BUF_INIT, ips = BUF_INIT, ports = BUF_INIT;
    const struct instance *i = t->instance;
    while (i->rank > 0)
        i = LIST_ENTRY(i->ranks.previous, struct instance, ranks);
    for (uint32_t rank = 0; rank < t->run->nodes; rank++) {
        const char *comma = rank > 0 ? "," : "";
        buf_printf(&hosts, "%s%s", comma, i->host);
        buf_printf(&names, "%s%s", comma, instance_node_name(i));
        buf_printf(&ips, "%s%s", comma, i->agent_ip != NULL ? i->agent_ip : i->host);
        if (i->port_count > 0)
            buf_printf(&ports, "%s%d", comma, i->ports[0]);
        i = LIST_ENTRY(i->ranks.next, struct instance, ranks);
    }
    set(t, "MESOS_JOB_HOSTS", hosts.data);
    set(t, "MESOS_JOB_NODE_NAMES", names.data);
    set(t, "MESOS_JOB_IPS", ips.data);
    if (ports.size > 0)
        set(t, "MESOS_JOB_PORTS", ports.data);
}

static void set_variables(struct making *t)
{
    const struct run *run = t->run;
    WIRE_RESERVE(t->arena, t->command->environment, variables, 18);
    set_number(t, "MESOS_JOB_ID", run->number);
    set(t, "MESOS_JOB_NAME", run->name);
    if (run->partition != NULL)
        set(t, "MESOS_JOB_PARTITION", run->partition);
    const char *account = run->marathon->runs->listener->find_account(run);
    if (account != NULL)
        set(t, "MESOS_JOB_ACCOUNT", account);
    set_number(t, "MESOS_JOB_INDEX", t->index);
    set_number(t, "MESOS_JOB_ELEMENT_ID", run->number + t->instance->position);
    set_number(t, "MESOS_JOB_COUNT", run->indices.count);
    set_number(t, "MESOS_JOB_ATTEMPT", t->element->attempt);
    set_number(t, "MESOS_JOB_RANK", t->instance->rank);
    set_number(t, "MESOS_JOB_NODES", run->nodes);
    set_number(t, "MESOS_JOB_TIME_LIMIT", (uint64_t)run->time_limit_s);
    set_ranks(t);
    if (run->marathon->options.roster != NULL)
        set(t, "MESOS_JOB_SECURE", "1");
    set(t, "MESOS_JOB_USES_NAMES", "1"); // for a node of 0.6.0
    if (run->overtime_s > 0)
        set(t, TASK_GRACE_AT_OOM_VARIABLE, "1");
    if (run->nodes > 1)
        set(t, TASK_MESSAGE_VARIABLE, "message");
    else
        set(t, TASK_START_VARIABLE, TASK_START_EARLY);
}

// Turns variables that may hold the owner's login into secrets, which no daemon shows. A job that
// submits jobs may have that login, also in the variables that Slurm's commands pack.
static void hide_logins(struct making *t)
{
    enum { HIDDEN_MAX = 32 }; // an agent limits the secrets of a task
    size_t count = 0;
    WIRE_FOREACH (t->command->environment, variables, one) {
        if (one->value == NULL || count == HIDDEN_MAX)
            continue;
        if (strcmp(one->name, RUN_LOGIN_VARIABLE) != 0 && !text_starts_with(one->name, SLURM_ORDER))
            continue;
        char *text = TAKE_PTR(one->value);
        WIRE_SET(one, type, MESOS__V1__ENVIRONMENT__VARIABLE__TYPE__SECRET);
        one->secret = WIRE_NEW(t->arena, Mesos__V1__Secret, mesos__v1__secret);
        WIRE_SET(one->secret, type, MESOS__V1__SECRET__TYPE__VALUE);
        one->secret->value = WIRE_NEW(t->arena, Mesos__V1__Secret__Value, mesos__v1__secret__value);
        one->secret->value->data = (ProtobufCBinaryData){strlen(text), (uint8_t *)text};
        count++;
    }
}

static void set_account(const struct run *run, Mesos__V1__TaskInfo *task, struct arena *arena)
{
    const char *account = run->marathon->runs->listener->find_account(run);
    size_t kept = 0;
    WIRE_FOREACH (task->labels, labels, one) // a label of the run must not name another account
        if (strcmp(one->key, ACCOUNT_LABEL) != 0)
            task->labels->labels[kept++] = one;
    task->labels->n_labels = kept;
    if (account == NULL)
        return;
    Mesos__V1__Label *label = WIRE_NEW(arena, Mesos__V1__Label, mesos__v1__label);
    label->key = TEXT(ACCOUNT_LABEL);
    label->value = TEXT(account);
    WIRE_RESERVE(arena, task->labels, labels, 1);
    task->labels->labels[task->labels->n_labels++] = label;
}

// ---- patterns ----

bool run_is_pattern(const char *path)
{
    for (const char *at = path; (at = strchr(at, '%')) != NULL; at++) {
        size_t digits = strspn(++at, "0123456789");
        at += digits;
        if (digits > 2 || *at == '\0' || strchr(PATTERN_LETTERS, *at) == NULL)
            return false;
    }
    return path[0] != '\0';
}

static char *fill_pattern(const struct making *t, const char *path)
{
    const struct run *run = t->run;
    AUTO_BUF struct buf out = BUF_INIT;
    for (const char *at = path; *at != '\0'; at++) {
        if (*at != '%') {
            buf_putc(&out, *at);
            continue;
        }
        int width = 0;
        for (at++; *at >= '0' && *at <= '9'; at++)
            width = width * 10 + (*at - '0');
        const uint64_t numbers[] = {run->number, run->number + t->instance->position, t->index,
                                    t->instance->rank};
        const char *const texts[] = {run->name, run->user, t->instance->host, "%"};
        size_t which = (size_t)(strchr(PATTERN_LETTERS, *at) - PATTERN_LETTERS);
        if (which < ARRAY_COUNT(numbers))
            buf_printf(&out, "%0*llu", width < WIDTH_MAX ? width : WIDTH_MAX,
                       (unsigned long long)numbers[which]);
        else
            buf_puts(&out, texts[which - ARRAY_COUNT(numbers)]);
    }
    return arena_strdup(t->arena, out.size > 0 ? out.data : "");
}

static char *fill_argument(const struct making *t, const char *text)
{
    static const char *const marks[] = {"{index}", "${MESOS_JOB_INDEX}", "$MESOS_JOB_INDEX"};
    AUTO_BUF struct buf out = BUF_INIT;
    while (*text != '\0') {
        size_t size = 0;
        for (size_t i = 0; i < ARRAY_COUNT(marks); i++)
            size = text_starts_with(text, marks[i]) ? strlen(marks[i]) : size;
        if (size > 0)
            buf_printf(&out, "%u", t->index);
        else
            buf_putc(&out, *text);
        text += size > 0 ? size : 1;
    }
    return arena_strdup(t->arena, out.size > 0 ? out.data : "");
}

// ---- the shell ----

// Defines the shell's function `fail`. `mark` goes before its words.
static char *define_failure(const struct making *t, const char *mark)
{
    return arena_printf(t->arena,
                        "fail() { f=\"$MESOS_SANDBOX\"/" TASK_FAILURE_FILE "; "
                        "printf '%s%%s\\n' \"$1\" >\"$f\" || "
                        "command -p ln -sf '%s" TASK_FAILURE_SHORT_TEXT "' \"$f\"; exit 126; }\n",
                        mark, mark);
}

// Ends the last command. If that fails, the executor adds the words to the task's message.
static void put_failure(struct making *t, const char *what, const char *path)
{
    buf_puts(&t->shell, " || fail ");
    text_put_word(&t->shell, arena_printf(t->arena, "%s %s", what, path));
    buf_putc(&t->shell, '\n');
}

static void add_file(struct making *t, const Marathon__RunFile *file)
{
    const char *text = file->text != NULL ? file->text : file->base64;
    unsigned first = t->piece_count;
    bool is_in_copy = t->run->upload != NULL && strcmp(file->name, SCRIPT_NAME) != 0;
    const char *path =
        is_in_copy ? arena_printf(t->arena, UPLOAD_DIRECTORY "/%s", file->name) : file->name;
    buf_puts(&t->shell, "printf %s ''");
    for (size_t left = strlen(text), size; left > 0; left -= size, text += size) {
        size = left > PIECE_SIZE ? utf8_whole_size(text, PIECE_SIZE) : left;
        char *name = arena_printf(t->arena, "MESOS_JOB_PIECE%u", t->piece_count++);
        WIRE_RESERVE(t->arena, t->command->environment, variables, 1);
        set(t, name, arena_strndup(t->arena, text, size));
        buf_printf(&t->shell, " \"$%s\"", name);
    }
    if (file->text == NULL) // the job's own PATH may lack the system's directories
        buf_puts(&t->shell, " | PATH=\"/usr/bin:/bin:$PATH\" base64 -d");
    buf_puts(&t->shell, " >\"$MESOS_SANDBOX\"/");
    text_put_word(&t->shell, path);
    if (file->executable) {
        buf_puts(&t->shell, " && command -p chmod +x \"$MESOS_SANDBOX\"/");
        text_put_word(&t->shell, path);
    }
    put_failure(t, "cannot write", file->name);
    for (; first < t->piece_count; first++)
        buf_printf(&t->shell, "unset MESOS_JOB_PIECE%u\n", first);
}

static bool appends(const struct making *t)
{
    return t->run->given->append_output || t->element->attempt > 0 || t->run->nodes > 1;
}

// Redirects an output. With `command`, a redirection that fails does not end the shell.
static void add_output(struct making *t, int fd, const char *path)
{
    buf_printf(&t->shell, "command exec %d%s", fd, appends(t) ? ">>" : ">");
    text_put_word(&t->shell, path);
    put_failure(t, "cannot write", path);
}

static void enter(struct making *t, const char *path)
{
    if (path == NULL)
        return;
    buf_puts(&t->shell, "cd ");
    text_put_word(&t->shell, path);
    put_failure(t, "cannot enter", path);
}

static void set_preparation(struct making *t, const char *name, const char *value)
{
    if (value == NULL)
        return;
    WIRE_RESERVE(t->arena, t->command->environment, variables, 1);
    set(t, name, value);
    buf_printf(&t->shell, "unset %s\n", name);
}

// Returns the path as it reads before the shell has entered the work directory, or NULL.
static const char *locate(const struct making *t, const char *path)
{
    const char *directory = t->run->given->work_dir;
    if (path == NULL || path[0] == '/' || directory == NULL)
        return path;
    return arena_printf(t->arena, "%s/%s", directory, path);
}

// The shell opens the files only if the agent has not given the task pipes to them.
static void add_outputs(struct making *t)
{
    if (t->out == NULL && t->err == NULL)
        return;
    buf_puts(&t->shell, "if [ \"$" TASK_OUTPUT_VARIABLE "\" != " TASK_OUTPUT_DONE " ]; then\n");
    if (t->out != NULL)
        add_output(t, 1, t->out);
    if (t->err != NULL)
        add_output(t, 2, t->err);
    else
        buf_puts(&t->shell, "exec 2>&1\n");
    buf_puts(&t->shell, "fi\n");
    const char *directory = t->run->given->work_dir;
    if (directory != NULL && strstr(directory, "/..") != NULL)
        return; // after a symbolic link, `cd` may go elsewhere than the kernel
    set_preparation(t, TASK_OUTPUT_VARIABLE,
                    appends(t) ? TASK_OUTPUT_APPEND : TASK_OUTPUT_TRUNCATE);
    set_preparation(t, TASK_OUTPUT_STDOUT, locate(t, t->out));
    set_preparation(t, TASK_OUTPUT_STDERR, locate(t, t->err));
}

// Enters the uploaded directory. Call it after add_outputs, whose paths start at the sandbox.
static void enter_copy(struct making *t)
{
    const Marathon__Submission *given = t->run->given;
    if (t->run->upload == NULL)
        return;
    bool stays = given->work_dir != NULL || WIRE_GET(given->run->container, working_dir) != NULL;
    buf_printf(&t->shell, "%s \"$MESOS_SANDBOX\"/" UPLOAD_DIRECTORY, stays ? "test -d" : "cd");
    put_failure(t, "its agent needs an upgrade for", "--copy=DIR");
}

static void prepare(struct making *t)
{
    const Marathon__Submission *given = t->run->given;
    t->out = given->stdout_path != NULL ? fill_pattern(t, given->stdout_path) : NULL;
    t->err = given->stderr_path != NULL ? fill_pattern(t, given->stderr_path) : NULL;
    if (text_is_equal(t->err, t->out))
        t->err = NULL;
    WIRE_FOREACH (given, files, file)
        add_file(t, file);
    if (given->script != NULL)
        add_file(t, &(Marathon__RunFile){
                        .name = TEXT(SCRIPT_NAME), .text = given->script, .executable = true});
    enter(t, given->work_dir);
    add_outputs(t);
    enter_copy(t);
}

// ---- paths that an agent may lack ----

static bool is_of_slurm(const struct run *run)
{
    WIRE_FOREACH (run->given->run, env, one)
        if (text_starts_with(one->key, SLURM_ORDER))
            return true;
    return false;
}

bool run_opens_paths(const struct run *run)
{
    const Marathon__Submission *given = run->given;
    if (given->work_dir != NULL || given->stdout_path != NULL || given->stderr_path != NULL)
        return true;
    return given->n_files > 0 || given->script != NULL || run->upload != NULL || is_of_slurm(run);
}

static const char *find_label(const struct run *run, const char *key)
{
    WIRE_FOREACH (run->given, labels, one)
        if (strcmp(one->key, key) == 0)
            return one->value;
    return NULL;
}

// Returns the directory without which a job of sbatch does not begin here, or NULL. It goes to /tmp
// once other agents lack that too. srun and salloc often come from a folder that no agent has.
static const char *find_slurm_directory(const struct making *t)
{
    bool is_of_sbatch = is_of_slurm(t->run) && find_label(t->run, SBATCH_LABEL) != NULL;
    if (!is_of_sbatch || !quarantine_is_alone(t->instance))
        return NULL;
    return find_label(t->run, "slurm.chdir");
}

// Checks that an output is writable. It skips a pipe, whose reader would see an end of file.
static void check_output(struct making *t, const char *path)
{
    if (path == NULL)
        return;
    buf_puts(&t->shell, "test -p ");
    text_put_word(&t->shell, path);
    buf_puts(&t->shell, " || true >>");
    text_put_word(&t->shell, path);
    put_failure(t, "cannot write", path);
}

// Adds a check of the paths. The ranks start together, so each checks before any program begins.
static void add_check(struct making *t)
{
    struct making check = *t;
    check.shell = (struct buf)BUF_INIT;
    enter(&check, find_slurm_directory(t));
    enter(&check, t->run->given->work_dir);
    check_output(&check, t->out);
    check_output(&check, t->err);
    if (check.shell.size == 0)
        return;
    AUTO_FREE char *mark = outcome_mark(t->instance, MARK_OF_CHECK);
    WIRE_RESERVE(t->arena, t->command->environment, variables, 1);
    set(t, TASK_CHECK_VARIABLE,
        arena_printf(t->arena, "%s%s", define_failure(t, mark), check.shell.data));
    buf_free(&check.shell);
    if (t->shell.size > 0)
        buf_puts(&t->shell, "unset " TASK_CHECK_VARIABLE "\n");
}

// Gives a Slurm job its mark. Its first node opens the files itself; the others only run steps.
static void give_slurm_mark(struct making *t)
{
    AUTO_FREE char *mark = outcome_mark(t->instance, MARK_OF_COMMAND);
    WIRE_RESERVE(t->arena, t->command->environment, variables, 3);
    set(t, TASK_MARK_VARIABLE, mark);
    if (find_label(t->run, SBATCH_LABEL) != NULL)
        set(t, TASK_OUTPUT_VARIABLE, TASK_OUTPUT_OWN);
    if (find_slurm_directory(t) != NULL)
        set(t, TASK_STRICT_VARIABLE, "1");
}

// ---- the command ----

static bool is_shell_name(const char *name)
{
    return name[strspn(name, ASCII_ALNUM "_")] == '\0' && (name[0] < '0' || name[0] > '9');
}

// Writes a word in the single quotes of `env -S`.
static void put_env_word(struct buf *out, const char *text)
{
    buf_putc(out, '\'');
    for (; *text != '\0'; text++) {
        if (*text == '\'' || *text == '\\')
            buf_putc(out, '\\');
        buf_putc(out, *text);
    }
    buf_putc(out, '\'');
}

// Dash drops a variable with a name such as spring.profile. So its value passes the shell under
// another name, and `env -S` sets it again. That reads the value from its environment, so no
// command line shows it. BusyBox has no -S, but its shell drops nothing.
static void restore_odd_variables(struct making *t)
{
    AUTO_BUF struct buf options = BUF_INIT, settings = BUF_INIT, names = BUF_INIT;
    Mesos__V1__Environment *all = t->command->environment;
    size_t count = all->n_variables;
    WIRE_RESERVE(t->arena, all, variables, count);
    for (size_t i = 0; i < count; i++) {
        const Mesos__V1__Environment__Variable *one = all->variables[i];
        if (is_shell_name(one->name))
            continue;
        Mesos__V1__Environment__Variable *copy = arena_zalloc(t->arena, sizeof(*copy));
        *copy = *one; // it may be a secret
        copy->name = arena_printf(t->arena, "MESOS_JOB_PIECE%u", t->piece_count++);
        WIRE_PUSH(all, variables, copy);
        buf_printf(&options, "-u %s ", copy->name);
        buf_putc(&settings, ' ');
        put_env_word(&settings, one->name);
        buf_printf(&settings, "=${%s}", copy->name);
        buf_printf(&names, " %s", copy->name);
    }
    if (names.size == 0)
        return;
    // `env` would take a program with "=" in its path for a variable. `nice` only passes it on.
    buf_puts(&t->shell, "if command -p env -S -- >/dev/null 2>&1; then\n"
                        "case $1 in *=*) set -- \"$(command -pv nice)\" -n 0 \"$@\";; esac\n"
                        "set -- \"$(command -pv env)\" -S ");
    text_put_word(&t->shell, arena_printf(t->arena, "%s--%s", options.data, settings.data));
    buf_printf(&t->shell, " \"$@\"\nelse\nunset%s\nfi\n", names.data);
}

// Whether `cd` would put this very text into $PWD.
static bool is_plain_path(const char *path)
{
    static const char *const odd_parts[] = {"//", "/./", "/../"};
    AUTO_FREE char *closed = mem_printf("%s/", path);
    for (size_t i = 0; i < ARRAY_COUNT(odd_parts); i++)
        if (strstr(closed, odd_parts[i]) != NULL)
            return strcmp(path, "/") == 0;
    return true;
}

// Tells the agent what the shell does, if it can do all of that itself.
static void describe_preparation(struct making *t)
{
    const Marathon__Submission *given = t->run->given;
    if (t->run->nodes > 1 || given->n_files > 0 || given->script != NULL || t->piece_count > 0 ||
        t->run->upload != NULL)
        return;
    if (runtime_is_oci(given->run->container))
        return; // its arguments lack the program's name
    if (given->work_dir != NULL && !is_plain_path(given->work_dir))
        return;
    set_preparation(t, TASK_PREPARE_VARIABLE,
                    appends(t) ? TASK_PREPARE_APPEND : TASK_PREPARE_TRUNCATE);
    set_preparation(t, TASK_PREPARE_DIRECTORY, given->work_dir);
    set_preparation(t, TASK_PREPARE_STDOUT, t->out);
    set_preparation(t, TASK_PREPARE_STDERR, t->err);
}

// Makes the path of an attached program absolute, since an image may start in another directory.
static void find_copied_program(struct making *t)
{
    const Marathon__Submission *given = t->run->given;
    if (!runtime_run_has_image(given->run) || given->work_dir != NULL ||
        t->command->n_arguments == 0 || !text_starts_with(t->command->arguments[0], "./"))
        return;
    WIRE_FOREACH (given, files, file) {
        if (strcmp(file->name, t->command->arguments[0] + 2) != 0)
            continue;
        buf_puts(&t->shell, "shift; set -- \"$MESOS_SANDBOX\"/");
        text_put_word(&t->shell, file->name);
        buf_puts(&t->shell, " \"$@\"\n");
    }
}

static void start_through_shell(struct making *t, Mesos__V1__TaskInfo *task)
{
    Mesos__V1__CommandInfo *command = t->command;
    bool has_script = t->run->given->script != NULL;
    const Marathon__Run *work = t->run->given->run;
    bool is_oci = runtime_is_oci(work->container);
    char **given = command->arguments;
    size_t count = command->n_arguments;
    if (has_script)
        buf_puts(&t->shell, "set -- \"$MESOS_SANDBOX\"/" SCRIPT_NAME " \"$@\"\n");
    else if (t->run->upload == NULL)
        find_copied_program(t);
    if (has_script || !command->shell) // the shell of `cmd` would drop them in any case
        restore_odd_variables(t);
    describe_preparation(t);
    WIRE_CLEAR(command, arguments);
    WIRE_RESERVE(t->arena, command, arguments, count + 7);
    if (work->docker == NULL && !is_oci) // Docker's arguments begin after the program's name
        WIRE_PUSH(command, arguments, TEXT("/bin/sh"));
    WIRE_PUSH(command, arguments, TEXT("-c"));
    // On several nodes, the program of another rank may have begun.
    AUTO_FREE char *mark =
        t->run->nodes == 1 ? outcome_mark(t->instance, MARK_OF_COMMAND) : mem_strdup("");
    WIRE_PUSH(command, arguments,
              arena_printf(t->arena, "%s%sexec \"$@\"", define_failure(t, mark), t->shell.data));
    WIRE_PUSH(command, arguments, TEXT("sh"));
    if (command->shell && !has_script) {
        WIRE_PUSH(command, arguments, TEXT("/bin/sh"));
        WIRE_PUSH(command, arguments, TEXT("-c"));
        WIRE_PUSH(command, arguments, command->value);
    } else if (is_oci && !has_script && command->value != NULL) {
        WIRE_PUSH(command, arguments, command->value); // its own entry point
    }
    for (size_t i = 0; i < count; i++)
        WIRE_PUSH(command, arguments, given[i]);
    command->shell = false;
    command->value = TEXT("/bin/sh");
    if (work->docker != NULL)
        task_set_entrypoint(task, "/bin/sh", t->arena);
}

void run_complete_task(const struct launch *launch, Mesos__V1__TaskInfo *task, struct arena *arena)
{
    const struct instance *i = launch->instance;
    const struct run *run = run_of(i->app);
    struct making t = {
        .instance = i,
        .run = run,
        .element = run_element(run, i->position),
        .index = indices_at(&run->indices, i->position),
        .arena = arena,
        .command = task->command,
    };
    task->name = run->name;
    task->discovery = NULL;
    task_limit_time(task, run->given->run->max_completion_time, arena);
    if (run->owner != NULL)
        hide_logins(&t);
    set_variables(&t);
    set_account(run, task, arena);
    upload_complete_task(i, task, arena);
    if (run->given->expand_args && t.command->n_arguments > 0) {
        WIRE_RESERVE(arena, t.command, arguments, 1); // a copy, because the app has the list
        WIRE_FOREACH (t.command, arguments, one)
            t.command->arguments[one_index] = fill_argument(&t, one);
        if (t.command->value != NULL)
            t.command->value = fill_argument(&t, t.command->value);
    }
    prepare(&t);
    if (run->nodes > 1)
        add_check(&t);
    if (i->rank == 0 && is_of_slurm(run))
        give_slurm_mark(&t);
    if (t.shell.size > 0)
        start_through_shell(&t, task);
    Mesos__V1__OciInfo *oci = WIRE_GET(task->container, oci);
    if (oci != NULL && oci->user == NULL)
        WIRE_SET(oci, as_owner, true);
    // One request to the registry serves all its tasks.
    if ((run->indices.count > 1 || run->nodes > 1) && app_lacks_digest(i->app, launch->version))
        task->container->mesos->image->cached = false;
    if (oci == NULL && WIRE_GET(task->container, mesos) != NULL && t.command->value == NULL) {
        WIRE_RESERVE(arena, t.command->environment, variables, 1);
        set(&t, IMAGE_CMD_VARIABLE, IMAGE_CMD_REPLACE);
    }
    buf_free(&t.shell);
}
