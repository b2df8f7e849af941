// SPDX-License-Identifier: GPL-3.0-or-later
// The page's frame: theme, header, tabs and routing.

import { account } from "./lib/commands.js";
import { h, patch } from "./lib/dom.js";
import { _, ago, duration, errorText } from "./lib/format.js";
import { roleName } from "./lib/health.js";
import { nodeVerdict } from "./lib/problems.js";
import { checkNow, current, listeners, redraw, start, store } from "./lib/store.js";
import { adminButton, alert, busy, button, row, state, subtle } from "./lib/widgets.js";
import * as overview from "./views/overview.js";

/** @typedef {{view: (status: Status, argument: string) => Child}} View */

/**
 * Views and dialogs are loaded on first use, because each file is a round trip through Cockpit's bridge.
 * @type {{path: string, label: string, load: () => Promise<View>, admins?: boolean}[]}
 */
const TABS = [
    { path: "", label: _("Overview"), load: async () => overview },
    { path: "guests", label: _("Guests"), load: () => import("./views/guests.js") },
    { path: "users", label: _("Users"), load: () => import("./views/users.js"), admins: true },
    { path: "storage", label: _("Storage"), load: () => import("./views/storage.js") },
    { path: "nodes", label: _("Nodes"), load: () => import("./views/nodes.js") },
    { path: "backups", label: _("Backups"), load: () => import("./views/backups.js") },
    { path: "updates", label: _("Updates"), load: () => import("./views/updates.js") },
    { path: "events", label: _("Events"), load: () => import("./views/events.js") },
    { path: "access", label: _("Access"), load: () => import("./views/access.js"), admins: true },
    { path: "profile", label: _("Profile"), load: () => import("./views/profile.js"), admins: true },
];

let route = { tab: TABS[0], argument: "", view: /** @type {View["view"]} */ (overview.view) };

async function navigate() {
    const hash = location.hash, [, path = "", argument = ""] = hash.split("/");
    const tab = TABS.find(tab => tab.path === path) ?? TABS[0];
    const { view } = await tab.load()
        .catch(error => ({ view: () => alert("danger", _("This view cannot be loaded"), errorText(error)) }));
    if (hash === location.hash)
        route = { tab, argument, view };
    redraw();
}

/** Follows the style that is chosen in Cockpit's session menu. */
function followTheme() {
    const system = matchMedia("(prefers-color-scheme: dark)");
    const update = () => {
        const style = localStorage.getItem("shell:style") ?? "auto";
        const dark = style === "dark" || (style === "auto" && system.matches);
        document.documentElement.classList.toggle("pf-v6-theme-dark", dark);
    };
    system.addEventListener("change", update);
    addEventListener("storage", update);
    update();
}

/** @param {Status} status */
function header(status) {
    const { hostname, id, version, uptime } = status.node;
    const handover = async () => (await import("./actions/access.js")).handover(status);
    return h("header.rf-header", {},
             h("div", {},
               row(h("h1.pf-v6-c-title.pf-m-2xl", {}, hostname), h("span.rf-verdict", { id: "verdict" },
                                                                   state(nodeVerdict(status)))),
               subtle([id, `Richtfest ${version}`, _("Uptime: $0", duration(uptime)),
                       ...account.staff ? [`${account.staff.name}: ${roleName(account.staff.role)}`] : []]
                   .join(" · "))),
             row(store.checking ? busy(_("Checking the guests…")) : adminButton(_("Check now"), () => checkNow()),
                 adminButton(_("Hand-over document"), handover)));
}

const shownTabs = () => TABS.filter(tab => !tab.admins || !account.staff);

const tabs = () => h("nav.pf-v6-c-tabs", { "aria-label": "Richtfest" }, h("ul.pf-v6-c-tabs__list", {},
    shownTabs().map(tab => h(`li.pf-v6-c-tabs__item.${tab === route.tab ? "pf-m-current" : ""}`, {},
        h("a.pf-v6-c-tabs__link", { href: `#/${tab.path}`, "aria-current": tab === route.tab && "page" },
          h("span.pf-v6-c-tabs__item-text", {}, tab.label))))));

/** @param {Task} task */
function taskNotice(task) {
    const show = async () => (await import("./actions/task.js")).showTask(task);
    const tone = /** @type {const} */ ({ running: "info", done: "success", failed: "danger" })[task.state];
    const text = { running: _("Running"), done: _("Finished"), failed: _("Failed") }[task.state];
    return alert(tone, `${task.title}: ${text}`, null, button(_("Show"), show, { kind: "link", small: true }));
}

function notices() {
    const { error, at } = store.status, age = ago((Date.now() - at) / 1000);
    return h("div.rf-stack", { id: "notices" },
             !current(store.status) &&
                 alert("warning", _("This page is out of date: the node last answered $0", age), error),
             store.checkError && alert("danger", _("The check failed"), store.checkError),
             [...store.tasks].map(taskNotice));
}

/** @type {(() => Child) | undefined} */
let repairView;

/** The profile can be repaired even if it is so broken that `status` fails. */
async function repairProfile() {
    repairView = (await import("./views/profile.js")).view;
    redraw();
}

function withoutStatus() {
    if (!store.status.error)
        return h("main.rf-main", {}, busy(_("Loading…")));
    return h("main.rf-main.rf-stack", {},
             alert("danger", _("The node's status cannot be read"), store.status.error,
                   adminButton(_("Edit the profile"), repairProfile, { kind: "link", small: true })),
             store.admin ? repairView?.() : subtle(_("This may need administrative access.")));
}

function render() {
    const status = store.status.data;
    const page = /** @type {HTMLElement} */ (document.getElementById("page"));
    page.classList.toggle("rf-outdated", !current(store.status));
    patch(page, status
        ? [header(status), tabs(), h("main.rf-main.rf-stack", { id: `view-${route.tab.path || "overview"}` },
                                     notices(), route.view(status, route.argument))]
        : withoutStatus());
}

document.documentElement.lang = cockpit.language;
followTheme();
listeners.add(render);
addEventListener("hashchange", navigate);
start();
navigate();
