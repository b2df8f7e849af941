// SPDX-License-Identifier: GPL-3.0-or-later
// The forms for a new and an existing guest.

import { _, memorySize, size } from "../lib/format.js";
import { hostStatus } from "../lib/health.js";
import { store } from "../lib/store.js";
import { FOLLOW_UP } from "./apply.js";
import { field as holder } from "./dialog.js";
import { asList, changedWords, openForm, schemaField, valueAt } from "./form.js";
import { UPLOAD_HELP, mediaCommands } from "./media.js";

/**
 * @typedef {import("./form.js").Field} Field @typedef {import("./form.js").Section} Section
 * @typedef {import("./form.js").Typed} Typed @typedef {import("./form.js").FormData} FormData
 */

const WINDOWS = "windows"; // `guest add` takes it for the recipe `custom` with the machine that Windows needs

/** @param {any} list */
const names = list => asList(list).map(entry => String(entry.name ?? entry.id ?? entry));

/** @param {Status} status @param {StoredProfile} profile @param {any} guest @param {Recipe} [recipe] */
function hardwareFields(status, profile, guest, recipe) {
    const field = schemaField(profile, "guests[].", guest), usual = recipe?.defaults;
    const node = status.node.id === store.status.data?.node.id ? store.measured.at(-1)?.node : undefined,
        pool = status.guests.pool;
    return [
        field("cores", _("Cores"), { placeholder: usual && String(usual.cores), help: "" }),
        field("memory", _("Memory"), { placeholder: usual && size(usual.memory),
                                       help: node && _("Free: $0", memorySize(node.memory_total - node.memory)) }),
        field("disk", _("Disk"), { placeholder: usual && size(usual.disk),
                                   help: pool?.active ? _("Free: $0", size(pool.free)) : "" }),
    ];
}

/**
 * The existing ones, and an empty field that adds one.
 * @param {any} guest @returns {Field[]}
 */
function dataDiskFields(guest) {
    const sizes = asList(guest.data_disks).map(disk => disk.size ?? disk);
    return [...sizes.map((value, index) => ({ key: `data_disks[${index}]`, label: _("Disk $0", index + 2), type: "size",
                                              value, placeholder: "" })),
            { key: "data_disks+", label: _("Add a disk"), type: "size", help: _("For example: $0", "200 GB") }];
}

/** @param {StoredProfile} profile @param {any} guest @param {Recipe} [recipe] @returns {Section} */
function networkSection(profile, guest, recipe) {
    const field = schemaField(profile, "guests[].", guest), bridges = names(profile.values?.network?.bridges);
    return { title: _("Network"), folded: true, fields: [
        field("open", _("Ports open to the VPN")),
        field("reach", _("Guests that it may reach")),
        ...recipe?.own_system ? [field("mac", _("MAC address"))] : [],
        ...bridges.length ? [field("bridge", _("Bridge"), { choices: bridges, help: "" }), field("vlan", "VLAN"),
                             field("lan.address", _("Address in the LAN"), { placeholder: "dhcp" }),
                             field("lan.open", _("Ports open to the LAN"))] : [],
    ] };
}

/** @param {StoredProfile} profile @param {any} guest @returns {Section} */
function publicSection(profile, guest) {
    const field = schemaField(profile, "guests[].", guest);
    const help = _("For example: $0", "tcp/25, {port: tcp/2222, to: 22, from: [198.51.100.7]}");
    return { title: _("Internet"), folded: true, fields: [
        field("public.ports", _("Public ports"), { type: "entries", help }),
        field("public.from", _("Allowed sources"), { placeholder: _("Everywhere"),
                                                     help: _("For its public hostname and ports") }),
        field("public.address", _("Own IPv4 address")), field("ipv6", "IPv6"),
        ...profile.values?.cluster ? [] : [field("public.address6", _("Own IPv6 address"))],
        field("public.dns_name", _("DNS name")),
    ] };
}

/**
 * The schedule and retention of the `backup` section, or of a guest that inherits from it.
 * @param {StoredProfile} profile @param {any} [guest] @returns {Field[]}
 */
export function backupFields(profile, guest) {
    const field = schemaField(profile, guest ? "guests[]." : "", guest ?? profile.values);
    const inherited = (/** @type {string} */ key) => guest && valueAt(profile.values, key);
    return [["backup.at", _("Time of day")], ["backup.every", _("Interval")],
            ["backup.keep.daily", _("Daily backups to keep")], ["backup.keep.weekly", _("Weekly backups to keep")],
            ["backup.keep.monthly", _("Monthly backups to keep")], ["backup.keep.yearly", _("Yearly backups to keep")]]
        .map(([key, label]) => field(key, label, { placeholder: String(inherited(key) ?? profile.keys[key].default),
                                                   help: "" }));
}

/** @param {StoredProfile} profile @param {any} guest @param {Typed} typed @returns {Section} */
function backupSection(profile, guest, typed) {
    const enabled = schemaField(profile, "guests[].", guest)("backup", _("Back up this guest"));
    const off = /^(false|no|off)$/i.test(typed.backup ?? String(guest.backup));
    return { title: _("Backups"), folded: true,
             fields: profile.values?.backup ? [enabled, ...off ? [] : backupFields(profile, guest)] : [] };
}

/** @param {StoredProfile} profile @param {any} guest @returns {Section} */
function clusterSection(profile, guest) {
    const field = schemaField(profile, "guests[].", guest), nodes = names(profile.values?.cluster?.nodes);
    return { title: _("Cluster"), folded: true, fields: nodes.length ? [
        field("ha", _("High availability")), field("replicate.to", _("Replicate to"), { choices: nodes, help: "" }),
        field("replicate.every", _("Interval")),
    ] : [] };
}

/** @param {StoredProfile} profile @param {any} guest @returns {Section} */
function startSection(profile, guest) {
    const choices = names(profile.values?.guests).filter(name => name !== guest.name);
    const field = schemaField(profile, "guests[].", guest);
    const help = _("It waits until that guest is healthy.");
    return { title: _("Start order"), folded: true,
             fields: choices.length ? [field("start_after", _("Start after"), { choices, help })] : [] };
}

/** @param {Recipe | undefined} recipe @param {any} guest @returns {Field[]} */
const settingFields = (recipe, guest) => (recipe?.settings ?? []).map(setting => ({
    key: `settings.${setting.name}`, label: setting.name, type: setting.type, choices: setting.choices,
    value: guest.settings?.[setting.name], help: setting.title, required: setting.required,
    placeholder: ["string", "number", "boolean"].includes(typeof setting.default) ? String(setting.default) : "",
}));

/**
 * A data disk that is written as a mapping keeps its pool.
 * @param {string} word
 */
const withSizeKey = word => word.replace(/^(data_disks\[\d+\])=(?=.)/, "$1.size=");

/** @param {Status} status of the guest's node @param {PlacedGuest} guest */
export const editGuest = (status, { name, node }) => openForm(_("Edit $0", name), ({ profile, recipes }, typed) => {
    const guest = asList(profile.values?.guests).find(entry => entry.name === name) ?? {};
    const recipe = recipes.find(entry => entry.name === guest.recipe);
    return [{ fields: [...hardwareFields(status, profile, guest, recipe), ...dataDiskFields(guest)] },
            networkSection(profile, guest, recipe), publicSection(profile, guest), backupSection(profile, guest, typed),
            startSection(profile, guest), clusterSection(profile, guest),
            { title: _("Settings"), folded: true, fields: settingFields(recipe, guest) }];
}, (fields, typed) => {
    const values = changedWords(fields, typed).map(withSizeKey);
    return values.length > 0 && { command: ["guest", "set"], target: name, values };
}, node);

/** @param {Recipe[]} recipes @param {Typed} typed */
const chosenRecipe = (recipes, { recipe }) =>
    recipes.find(({ name }) => name === (recipe === WINDOWS ? "custom" : recipe));

/** @typedef {{upload: {value: File[]}, drivers: {value: File[]}}} Files */

/** @param {Files} files @param {boolean} windows @returns {Field[]} */
const sourceFields = ({ upload, drivers }, windows) => [
    { key: "upload", label: _("Upload"), type: "file", files: upload, help: UPLOAD_HELP },
    { key: "source", label: _("Or a path on the node"), type: "text" },
    ...windows ? [{ key: "drivers", label: _("Driver ISO"), type: "file", files: drivers, help: _("Optional") }] : [],
];

/**
 * A removed guest can be added again, but its kept disks would boot instead of a new system.
 * @param {Status} host @param {StoredProfile} profile @param {Typed} typed @param {Files} files
 */
function nameError(host, profile, typed, files) {
    const name = typed.name?.trim(), source = files.upload.value.length > 0 || Boolean(typed.source?.trim());
    if (names(profile.values?.guests).includes(name))
        return _("A guest has this name already.");
    return source && names(host.guests.kept).includes(name)
        ? _("A removed guest has this name. Delete it under Guests, or choose another name.") : undefined;
}

/** @param {Status} status @param {Files} files @param {FormData} data @param {Typed} typed @returns {Section[]} */
function newGuestLayout(status, files, { profile, recipes }, typed) {
    const recipe = chosenRecipe(recipes, typed), windows = typed.recipe === WINDOWS;
    const pools = [...names(profile.values?.storage?.pools), ...names(profile.values?.cluster?.pools)];
    const field = schemaField(profile, "guests[].", {}), nodes = names(profile.values?.cluster?.nodes);
    const pool = field("pool", _("Pool"), { choices: pools, placeholder: "main", help: "" });
    const settings = settingFields(recipe, {}).map(one => windows ? { ...one, placeholder: "" } : one);
    const host = hostStatus(status, { node: typed.node }) ?? status;
    return [
        { fields: [
            field("name", _("Name"), { required: true, help: "", error: nameError(host, profile, typed, files) }),
            field("recipe", _("Recipe"), { required: true, choices: [...new Set([...names(recipes), WINDOWS])],
                                           help: windows ? _("Your own Windows ISO or VM") : recipe?.title }),
            ...nodes.length ? [field("node", _("Node"), { choices: nodes, placeholder: status.node.id, help: "" })]
                : [],
        ] },
        ...recipe ? [
            { fields: recipe.own_system ? sourceFields(files, windows) : [] },
            { fields: [...hardwareFields(host, profile, {}, windows ? undefined : recipe), ...dataDiskFields({}),
                       ...pools.length ? [pool] : [], ...settings.filter(one => one.required)] },
            networkSection(profile, {}, recipe), publicSection(profile, {}), backupSection(profile, {}, typed),
            startSection(profile, {}), clusterSection(profile, {}),
            { title: _("Settings"), folded: true, fields: settings.filter(one => !one.required) },
        ] : [],
    ];
}

/** @param {Files} files @param {Field[]} fields @param {Typed} typed */
function newGuestEdit(files, fields, typed) {
    const name = typed.name?.trim(), shown = (/** @type {string} */ key) => fields.some(field => field.key === key);
    const keys = fields.filter(({ key }) => !["name", "recipe", "node", "source", "bridge"].includes(key));
    const media = shown("source") ? mediaCommands(name, {
        files: files.upload.value, path: typed.source?.trim() ?? "",
        drivers: shown("drivers") ? files.drivers.value : [],
    }) : [];
    // A run waits for a guest's port, which a system that is not set up yet never opens.
    const health = shown("source") && !typed["settings.health"] && !typed["settings.port"]
        ? ["settings.health=running"] : [];
    const words = media.at(0)?.words ?? [];
    return Boolean(name && typed.recipe) && !fields.some(field => field.error) && {
        command: ["guest", "add", `--recipe=${typed.recipe}`, ...typed.bridge ? [`--bridge=${typed.bridge}`] : []],
        target: name, values: [...changedWords(keys, typed), ...health],
        then: media.length ? [...media, FOLLOW_UP] : [],
        like: words[1] === "import" ? words.slice(words.indexOf("--") + 2) : [],
        ...typed.node && { node: typed.node, base: undefined }, // each member has a profile of its own
    };
}

/** @param {Status} status */
export function newGuest(status) {
    /** @type {Files} */
    const files = { upload: holder([]), drivers: holder([]) };
    return openForm(_("New guest"), (data, typed) => newGuestLayout(status, files, data, typed),
                    (fields, typed) => newGuestEdit(files, fields, typed));
}
