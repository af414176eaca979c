// SPDX-License-Identifier: Apache-2.0

#include "marathon/names/dns.h"

#include <arpa/inet.h>
#include <string.h>

#include "base/check.h"

enum {
    FLAG_RESPONSE = 0x8000,
    FLAG_OPCODE = 0x7800,
    FLAG_AUTHORITATIVE = 0x0400,
    FLAG_TRUNCATED = 0x0200,
    FLAG_ECHOED = FLAG_OPCODE | 0x0100 | 0x0010, // with "recursion desired", "checking disabled"
    FLAG_DNSSEC = 0x8000,                        // in an OPT record
    POINTER = 0xc000,
    POSITION_MAX = 0x3fff, // that a pointer can hold
    CLASS_IN = 1,
    CLASS_ANY = 255,
    RECORD_HEAD_SIZE = 10, // after its name
    OPT_SIZE = 1 + RECORD_HEAD_SIZE,
    PLAIN_UDP_SIZE_MAX = 512,
};

// ---- names ----

bool dns_is_in(const char *name, const char *domain)
{
    size_t size = strlen(name), tail = strlen(domain);
    return size >= tail && strcmp(name + size - tail, domain) == 0 &&
           (size == tail || name[size - tail - 1] == '.');
}

bool dns_is_name(const char *name)
{
    for (const char *at = name;; at++) {
        size_t size = strcspn(at, ".");
        at += size;
        if (size == 0 || size > DNS_LABEL_MAX || *at == '\0')
            return size > 0 && size <= DNS_LABEL_MAX && at - name <= DNS_NAME_MAX;
    }
}

// ---- queries ----

static uint16_t get_16(const uint8_t *at)
{
    return (uint16_t)(at[0] << 8 | at[1]);
}

// Returns the position after the question, or 0. Its name is the first one, so it has no pointer.
static size_t read_question(const uint8_t *data, size_t size, struct dns_query *q)
{
    size_t at = DNS_HEADER_SIZE, length = 0;
    while (at < size && data[at] != 0) {
        size_t count = data[at++];
        if (count > DNS_LABEL_MAX || count > size - at ||
            length + (length > 0) + count > DNS_NAME_MAX)
            return 0;
        if (length > 0)
            q->name[length++] = '.';
        for (; count > 0; count--, at++) {
            int c = data[at] >= 'A' && data[at] <= 'Z' ? data[at] - 'A' + 'a' : data[at];
            bool is_usual =
                (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-' || c == '_';
            q->name[length++] = (char)(is_usual ? c : '?');
        }
    }
    if (size - at < 5)
        return 0;
    q->type = get_16(data + at + 1);
    q->question_size = at + 5 - DNS_HEADER_SIZE;
    memcpy(q->question, data + DNS_HEADER_SIZE, q->question_size);
    return at + 5;
}

// Skips the records after the question, and reads the OPT record among them.
static enum dns_code read_records(const uint8_t *data, size_t size, size_t at, struct dns_query *q)
{
    size_t before = (size_t)get_16(data + 6) + get_16(data + 8);
    enum dns_code code = DNS_NOERROR;
    for (size_t n = 0; n < before + get_16(data + 10); n++) {
        size_t begin = at;
        while (at < size && data[at] > 0 && data[at] <= DNS_LABEL_MAX)
            at += 1 + (size_t)data[at];
        if (at >= size || (data[at] != 0 && data[at] < POINTER >> 8))
            return DNS_FORMERR;
        at += data[at] == 0 ? 1 : 2;
        if (at + RECORD_HEAD_SIZE > size || at + RECORD_HEAD_SIZE + get_16(data + at + 8) > size)
            return DNS_FORMERR;
        if (get_16(data + at) == DNS_OPT) {
            if (q->has_edns || n < before || at != begin + 1)
                return DNS_FORMERR;
            size_t room = get_16(data + at + 2);
            q->has_edns = true;
            q->wants_dnssec = (get_16(data + at + 6) & FLAG_DNSSEC) != 0;
            if (room > q->size_max)
                q->size_max = room < DNS_UDP_SIZE_MAX ? room : DNS_UDP_SIZE_MAX;
            code = data[at + 5] != 0 ? DNS_BADVERS : code;
        }
        at += RECORD_HEAD_SIZE + (size_t)get_16(data + at + 8);
    }
    return code;
}

bool dns_read(const void *data, size_t size, bool is_udp, const char *domain,
              struct dns_query *ret_query)
{
    const uint8_t *bytes = data;
    struct dns_query *q = ret_query;
    // Answering a response could make two servers answer each other for ever.
    if (size < DNS_HEADER_SIZE || (get_16(bytes + 2) & FLAG_RESPONSE))
        return false;
    *q = (struct dns_query){.id = get_16(bytes),
                            .flags = get_16(bytes + 2),
                            .is_udp = is_udp,
                            .size_max = is_udp ? PLAIN_UDP_SIZE_MAX : UINT16_MAX};
    size_t at = get_16(bytes + 4) == 1 ? read_question(bytes, size, q) : 0;
    q->code = at > 0 ? read_records(bytes, size, at, q) : DNS_FORMERR;
    if (q->flags & FLAG_OPCODE)
        q->code = DNS_NOTIMP;
    if (q->code != DNS_NOERROR)
        return true;
    uint16_t class = get_16(bytes + at - 2);
    if ((class != CLASS_IN && class != CLASS_ANY) || q->type == DNS_AXFR || q->type == DNS_IXFR ||
        !dns_is_in(q->name, domain))
        q->code = DNS_REFUSED;
    return true;
}

// ---- responses ----

static void set_16(struct buf *out, size_t at, size_t value)
{
    out->data[at] = (char)(value >> 8);
    out->data[at + 1] = (char)value;
}

static void put_16(struct buf *out, size_t value)
{
    buf_append(out, "\0", 2);
    set_16(out, out->size - 2, value);
}

static void put_32(struct buf *out, uint32_t value)
{
    put_16(out, value >> 16);
    put_16(out, value & UINT16_MAX);
}

static void put_labels(struct buf *out, const char *name)
{
    for (const char *at = name; *at != '\0'; at += *at == '.') {
        size_t size = strcspn(at, ".");
        buf_putc(out, (char)size);
        buf_append(out, at, size);
        at += size;
    }
}

// Begins a record for the name at `name_at`, with `size` bytes of data. False: it does not fit.
static bool put_record(struct dns_response *r, enum dns_section section, size_t name_at,
                       enum dns_type type, size_t size)
{
    size_t room = r->query->size_max - (r->query->has_edns ? OPT_SIZE : 0);
    if (r->is_full || r->out->size + 2 + RECORD_HEAD_SIZE + size > room) {
        r->is_cut = r->is_cut || section != DNS_ADDITIONAL;
        r->is_full = true;
        return false;
    }
    put_16(r->out, POINTER | name_at);
    put_16(r->out, type);
    put_16(r->out, CLASS_IN);
    put_32(r->out, r->ttl);
    put_16(r->out, size);
    r->counts[section]++;
    return true;
}

struct dns_response dns_begin(const struct dns_query *query, uint32_t ttl, struct buf *out)
{
    static const char header[DNS_HEADER_SIZE];
    buf_clear(out);
    buf_append(out, header, sizeof(header));
    buf_append(out, query->question, query->question_size);
    return (struct dns_response){.query = query, .out = out, .ttl = ttl};
}

static void put_address(struct dns_response *r, enum dns_section section, size_t name_at,
                        const char *ip)
{
    uint8_t bytes[16];
    bool is_6 = strchr(ip, ':') != NULL;
    enum dns_type type = is_6 ? DNS_AAAA : DNS_A;
    size_t size = is_6 ? 16 : 4;
    if ((section == DNS_ADDITIONAL || r->query->type == type || r->query->type == DNS_ANY) &&
        inet_pton(is_6 ? AF_INET6 : AF_INET, ip, bytes) == 1 &&
        put_record(r, section, name_at, type, size))
        buf_append(r->out, bytes, size);
}

void dns_add_address(struct dns_response *r, const char *ip)
{
    put_address(r, DNS_ANSWER, DNS_HEADER_SIZE, ip);
}

void dns_add_glue(struct dns_response *r, size_t name_at, const char *ip)
{
    if (name_at > 0 && name_at <= POSITION_MAX)
        put_address(r, DNS_ADDITIONAL, name_at, ip);
}

size_t dns_add_srv(struct dns_response *r, uint16_t port, const char *target)
{
    CHECK(dns_is_name(target));
    if ((r->query->type != DNS_SRV && r->query->type != DNS_ANY) ||
        !put_record(r, DNS_ANSWER, DNS_HEADER_SIZE, DNS_SRV, 6 + strlen(target) + 2))
        return 0;
    put_16(r->out, 0); // the priority
    put_16(r->out, 1); // the weight
    put_16(r->out, port);
    size_t at = r->out->size;
    put_labels(r->out, target); // RFC 2782 forbids a pointer here
    buf_putc(r->out, '\0');
    return at;
}

void dns_add_zone(struct dns_response *r, enum dns_section section, enum dns_type type,
                  const char *domain)
{
    size_t domain_at = DNS_HEADER_SIZE + strlen(r->query->name) - strlen(domain);
    // The zone is never transferred, so its serial number and the next three times are unused.
    const uint32_t numbers[] = {1, 60, 600, 86400, r->ttl};
    size_t server_size = sizeof("ns1") + 2, mailbox_size = sizeof("root.ns1") + 2;
    if (!put_record(r, section, domain_at, type,
                    server_size + (type == DNS_SOA ? mailbox_size + sizeof(numbers) : 0)))
        return;
    put_labels(r->out, "ns1");
    put_16(r->out, POINTER | domain_at);
    if (type != DNS_SOA)
        return;
    put_labels(r->out, "root.ns1");
    put_16(r->out, POINTER | domain_at);
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++)
        put_32(r->out, numbers[i]);
}

void dns_finish(struct dns_response *r, enum dns_code code)
{
    const struct dns_query *q = r->query;
    if (q->has_edns) {
        buf_putc(r->out, '\0');
        put_16(r->out, DNS_OPT);
        put_16(r->out, DNS_UDP_SIZE_MAX);
        put_16(r->out, (size_t)code >> 4 << 8);
        put_16(r->out, q->wants_dnssec ? FLAG_DNSSEC : 0);
        put_16(r->out, 0);
        r->counts[DNS_ADDITIONAL]++;
    }
    set_16(r->out, 0, q->id);
    // Over TCP the client could not ask for more, and some discard a truncated response.
    set_16(r->out, 2,
           FLAG_RESPONSE | (q->flags & FLAG_ECHOED) | (code & 15) |
               (code == DNS_NOERROR || code == DNS_NXDOMAIN ? FLAG_AUTHORITATIVE : 0) |
               (r->is_cut && q->is_udp ? FLAG_TRUNCATED : 0));
    set_16(r->out, 4, q->question_size > 0);
    for (size_t i = 0; i < 3; i++)
        set_16(r->out, 6 + 2 * i, r->counts[i]);
}

void dns_respond_empty(const struct dns_query *query, enum dns_code code, struct buf *out)
{
    struct dns_response r = dns_begin(query, 0, out);
    dns_finish(&r, code);
}

bool dns_is_answer(const struct buf *response)
{
    return response->size >= DNS_HEADER_SIZE &&
           (get_16((const uint8_t *)response->data + 2) & FLAG_AUTHORITATIVE);
}

size_t dns_count_answers(const struct buf *response)
{
    return response->size >= DNS_HEADER_SIZE ? get_16((const uint8_t *)response->data + 6) : 0;
}

void dns_readdress(const struct dns_query *query, struct buf *response)
{
    CHECK(response->size >= DNS_HEADER_SIZE + query->question_size);
    uint16_t flags = get_16((const uint8_t *)response->data + 2);
    set_16(response, 0, query->id);
    set_16(response, 2, (size_t)((flags & ~FLAG_ECHOED) | (query->flags & FLAG_ECHOED)));
    memcpy(response->data + DNS_HEADER_SIZE, query->question, query->question_size);
}
