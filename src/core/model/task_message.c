// SPDX-License-Identifier: Apache-2.0

#include "model/task_message.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/text.h"

enum { SIGNAL_MAX = 64, REAL_TIME_FIRST = 34, DIGITS_MAX = 15 };

static const struct {
    int number;
    const char *name, *description;
} signals[] = {
    {SIGHUP, "HUP", "Hangup"},
    {SIGINT, "INT", "Interrupt"},
    {SIGQUIT, "QUIT", "Quit"},
    {SIGILL, "ILL", "Illegal instruction"},
    {SIGTRAP, "TRAP", "Trace/breakpoint trap"},
    {SIGABRT, "ABRT", "Aborted"},
    {SIGBUS, "BUS", "Bus error"},
    {SIGFPE, "FPE", "Floating point exception"},
    {SIGKILL, "KILL", "Killed"},
    {SIGUSR1, "USR1", "User defined signal 1"},
    {SIGSEGV, "SEGV", "Segmentation fault"},
    {SIGUSR2, "USR2", "User defined signal 2"},
    {SIGPIPE, "PIPE", "Broken pipe"},
    {SIGALRM, "ALRM", "Alarm clock"},
    {SIGTERM, "TERM", "Terminated"},
    {SIGCHLD, "CHLD", "Child exited"},
    {SIGCONT, "CONT", "Continued"},
    {SIGSTOP, "STOP", "Stopped (signal)"},
    {SIGTSTP, "TSTP", "Stopped"},
    {SIGTTIN, "TTIN", "Stopped (tty input)"},
    {SIGTTOU, "TTOU", "Stopped (tty output)"},
    {SIGURG, "URG", "Urgent I/O condition"},
    {SIGXCPU, "XCPU", "CPU time limit exceeded"},
    {SIGXFSZ, "XFSZ", "File size limit exceeded"},
    {SIGVTALRM, "VTALRM", "Virtual timer expired"},
    {SIGPROF, "PROF", "Profiling timer expired"},
    {SIGWINCH, "WINCH", "Window changed"},
    {SIGIO, "IO", "I/O possible"},
    {SIGPWR, "PWR", "Power failure"},
    {SIGSYS, "SYS", "Bad system call"},
};

const char *task_signal_write(const struct task_signal *signal, char out[TASK_MESSAGE_SIZE])
{
    if (signal->has_value)
        snprintf(out, TASK_MESSAGE_SIZE, "signal %d first %d", signal->number, signal->value);
    else
        snprintf(out, TASK_MESSAGE_SIZE, "signal %d %s", signal->number,
                 signal->is_for_all ? "all" : "first");
    return out;
}

bool task_signal_read(const void *data, size_t size, struct task_signal *ret_signal)
{
    char text[TASK_MESSAGE_SIZE] = "", again[TASK_MESSAGE_SIZE], target[6] = "";
    if (size == 0 || size >= sizeof(text))
        return false;
    memcpy(text, data, size);
    long long value = 0;
    *ret_signal = (struct task_signal){0};
    ret_signal->has_value =
        sscanf(text, "signal %2d %5s %10lld", &ret_signal->number, target, &value) == 3;
    ret_signal->value = (int)value;
    ret_signal->is_for_all = strcmp(target, "all") == 0;
    return ret_signal->number > 0 && ret_signal->number <= SIGNAL_MAX && strlen(text) == size &&
           strcmp(task_signal_write(ret_signal, again), text) == 0;
}

bool task_message_read(const void *data, size_t size, const char *word, int64_t *ret_numbers,
                       size_t count)
{
    const char *text = data;
    int64_t numbers[TASK_MESSAGE_NUMBERS_MAX] = {0};
    size_t at = strlen(word);
    CHECK(count <= TASK_MESSAGE_NUMBERS_MAX);
    if (size < at || memcmp(text, word, at) != 0)
        return false;
    for (size_t i = 0; i < count; i++) {
        if (at == size || text[at] != ' ')
            return false;
        size_t first = ++at;
        for (; at < size && at - first < DIGITS_MAX && text[at] >= '0' && text[at] <= '9'; at++)
            numbers[i] = numbers[i] * 10 + (text[at] - '0');
        if (at == first)
            return false;
    }
    if (at != size)
        return false;
    for (size_t i = 0; i < count; i++)
        ret_numbers[i] = numbers[i];
    return true;
}

int signal_of_name(const char *name)
{
    uint64_t number;
    if (text_parse_u64(name, &number, NULL) == 0)
        return number <= SIGNAL_MAX ? (int)number : 0;
    name += strncasecmp(name, "SIG", 3) == 0 ? 3 : 0;
    for (size_t i = 0; i < ARRAY_COUNT(signals); i++)
        if (text_is_equal_nocase(name, signals[i].name))
            return signals[i].number;
    return 0;
}

int signal_of_description(const char *text)
{
    unsigned number;
    if (sscanf(text, "Real-time signal %2u", &number) == 1)
        return REAL_TIME_FIRST + (int)number;
    for (size_t i = 0; i < ARRAY_COUNT(signals); i++)
        if (text_starts_with(text, signals[i].description))
            return signals[i].number;
    return 0;
}
