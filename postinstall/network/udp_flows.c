/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/network/udp_flows.h"

#include "base/core/memory.h"
#include "postinstall/network/public_rules.h"
#include "profiles/schema/public.h"

#include <stdio.h>
#include <string.h>

enum { ADDRESS_SIZE = 46, LISTING_MAX = 128 << 20 };

struct flow {
    char client[ADDRESS_SIZE], address[ADDRESS_SIZE], target[ADDRESS_SIZE];
    unsigned client_port, port, target_port;
};

/* "udp 17 29 src=CLIENT dst=ADDRESS sport=N dport=N [UNREPLIED] src=TARGET dst=CLIENT sport=N dport=N …" */
static bool parse_flow(const char *line, struct flow *flow)
{
    const char *original = strstr(line, "src="), *reply = original ? strstr(original + 1, "src=") : NULL;
    return reply &&
           sscanf(original, "src=%45s dst=%45s sport=%u dport=%u", flow->client, flow->address, &flow->client_port,
                  &flow->port) == 4 &&
           sscanf(reply, "src=%45s dst=%*s sport=%u", flow->target, &flow->target_port) == 2;
}

static bool is_guests_address(const json_t *record, const char *address)
{
    const json_t *addresses = json_object_get(record, "addresses");
    for (size_t i = 0; i < json_array_size(addresses); i++)
        if (rf_ip_equal(json_string_value(json_array_get(addresses, i)), address))
            return true;
    return false;
}

static bool admits(const json_t *record, const json_t *forward, const struct flow *flow)
{
    const struct rf_port_span span = rf_port_span(rf_json_string(forward, "port"));
    const char *address = rf_json_string(forward, "address"), *source = rf_json_string(forward, "from");
    return flow->port >= span.first && flow->port <= span.last &&
           rf_ip_family(flow->address) == rf_ip_family(rf_json_string(forward, "target")) &&
           (address ? rf_ip_equal(address, flow->address) : !is_guests_address(record, flow->address)) &&
           (!source || rf_ip_overlap(source, flow->client));
}

static bool is_misdirected(const json_t *record, const struct flow *flow)
{
    const json_t *forwards = json_object_get(record, "udp"), *forward;
    for (size_t i = 0; (forward = json_array_get(forwards, i)); i++)
        if (admits(record, forward, flow))
            return !rf_ip_equal(rf_json_string(forward, "target"), flow->target) ||
                   (rf_json_integer(forward, "to", 0) ?: flow->port) != flow->target_port;
    return false;
}

/* The command fails if the entry has expired meanwhile. */
static void delete_flow(rf_runner *runner, const struct flow *flow)
{
    rf_autofree char *client_port = rf_format("%u", flow->client_port), *port = rf_format("%u", flow->port);
    rf_run_argv(runner,
                RF_ARGV("conntrack", "--delete", "--proto", "udp", "--orig-src", flow->client, "--orig-dst",
                        flow->address, "--orig-port-src", client_port, "--orig-port-dst", port),
                NULL);
}

int rf_udp_flows_redirect(rf_runner *runner, const json_t *record, rf_error **err)
{
    const struct rf_command list = {.argv = RF_ARGV("conntrack", "--dump", "--proto", "udp", "--mark", RF_PUBLIC_MARK),
                                    .output_max = LISTING_MAX};
    rf_autoresult struct rf_result result = {0};
    if (rf_run(runner, &list, &result, err) < 0)
        return rf_wrap(err, "cannot list the UDP flows to the public ports");
    struct flow flow;
    for (char *rest = result.out, *line; (line = strsep(&rest, "\n"));)
        if (parse_flow(line, &flow) && is_misdirected(record, &flow))
            delete_flow(runner, &flow);
    return 0;
}
