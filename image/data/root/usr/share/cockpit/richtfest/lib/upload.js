// SPDX-License-Identifier: GPL-3.0-or-later
// Sends files to `richtfest batch`. Cockpit would buffer any amount, so the command's progress events set the pace.

const PIECE = 1024 * 1024, WINDOW = 8 * PIECE;

export class Upload {
    /** @param {File[]} files */
    constructor(files) {
        this.files = files;
        /** @type {Map<string, number>} the bytes that the node has stored, by step */
        this.stored = new Map();
        this.wake = () => {};
    }

    /** @param {RunEvent | string} item */
    acknowledge(item) {
        if (typeof item !== "string" && item.step?.startsWith("upload/"))
            this.stored.set(item.step, item.done ?? 0);
        this.wake();
    }

    /**
     * Always closes the input, after which the node discards an incomplete upload.
     * @param {Process} process @param {string} header @param {Promise<unknown>} ended @param {AbortSignal} [signal]
     */
    async send(process, header, ended, signal) {
        let stopped = false;
        const stop = () => {
            stopped = true;
            this.wake();
        };
        const hasRoom = (/** @type {File} */ file, /** @type {number} */ sent) =>
            sent - (this.stored.get(`upload/${file.name}`) ?? -Infinity) < WINDOW;
        ended.then(stop);
        signal?.addEventListener("abort", stop);
        process.input(new TextEncoder().encode(header), true);
        try {
            for (const file of this.files)
                for (let sent = 0; sent < file.size && !stopped; sent += PIECE) {
                    const bytes = new Uint8Array(await file.slice(sent, sent + PIECE).arrayBuffer());
                    while (!stopped && !hasRoom(file, sent))
                        await new Promise(resolve => { this.wake = () => resolve(null); });
                    if (!stopped)
                        process.input(bytes, true);
                }
        } finally {
            process.input(new Uint8Array());
        }
    }
}
