/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/network/udp_flows.h"

#include "base/core/memory.h"
#include "profiles/schema/public.h"

#include <stdio.h>
#include <string.h>

enum { ADDRESS_SIZE = 46, LISTING_MAX = 128 << 20 };

struct tuple {
    char source[ADDRESS_SIZE], destination[ADDRESS_SIZE];
    unsigned source_port, destination_port;
};

/* Its two directions, before translation. Either end may have begun it. */
struct flow {
    struct tuple from_client, from_guest;
};

static bool parse_tuple(const char *text, struct tuple *tuple)
{
    return text && sscanf(text, "src=%45s dst=%45s sport=%u dport=%u", tuple->source, tuple->destination,
                          &tuple->source_port, &tuple->destination_port) == 4;
}

/* "udp 17 29 src=… dst=… sport=… dport=… [UNREPLIED] src=… dst=… sport=… dport=… …". False without NAT. */
static bool parse_flow(const char *line, struct flow *flow)
{
    struct tuple original, reply;
    const char *first = strstr(line, "src=");
    if (!parse_tuple(first, &original) || !parse_tuple(strstr(first + 1, "src="), &reply))
        return false;
    const bool incoming = !rf_same(original.destination, reply.source);
    *flow = incoming ? (struct flow){original, reply} : (struct flow){reply, original};
    return incoming || !rf_same(original.source, reply.destination);
}

static bool is_guests_address(const json_t *record, const char *address)
{
    const json_t *addresses = json_object_get(record, "addresses");
    for (size_t i = 0; i < json_array_size(addresses); i++)
        if (rf_ip_equal(json_string_value(json_array_get(addresses, i)), address))
            return true;
    return false;
}

static bool admits(const json_t *record, const json_t *forward, const struct tuple *call)
{
    const struct rf_port_span span = rf_port_span(rf_json_string(forward, "port"));
    const char *address = rf_json_string(forward, "address"), *source = rf_json_string(forward, "from");
    return call->destination_port >= span.first && call->destination_port <= span.last &&
           rf_ip_family(call->destination) == rf_ip_family(rf_json_string(forward, "target")) &&
           (address ? rf_ip_equal(address, call->destination) : !is_guests_address(record, call->destination)) &&
           (!source || rf_ip_overlap(source, call->source));
}

static bool is_misdirected(const json_t *record, const struct flow *flow)
{
    const json_t *forwards = json_object_get(record, "udp"), *forward;
    const unsigned port = flow->from_client.destination_port;
    for (size_t i = 0; (forward = json_array_get(forwards, i)); i++)
        if (admits(record, forward, &flow->from_client))
            return !rf_ip_equal(rf_json_string(forward, "target"), flow->from_guest.source) ||
                   (rf_json_integer(forward, "to", 0) ?: port) != flow->from_guest.source_port;
    return false;
}

/* The command fails if the entry has expired meanwhile. */
static void delete_entry(rf_runner *runner, const char *line)
{
    struct tuple original;
    if (!parse_tuple(strstr(line, "src="), &original))
        return;
    rf_autofree char *from = rf_format("%u", original.source_port), *to = rf_format("%u", original.destination_port);
    rf_run_argv(runner,
                RF_ARGV("conntrack", "--delete", "--proto", "udp", "--orig-src", original.source, "--orig-dst",
                        original.destination, "--orig-port-src", from, "--orig-port-dst", to),
                NULL);
}

int rf_udp_flows_redirect(rf_runner *runner, const json_t *record, rf_error **err)
{
    const struct rf_command list = {.argv = RF_ARGV("conntrack", "--dump", "--proto", "udp"),
                                    .output_max = LISTING_MAX};
    rf_autoresult struct rf_result result = {0};
    if (rf_run(runner, &list, &result, err) < 0)
        return rf_wrap(err, "cannot list the UDP flows");
    struct flow flow;
    for (char *rest = result.out, *line; (line = strsep(&rest, "\n"));)
        if (parse_flow(line, &flow) && is_misdirected(record, &flow))
            delete_entry(runner, line);
    return 0;
}
