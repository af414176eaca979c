// SPDX-License-Identifier: Apache-2.0
//
// A row is a head and a body. The body has the numbers, in the machine's byte order, and then the
// texts, each with a NUL behind it. `gpu_busy` and the account follow, up to the last one that is
// set.

#include "store/ended_rows.h"

#include <string.h>
#include <zlib.h>

#include "base/mem.h"

#define TIME_MAX_MS (INT64_C(1) << 50)

struct head {
    uint32_t size, crc; // of the body
};

enum { OUTCOME, STARTED, ENDED, CPUS, MEM, GPUS, USED_CPU, USED_MEM, NUMBERS };

static void put_text(const char *text, struct buf *out)
{
    buf_append(out, text, strlen(text) + 1);
}

void ended_row_put(const struct ended_task *task, struct buf *out)
{
    const int64_t numbers[NUMBERS] = {task->outcome,     task->started_ms,  task->ended_ms,
                                      task->cpus,        task->mem,         task->gpus,
                                      task->used_cpu_ms, task->used_mem_kib};
    struct head head = {0};
    size_t start = out->size;
    buf_append(out, &head, sizeof(head));
    buf_append(out, numbers, sizeof(numbers));
    put_text(task->id, out);
    put_text(task->name, out);
    for (size_t i = 0; i < ENDED_ACCOUNT; i++)
        put_text(task->texts[i], out);
    if (task->gpu_busy != 0 || ended_has_account(task))
        buf_append(out, &task->gpu_busy, sizeof(task->gpu_busy));
    if (ended_has_account(task))
        put_text(task->texts[ENDED_ACCOUNT], out);
    head.size = (uint32_t)(out->size - start - sizeof(head));
    head.crc = (uint32_t)crc32(0, (const Bytef *)out->data + start + sizeof(head), head.size);
    memcpy(out->data + start, &head, sizeof(head));
}

static bool take_text(const char **at, const char *end, const char **ret_text)
{
    const char *nul = memchr(*at, '\0', (size_t)(end - *at));
    if (nul == NULL)
        return false;
    *ret_text = *at;
    *at = nul + 1;
    return true;
}

static bool read_body(const char *at, size_t size, struct ended_task *task)
{
    const char *end = at + size;
    int64_t numbers[NUMBERS];
    if (size < sizeof(numbers))
        return false;
    memcpy(numbers, at, sizeof(numbers));
    at += sizeof(numbers);
    if (numbers[OUTCOME] < ENDED_WELL || numbers[OUTCOME] > ENDED_LOST)
        return false;
    if (numbers[STARTED] < 0 || numbers[STARTED] > numbers[ENDED] || numbers[ENDED] > TIME_MAX_MS)
        return false;
    *task = (struct ended_task){
        .outcome = (enum ended_outcome)numbers[OUTCOME],
        .started_ms = numbers[STARTED],
        .ended_ms = numbers[ENDED],
        .cpus = numbers[CPUS],
        .mem = numbers[MEM],
        .gpus = numbers[GPUS],
        .used_cpu_ms = numbers[USED_CPU],
        .used_mem_kib = numbers[USED_MEM],
    };
    bool is_whole = take_text(&at, end, &task->id) && take_text(&at, end, &task->name);
    for (size_t i = 0; is_whole && i < ENDED_ACCOUNT; i++)
        is_whole = take_text(&at, end, &task->texts[i]);
    if (!is_whole || (size_t)(end - at) < sizeof(task->gpu_busy))
        return is_whole && at == end;
    memcpy(&task->gpu_busy, at, sizeof(task->gpu_busy));
    at += sizeof(task->gpu_busy);
    if (at == end)
        return task->gpu_busy != 0;
    return take_text(&at, end, &task->texts[ENDED_ACCOUNT]) && at == end && ended_has_account(task);
}

size_t ended_rows_read(const void *data, size_t size, struct ended_task **ret_tasks)
{
    struct ended_task *tasks = NULL;
    size_t count = 0, capacity = 0;
    struct head head;
    for (size_t at = 0; size - at >= sizeof(head); at += sizeof(head) + head.size) {
        const char *body = (const char *)data + at + sizeof(head);
        memcpy(&head, body - sizeof(head), sizeof(head));
        if (head.size > size - at - sizeof(head))
            break;
        if (head.crc != crc32(0, (const Bytef *)body, head.size))
            break;
        if (count == capacity) {
            capacity = 2 * capacity + 16;
            tasks = mem_realloc_array(tasks, capacity, sizeof(*tasks));
        }
        if (!read_body(body, head.size, &tasks[count]))
            break;
        count++;
    }
    *ret_tasks = tasks;
    return count;
}
