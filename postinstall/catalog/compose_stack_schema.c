/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The keys of version 3.12 of Docker's stack format, and those of Compose that a later stage translates. */
#include "postinstall/catalog/compose_stack_schema.h"

#include <stddef.h>

/* clang-format off */
#define KEY(name, kind) {name, RF_STACK_##kind, NULL, NULL}
#define KEY_AS(name, kind, detail) {name, RF_STACK_##kind, NULL, detail}
#define NESTED(name, kind, keys) {name, RF_STACK_##kind, keys, NULL}
#define NESTED_AS(name, kind, keys, detail) {name, RF_STACK_##kind, keys, detail}
/* clang-format on */
#define REMOVE "remove it if the service works without it"

static const struct rf_stack_key reference[] = {
    KEY("source", TEXT), KEY("target", TEXT), KEY("uid", TEXT), KEY("gid", TEXT), KEY("mode", INTEGER), {0},
};

static const struct rf_stack_key healthcheck[] = {
    KEY("test", WORDS),       KEY("disable", BOOLEAN),       KEY("retries", INTEGER),         KEY("interval", DURATION),
    KEY("timeout", DURATION), KEY("start_period", DURATION), KEY("start_interval", DURATION), {0},
};

static const struct rf_stack_key logging[] = {
    KEY("driver", TEXT),
    KEY("options", OPTIONS),
    {0},
};

static const struct rf_stack_key attachment[] = {
    KEY("aliases", TEXTS),
    KEY_AS("ipv4_address", IGNORED, "connect to the service by its name"),
    KEY_AS("ipv6_address", IGNORED, "connect to the service by its name"),
    KEY_AS("priority", IGNORED, REMOVE),
    KEY_AS("mac_address", IGNORED, REMOVE),
    {0},
};

static const struct rf_stack_key dependency[] = {
    KEY("condition", TEXT),
    KEY("restart", UNNEEDED),
    KEY("required", UNNEEDED),
    {0},
};

static const struct rf_stack_key env_file[] = {
    KEY("path", TEXT),
    KEY("required", BOOLEAN),
    KEY("format", UNNEEDED),
    {0},
};

static const struct rf_stack_key port[] = {
    KEY("target", INTEGER),
    KEY("published", TEXT),
    KEY("host_ip", TEXT),
    KEY_AS("protocol", CHOICE, "tcp udp sctp TCP UDP SCTP"),
    KEY_AS("mode", CHOICE, "ingress host"),
    KEY("name", UNNEEDED),
    KEY("app_protocol", UNNEEDED),
    {0},
};

static const struct rf_stack_key limit[] = {
    KEY("soft", INTEGER),
    KEY("hard", INTEGER),
    {0},
};

static const struct rf_stack_key bind[] = {
    KEY_AS("propagation", CHOICE, "private rprivate shared rshared slave rslave"),
    KEY("create_host_path", UNNEEDED),
    KEY("selinux", UNNEEDED),
    {0},
};

static const struct rf_stack_key volume_options[] = {
    KEY("nocopy", BOOLEAN),
    KEY_AS("subpath", REFUSED, "use a volume of its own"),
    {0},
};

static const struct rf_stack_key tmpfs[] = {
    KEY("size", SIZE),
    {0},
};

static const struct rf_stack_key mount[] = {
    KEY_AS("type", CHOICE, "volume bind tmpfs cluster"),
    KEY("source", TEXT),
    KEY("target", TEXT),
    KEY("consistency", TEXT),
    KEY("read_only", BOOLEAN),
    NESTED("bind", OPEN, bind),
    NESTED("volume", OPEN, volume_options),
    NESTED("tmpfs", OPEN, tmpfs),
    {0},
};

static const struct rf_stack_key update[] = {
    KEY("parallelism", INTEGER),
    KEY("delay", DURATION),
    KEY("monitor", DURATION),
    KEY("max_failure_ratio", RATIO),
    KEY_AS("failure_action", CHOICE, "continue pause rollback"),
    KEY_AS("order", CHOICE, "start-first stop-first"),
    {0},
};

static const struct rf_stack_key discrete[] = {
    KEY("kind", TEXT),
    KEY("value", CONSTANT),
    {0},
};

static const struct rf_stack_key generic[] = {
    NESTED("discrete_resource_spec", SECTION, discrete),
    {0},
};

static const struct rf_stack_key limits[] = {
    KEY("cpus", CPUS),
    KEY("memory", SIZE),
    KEY("pids", CONSTANT),
    {0},
};

static const struct rf_stack_key reservations[] = {
    KEY("cpus", CPUS),
    KEY("memory", SIZE),
    NESTED("generic_resources", ENTRIES, generic),
    {0},
};

static const struct rf_stack_key resources[] = {
    NESTED("limits", SECTION, limits),
    NESTED("reservations", SECTION, reservations),
    {0},
};

static const struct rf_stack_key restart[] = {
    KEY_AS("condition", CHOICE, "none on-failure any"),
    KEY("delay", DURATION),
    KEY("window", DURATION),
    KEY("max_attempts", INTEGER),
    {0},
};

static const struct rf_stack_key preference[] = {
    KEY("spread", TEXT),
    {0},
};

static const struct rf_stack_key placement[] = {
    KEY("constraints", TEXTS),
    NESTED("preferences", ENTRIES, preference),
    KEY("max_replicas_per_node", INTEGER),
    {0},
};

static const struct rf_stack_key deploy[] = {
    KEY_AS("mode", CHOICE, "replicated global replicated-job global-job"),
    KEY_AS("endpoint_mode", CHOICE, "vip dnsrr VIP DNSRR"),
    KEY("replicas", INTEGER),
    KEY("labels", PAIRS),
    NESTED("update_config", SECTION, update),
    NESTED("rollback_config", SECTION, update),
    NESTED("resources", SECTION, resources),
    NESTED("restart_policy", SECTION, restart),
    NESTED("placement", SECTION, placement),
    {0},
};

static const struct rf_stack_key service[] = {
    KEY("image", TEXT),
    KEY("hostname", TEXT),
    KEY("user", TEXT),
    KEY("working_dir", TEXT),
    KEY("stop_signal", TEXT),
    KEY("restart", TEXT),
    KEY("isolation", TEXT),
    KEY("container_name", TEXT),
    KEY("command", WORDS),
    KEY("entrypoint", WORDS),
    KEY("environment", PAIRS),
    KEY("labels", PAIRS),
    KEY("sysctls", PAIRS),
    KEY("extra_hosts", PAIRS),
    KEY("cap_add", TEXTS),
    KEY("cap_drop", TEXTS),
    KEY("dns", TEXTS),
    KEY("dns_search", TEXTS),
    KEY("tmpfs", TEXTS),
    KEY("profiles", TEXTS),
    KEY("read_only", BOOLEAN),
    KEY("stdin_open", BOOLEAN),
    KEY("tty", BOOLEAN),
    KEY_AS("init", CONSTANT, "boolean"),
    KEY("stop_grace_period", DURATION),
    KEY("mem_limit", SIZE),
    KEY("mem_reservation", SIZE),
    KEY("cpus", CPUS),
    KEY("pids_limit", CONSTANT),
    KEY("scale", INTEGER),
    NESTED("deploy", SECTION, deploy),
    NESTED("healthcheck", SECTION, healthcheck),
    NESTED("logging", SECTION, logging),
    NESTED("ulimits", LIMITS, limit),
    NESTED_AS("networks", NAMED, attachment, "or list"),
    NESTED_AS("depends_on", NAMED, dependency, "or list"),
    NESTED("env_file", ENTRIES, env_file),
    NESTED("ports", ENTRIES, port),
    NESTED("volumes", ENTRIES, mount),
    NESTED_AS("configs", ENTRIES, reference, "open"),
    NESTED_AS("secrets", ENTRIES, reference, "open"),
    KEY("expose", UNNEEDED),
    KEY("pull_policy", UNNEEDED),
    KEY("develop", UNNEEDED),
    KEY("attach", UNNEEDED),
    KEY_AS("build", IGNORED, "push the image to a registry"),
    KEY_AS("links", IGNORED, "connect to a service by its name"),
    KEY_AS("external_links", IGNORED, "connect to a service by its name"),
    KEY_AS("network_mode", IGNORED, "use `networks` and `ports`"),
    KEY_AS("privileged", IGNORED, "use `cap_add`"),
    KEY_AS("shm_size", IGNORED, "mount /dev/shm with `type: tmpfs`"),
    KEY_AS("cgroup_parent", IGNORED, REMOVE),
    KEY_AS("cgroupns_mode", IGNORED, REMOVE),
    KEY_AS("cpu_shares", IGNORED, REMOVE),
    KEY_AS("credential_spec", IGNORED, REMOVE),
    KEY_AS("devices", IGNORED, REMOVE),
    KEY_AS("dns_opt", IGNORED, REMOVE),
    KEY_AS("domainname", IGNORED, REMOVE),
    KEY_AS("group_add", IGNORED, REMOVE),
    KEY_AS("ipc", IGNORED, REMOVE),
    KEY_AS("mac_address", IGNORED, REMOVE),
    KEY_AS("mem_swappiness", IGNORED, REMOVE),
    KEY_AS("memswap_limit", IGNORED, REMOVE),
    KEY_AS("oom_kill_disable", IGNORED, REMOVE),
    KEY_AS("oom_score_adj", IGNORED, REMOVE),
    KEY_AS("pid", IGNORED, REMOVE),
    KEY_AS("platform", IGNORED, REMOVE),
    KEY_AS("security_opt", IGNORED, REMOVE),
    KEY_AS("userns_mode", IGNORED, REMOVE),
    KEY_AS("extends", REFUSED, "copy the keys, or use a YAML anchor"),
    KEY_AS("volumes_from", REFUSED, "mount a named volume in both services"),
    {0},
};

static const struct rf_stack_key external[] = {
    KEY("name", TEXT),
    {0},
};

static const struct rf_stack_key subnet[] = {
    KEY("subnet", SUBNET),
    KEY_AS("gateway", IGNORED, REMOVE),
    KEY_AS("ip_range", IGNORED, REMOVE),
    {0},
};

static const struct rf_stack_key ipam[] = {
    KEY("driver", TEXT),
    NESTED("config", ENTRIES, subnet),
    {0},
};

static const struct rf_stack_key network[] = {
    KEY("name", TEXT),
    KEY("driver", TEXT),
    KEY("driver_opts", OPTIONS),
    KEY("labels", PAIRS),
    KEY("internal", BOOLEAN),
    KEY("attachable", BOOLEAN),
    NESTED("ipam", SECTION, ipam),
    NESTED("external", EXTERNAL, external),
    KEY_AS("enable_ipv6", IGNORED, REMOVE),
    {0},
};

static const struct rf_stack_key volume[] = {
    KEY("name", TEXT),
    KEY("driver", TEXT),
    KEY("driver_opts", OPTIONS),
    KEY("labels", PAIRS),
    NESTED("external", EXTERNAL, external),
    {0},
};

static const struct rf_stack_key secret[] = {
    KEY("name", TEXT),
    KEY("file", TEXT),
    KEY("environment", TEXT),
    KEY("driver", TEXT),
    KEY("template_driver", TEXT),
    KEY("driver_opts", OPTIONS),
    KEY("labels", PAIRS),
    NESTED("external", EXTERNAL, external),
    {0},
};

static const struct rf_stack_key config[] = {
    KEY("name", TEXT),
    KEY("file", TEXT),
    KEY("content", TEXT),
    KEY("template_driver", TEXT),
    KEY("labels", PAIRS),
    NESTED("external", EXTERNAL, external),
    {0},
};

static const struct rf_stack_key top[] = {
    KEY("version", UNNEEDED),
    KEY_AS("name", IGNORED, "remove it, because the stack is always called app"),
    KEY_AS("include", REFUSED, "copy the services into this file"),
    NESTED("services", NAMED, service),
    NESTED("networks", NAMED, network),
    NESTED("volumes", NAMED, volume),
    NESTED("secrets", NAMED, secret),
    NESTED("configs", NAMED, config),
    {0},
};

const struct rf_stack_key rf_stack_schema = NESTED("", SECTION, top);
