/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Recording what is there. */
#include "postinstall/node/facts.h"

#include "base/core/digest.h"
#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/kvm.h"
#include "base/core/listing.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/private.h"
#include "postinstall/backup/records.h"
#include "postinstall/guest/artefact.h"
#include "postinstall/guest/configure.h"
#include "postinstall/guest/programs.h"
#include "postinstall/ha/steps.h"
#include "postinstall/host/admins.h"
#include "postinstall/host/host.h"
#include "postinstall/libvirt/added_devices.h"
#include "postinstall/libvirt/disks.h"
#include "postinstall/libvirt/domain.h"
#include "postinstall/libvirt/drift.h"
#include "postinstall/libvirt/libvirt.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/off.h"
#include "postinstall/libvirt/pool.h"
#include "postinstall/libvirt/retire.h"
#include "postinstall/model/guest_address.h"
#include "postinstall/model/guest_past.h"
#include "postinstall/model/location.h"
#include "postinstall/model/record.h"
#include "postinstall/network/cluster_steps.h"
#include "postinstall/network/firewall.h"
#include "postinstall/network/http_proxy.h"
#include "postinstall/network/isolation.h"
#include "postinstall/network/proxy.h"
#include "postinstall/network/vpn.h"
#include "postinstall/node/upkeep_plan.h"
#include "postinstall/secrets/ca.h"
#include "postinstall/secrets/secret.h"
#include "postinstall/uplink/bridge.h"
#include "postinstall/uplink/uplink.h"

const char *rf_domain_state_name(int state)
{
    static const char *const names[] = {"no state",      "running",  "blocked", "paused",
                                        "shutting down", "shut off", "crashed", "suspended"};
    return state >= 0 && (size_t)state < RF_COUNT(names) ? names[state] : "unknown";
}

static json_t *digest_of(const char *root, const char *path)
{
    rf_autofree char *full = rf_format("%s%s", root, path);
    char hex[RF_SHA256_HEX];
    if (!rf_exists(full) || rf_sha256_file(full, hex, NULL, NULL, NULL) < 0)
        return NULL;
    return json_string(hex);
}

static json_t *files_json(const char *root)
{
    static const char *const paths[] = {RF_FIREWALL_FILE, RF_ISOLATION_FILE, RF_PROXY_FILE, RF_SSHD_CONFIG};
    json_t *files = json_object();
    for (size_t i = 0; i < RF_COUNT(paths); i++) {
        json_t *digest = digest_of(root, paths[i]);
        if (digest)
            json_object_set_new(files, paths[i], digest);
    }
    rf_cluster_network_facts(files, root);
    return files;
}

static json_t *admins_json(const char *root)
{
    json_t *admins = json_object();
    rf_autofree char *directory = rf_format("%s%s", root, RF_SSH_KEYS_DIR);
    for (rf_autolisting entry = rf_list_directory(directory); rf_listing_next(&entry);) {
        if (entry.name[0] == '.')
            continue;
        rf_autofree char *keys = rf_format("%s/%s", RF_SSH_KEYS_DIR, entry.name);
        rf_autofree char *age = rf_format("%s%s/admins/%s.age", root, RF_STATE_HANDOVER, entry.name);
        json_t *digest = digest_of(root, keys);
        if (digest)
            json_object_set_new(admins, entry.name,
                                json_pack("{s:o,s:b,s:b,s:o*,s:o*}", "keys", digest, "handed_over", rf_exists(age),
                                          "ours", rf_admin_keys_ours(keys), "shut_out",
                                          rf_admin_shut_out(root, entry.name) ? json_true() : NULL, "suspended",
                                          rf_admin_suspended(root, entry.name) ? json_true() : NULL));
    }
    return admins;
}

static json_t *network_json(virConnectPtr connection)
{
    rf_autonetwork virNetworkPtr network = virNetworkLookupByName(connection, RF_NETWORK_NAME);
    rf_autofree char *xml = network ? virNetworkGetXMLDesc(network, VIR_NETWORK_XML_INACTIVE) : NULL;
    int autostart = 0;
    if (!xml || virNetworkGetAutostart(network, &autostart) < 0)
        return NULL;
    return json_pack("{s:s,s:b,s:b}", "xml", xml, "active", virNetworkIsActive(network) == 1, "autostart", autostart);
}

static json_t *pool_json(const char *root, virConnectPtr connection)
{
    rf_autofree char *path = rf_format("%s%s", root, RF_POOL_DIR);
    rf_autopool virStoragePoolPtr pool = virStoragePoolLookupByTargetPath(connection, path);
    int autostart = 0;
    if (!pool || virStoragePoolGetAutostart(pool, &autostart) < 0)
        return NULL;
    return json_pack("{s:b,s:b}", "active", virStoragePoolIsActive(pool) == 1, "autostart", autostart);
}

static json_t *guest_json(const char *root, virDomainPtr domain)
{
    const char *name = virDomainGetName(domain);
    char uuid[VIR_UUID_STRING_BUFLEN] = "";
    const char *why;
    int state = VIR_DOMAIN_NOSTATE, autostart = 0;
    virDomainBlockInfo disk = {0};
    virDomainGetUUIDString(domain, uuid);
    virDomainGetState(domain, &state, NULL, 0);
    virDomainGetAutostart(domain, &autostart);
    if (rf_domain_answers(domain) && virDomainGetBlockInfo(domain, "vda", &disk, 0) < 0)
        virDomainGetBlockInfo(domain, "sda", &disk, 0); /* plain devices */
    rf_autofree char *digest = rf_domain_digest_of(domain);
    bool healthy = state == VIR_DOMAIN_RUNNING && rf_record_exists(rf_record(root, RF_REC_HEALTH, name));
    json_t *guest = json_pack("{s:s,s:s,s:I,s:b,s:b,s:b}", "uuid", uuid, "state", rf_domain_state_name(state), "disk",
                              (json_int_t)disk.capacity, "autostart", autostart, "settled",
                              rf_record_exists(rf_record(root, RF_REC_SETTLED, name)), "healthy", healthy);
    rf_autofree char *tuning = digest ? rf_domain_tuning_given(domain) : NULL;
    json_t *data_disks = digest ? rf_domain_data_disk_sizes(domain) : NULL;
    if (data_disks)
        json_object_set_new(guest, "data_disks", data_disks);
    if (rf_off_why(domain, &why) == RF_OFF_SHUT && !rf_record_exists(rf_record(root, RF_REC_RETIRED, name)))
        json_object_set_new(guest, "shut", json_true());
    if (digest)
        json_object_update_new(guest, rf_domain_size(domain) ?: json_pack("{s:s}", "digest", digest));
    rf_autofree char *xml = digest && !rf_record_exists(rf_record(root, RF_REC_BORN, name))
                                ? virDomainGetXMLDesc(domain, VIR_DOMAIN_XML_INACTIVE)
                                : NULL;
    rf_autofree char *original = rf_domain_original(name, xml);
    if (original)
        json_object_set_new(guest, "copy_of", json_string(original));
    rf_autojson json_t *added = digest ? rf_added_devices_at_risk(domain) : NULL;
    if (json_object_size(added))
        json_object_set(guest, "devices", added);
    if (tuning && *tuning)
        json_object_set_new(guest, "tuning", json_string(tuning));
    const struct rf_record applied = rf_record(root, RF_REC_CONFIGURED, name);
    rf_autofree char *configured = rf_record_string(applied, "digest"),
                     *programs = rf_record_string(applied, "programs");
    rf_autofree char *refused = rf_programs_refused(root, name);
    if (configured && !rf_record_exists(rf_record(root, RF_REC_SECRETS, name)))
        json_object_set_new(guest, "configured", json_string(configured));
    if (programs)
        json_object_set_new(guest, "programs", json_string(programs));
    if (refused)
        json_object_set_new(guest, "refused", json_string(refused));
    return guest;
}

static json_t *guests_json(const char *root, virConnectPtr connection)
{
    json_t *guests = json_object();
    virDomainPtr *domains = NULL;
    int count = virConnectListAllDomains(connection, &domains, 0);
    for (int i = 0; i < count; i++) {
        json_object_set_new(guests, virDomainGetName(domains[i]), guest_json(root, domains[i]));
        virDomainFree(domains[i]);
    }
    free(domains);
    return guests;
}

static void add_libvirt(json_t *facts, const char *root, const struct rf_node_options *options)
{
    rf_autoerror rf_error *why = NULL;
    rf_autolibvirt rf_libvirt *libvirt =
        rf_libvirt_new(options->uri ? options->uri : RF_LIBVIRT_URI, options->patience);
    virConnectPtr connection = rf_libvirt_connect(libvirt, &why);
    if (!connection) {
        rf_autofree char *text = rf_error_text(why);
        json_object_set_new(facts, "libvirt", json_string(text));
        return;
    }
    json_t *network = network_json(connection), *pool = pool_json(root, connection);
    if (network)
        json_object_set_new(facts, "network", network);
    if (pool)
        json_object_set_new(facts, "pool", pool);
    json_object_set_new(facts, "guests", guests_json(root, connection));
}

void rf_processor_facts(json_t *facts, const char *root)
{
    rf_autofree char *reason = rf_kvm_problem(root);
    json_object_set_new(facts, "kvm", json_boolean(!reason));
    if (!*root)
        json_object_set_new(facts, "emulated", json_boolean(rf_cpu_emulated()));
    if (reason)
        json_object_set_new(facts, "kvm_reason", json_string(reason));
}

json_t *rf_node_facts(const struct rf_node_options *options)
{
    static const struct rf_node_options none;
    options = options ? options : &none;
    const char *root = options->root ? options->root : "";
    json_t *facts = json_object();
    rf_processor_facts(facts, root);
    if (rf_private_locked(root)) /* else what is not seen below would count as never made */
        json_object_set_new(facts, "locked", json_true());
    if (rf_pool_unmounted(root))
        json_object_set_new(facts, "pool_unmounted", json_true());
    rf_autojson json_t *pools = rf_pool_facts(root);
    if (json_object_size(pools))
        json_object_set(facts, "pools", pools);
    rf_autofree char *ca = rf_format("%s%s/ca.pem", root, RF_STATE_CA);
    json_object_set_new(facts, "files", files_json(root));
    json_object_set_new(facts, "ca", json_boolean(rf_exists(ca)));
    rf_autofree char *vpn = rf_vpn_applied(root);
    if (vpn)
        json_object_set_new(facts, "vpn", json_string(vpn));
    json_object_set_new(facts, "admins", admins_json(root));
    json_t *artefacts = rf_artefacts_known(root);
    if (artefacts)
        json_object_set_new(facts, "artefacts", artefacts);
    json_object_set_new(facts, "bridges", rf_bridge_facts(root));
    json_object_set_new(facts, "host", rf_host_facts(root));
    json_t *uplink = rf_uplink_facts(root);
    if (uplink)
        json_object_set_new(facts, "uplink", uplink);
    rf_autofree char *http_proxy = rf_http_proxy_current(root);
    if (http_proxy)
        json_object_set_new(facts, "http_proxy", json_string(http_proxy));
    json_object_set_new(facts, "addresses", rf_guest_addresses(root));
    rf_cluster_facts(facts, root);
    rf_ha_facts(facts, root);
    rf_upkeep_facts(facts, root);
    json_object_update_new(facts, json_pack("{s:o*}", "public", rf_record_load(rf_record(root, RF_REC_PUBLIC, NULL))));
    json_object_set_new(facts, "past", rf_guest_pasts(root));
    rf_autojson json_t *restore = rf_restore_marked(root);
    if (json_object_size(restore))
        json_object_set(facts, "restore", restore);
    add_libvirt(facts, root, options);
    return facts;
}
