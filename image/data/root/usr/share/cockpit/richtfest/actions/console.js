// SPDX-License-Identifier: GPL-3.0-or-later
// A guest's screen (noVNC) and serial console (xterm.js), over a Cockpit channel. The image build adds both libraries.

import { launch, on } from "../lib/commands.js";
import { h } from "../lib/dom.js";
import { _, errorText } from "../lib/format.js";
import { listeners, redraw, store } from "../lib/store.js";
import { alert, button, card, subtle } from "../lib/widgets.js";

const SHIFT_LEFT = 0xffe1, SHIFT_RIGHT = 0xffe2; // X11 keysyms

/**
 * @typedef {{focus: () => void, leave?: () => void, ctrlAltDel?: () => void}} Viewer
 * @typedef {(element: Element, channel: Channel) => Viewer} Attach
 * @typedef {{guest: string, name: string, node?: string, kind: "screen" | "console", generation: number,
 *            ended?: string, element?: Element, channel?: Channel, viewer?: Viewer}} Session
 */

/** @type {Session | null} */
let session = null;

/**
 * A channel with the members that noVNC expects of a WebSocket.
 * @param {Channel} channel
 */
function asSocket(channel) {
    /** @type {any} */
    const socket = {
        binaryType: "arraybuffer", protocol: "", readyState: WebSocket.OPEN, onopen: null, onerror: null,
        onmessage: null, onclose: null,
        send: (/** @type {Uint8Array} */ data) => channel.send(data.slice()), // noVNC reuses its buffer
        close: () => channel.close("terminated"),
    };
    channel.addEventListener("message", (_event, data) => socket.onmessage?.({ data }));
    channel.addEventListener("close", () => {
        socket.readyState = WebSocket.CLOSED;
        socket.onclose?.({ code: 1000, reason: "" });
    });
    return socket;
}

/**
 * QEMU gets the positions of the keys, so the guest's own keyboard layout applies.
 * @returns {Promise<Attach>}
 */
async function loadScreen() {
    const { default: RFB } = await import(new URL("../novnc/core/rfb.js", import.meta.url).href);
    return (element, channel) => {
        const rfb = Object.assign(new RFB(element, asSocket(channel)), { scaleViewport: true, background: "#000" });
        rfb.addEventListener("connect", () => rfb.focus());
        return {
            focus: () => rfb.focus(),
            ctrlAltDel: () => rfb.sendCtrlAltDel(),
            leave() {
                rfb.sendKey(SHIFT_LEFT, "ShiftLeft", false);
                rfb.sendKey(SHIFT_RIGHT, "ShiftRight", false);
            },
        };
    };
}

/** @param {string} tag @param {object} properties */
const addToHead = (tag, properties) => new Promise((onload, onerror) =>
    document.head.append(Object.assign(document.createElement(tag), properties, { onload, onerror })));

/** @returns {Promise<Attach>} */
async function loadTerminal() {
    const library = /** @type {any} */ (window);
    if (!library.CanvasAddon)
        await Promise.all([addToHead("script", { src: "xterm/xterm.js" }),
                           addToHead("script", { src: "xterm/xterm-addon-canvas.js" }),
                           addToHead("link", { rel: "stylesheet", href: "xterm/xterm.css" })]);
    return (element, channel) => {
        const terminal = new library.Terminal({ cols: 80, rows: 24 }); // a serial line cannot report another size
        const encoder = new TextEncoder();
        terminal.loadAddon(new library.CanvasAddon.CanvasAddon()); // the default renderer needs inline styles
        terminal.open(element);
        terminal.onData((/** @type {string} */ text) => channel.send(encoder.encode(text)));
        channel.addEventListener("message", (_event, data) => terminal.write(data));
        terminal.focus();
        return { focus: () => terminal.focus() }; // dispose() throws with the canvas add-on
    };
}

const host = () => document.getElementById("console-host");

function close() {
    const closing = session;
    session = null;
    closing?.channel?.close("terminated");
    host()?.replaceChildren();
    redraw();
}

/**
 * The console gets Tab and Escape too, so the keyboard needs another way out.
 * @param {KeyboardEvent} event
 */
function leaveOnShiftF6(event) {
    if (event.key !== "F6" || !event.shiftKey)
        return;
    event.preventDefault();
    event.stopPropagation();
    session?.viewer?.leave?.();
    /** @type {HTMLElement} */ (document.querySelector("#console header button")).focus();
}

/** @param {Session} opened */
async function connect(opened) {
    const attach = await (opened.kind === "screen" ? loadScreen : loadTerminal)(), element = host();
    if (session !== opened || !element)
        return;
    const words = ["guest", opened.kind, ...opened.kind === "console" ? ["--force"] : [], "--", opened.name];
    opened.channel = cockpit.channel({ payload: "stream", binary: true, err: "message",
                                       ...launch(on(opened.node, words)) });
    opened.channel.addEventListener("close", (_event, { message, problem }) => {
        opened.ended = (message || problem || "").replace(/^richtfest: (error: )?/, "");
        opened.generation = store.generation;
        if (document.fullscreenElement)
            document.exitFullscreen();
        redraw();
    });
    element.addEventListener("keydown", leaveOnShiftF6, true);
    Object.assign(opened, { element, viewer: attach(element, opened.channel) });
    element.scrollIntoView({ block: "nearest" });
    redraw();
}

/**
 * Opens it on the page of `guest`, in place of any other.
 * @param {PlacedGuest} guest @param {Session["kind"]} kind @param {string} name of the guest, or of its trial
 */
export function open({ name: guest, node }, kind, name = guest) {
    close();
    /** @type {Session} */
    const opened = session = { guest, name, node, kind, generation: store.generation };
    connect(opened).catch(error => {
        opened.ended = errorText(error);
        redraw();
    });
}

/**
 * The open console of this guest. A task that has finished, such as a reboot or a move, reconnects it.
 * @param {PlacedGuest} guest
 */
export function consoleCard(guest) {
    if (session?.guest !== guest.name || (session.name !== guest.name && !guest.trial))
        return null;
    const { name, kind, ended, viewer, generation } = session, reconnect = () => open(guest, kind, name);
    const act = (/** @type {string} */ label, /** @type {() => unknown} */ action) => button(label, () => {
        action();
        viewer?.focus();
    }, { small: true, disabled: !viewer || ended !== undefined });
    if (ended !== undefined && generation !== store.generation && guest.state === "running")
        queueMicrotask(reconnect);
    return card("console", `${kind === "screen" ? _("Screen") : _("Serial console")}: ${name}`, [
        h("div", {}, ended !== undefined && alert("warning", _("The connection has ended"), ended,
                                                  button(_("Reconnect"), reconnect, { kind: "link", small: true }))),
        h(`div.rf-${kind}-host`, { id: "console-host", "data-foreign": true, hidden: ended !== undefined }),
        subtle(kind === "console" && `${_("Press Enter for a prompt.")} `, _("Shift+F6 releases the keyboard.")),
    ], [kind === "screen" && act("Ctrl+Alt+Del", () => viewer?.ctrlAltDel?.()),
        act(_("Full screen"), () => host()?.requestFullscreen()),
        button(_("Close"), close, { kind: "link", small: true })]);
}

listeners.add(() => session?.element && session.element !== host() && close()); // another view is shown
