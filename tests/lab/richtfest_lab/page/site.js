// SPDX-License-Identifier: GPL-3.0-or-later
// Follows the real cockpit.js, and answers its calls to the bridge from `site`: {answers, admin, passwordless}.
// Tests may set site.failing[NAME] to a message, and site.held to a name whose command waits for site.release().
/* global site */

Object.assign(site, { calls: [], failing: {} });

const NAMES = [
    [/^status .*--cluster/, "cluster"], [/^status .*--recorded/, "status"], [/^status/, "check"],
    [/^guest list/, "sizes"], [/^load .*--hours/, "history"], [/^guest snapshot .*--list/, "snapshots"],
    [/^guest/, "snapshot"], [/^backup list/, "backups"], [/^backup/, "backup"], [/^update/, "apply"],
    [/^user list/, "users"], [/^user import/, "import"], [/^group list/, "groups"],
];

async function answer(call, take) {
    const line = call.words.join(" "), local = line.replace(/^cluster run \S+ /, "");
    const name = NAMES.find(([pattern]) => pattern.test(local))?.[1] ?? local.split(" ")[0];
    const data = site.answers[name === "check" ? "status" : name];
    const refused = name === "plan" && call.input.includes("raid7");
    const events = take && data.map(event => JSON.stringify(event) + "\n");
    if (call.superuser ? !site.admin : !site.passwordless.some(rule => line.match(`^${rule.replace("*", ".*")}$`)))
        return { status: 1, output: "", message: "sudo: a password is required" };
    take?.(events[0]);
    if (site.held === name)
        await new Promise(resolve => { site.release = resolve; });
    if (site.failing[name]) {
        take?.(`richtfest: error: ${site.failing[name]}\n`);
        return { status: 3, output: "", message: site.failing[name] };
    }
    if (take) {
        const rest = events.slice(1).join("");
        [rest.slice(0, 20), rest.slice(20)].forEach(take); // chunks end anywhere
        return { status: 0, output: "" };
    }
    const output = typeof data === "string" ? data : JSON.stringify(refused ? site.answers.refusal : data);
    return { status: refused ? 1 : data.healthy === false ? 3 : 0, output, message: "" };
}

/** As `richtfest batch` does. */
async function answerAll(batch, take) {
    let result;
    for (const command of JSON.parse(batch.input).commands) {
        const call = { ...batch, ...command };
        site.calls.push(call);
        if ((result = await answer(call, take)).status)
            break;
    }
    return result;
}

cockpit.spawn = (argv, options) => {
    const call = { words: argv.slice(argv.indexOf("/usr/bin/richtfest") + 1), superuser: options.superuser,
                   changes: argv.includes("setsid") };
    const batch = call.words[0] === "batch";
    let take;
    if (!batch)
        site.calls.push(call);
    return {
        input(text) {
            call.input = text;
            return this;
        },
        stream(callback) { take = callback; },
        then: (done, failed) => (batch ? answerAll : answer)(call, take).then(({ status, output, message }) =>
            status ? failed({ problem: null, exit_status: status, message }, output) : done(output, message)),
    };
};

cockpit.user = async () => ({ name: "anna", groups: ["sudo"] });

cockpit.dbus = () => ({
    proxy: () => ({
        get Current() { return site.admin ? "sudo" : "none"; },
        wait: callback => callback(),
        addEventListener(_name, callback) { site.accessChanged = callback; },
    }),
});
