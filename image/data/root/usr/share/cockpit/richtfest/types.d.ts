// SPDX-License-Identifier: GPL-3.0-or-later
// The parts of cockpit.js and of the commands' JSON output that the page uses.

interface Process extends Promise<string> {
    input(data: string | Uint8Array, more?: boolean): Process;
    stream(take: (chunk: string | Uint8Array) => void): Process;
}
interface Channel {
    addEventListener(name: "message", listener: (event: Event, data: any) => void): void;
    addEventListener(name: "close", listener: (event: Event, options: Record<string, string>) => void): void;
    send(data: string | Uint8Array): void;
    close(problem: string): void;
}
interface ProcessError { problem: string | null; exit_status: number | null; message: string }
interface Superuser { Current?: string; addEventListener(name: "changed", listener: () => void): void;
                      wait(listener: () => void): void }
declare const cockpit: {
    language: string;
    hidden: boolean;
    transport: { csrf_token: string; uri(suffix: string): string };
    channel(options: object): Channel;
    user(): Promise<{ name: string; groups: string[] }>;
    addEventListener(name: "visibilitychange", listener: () => void): void;
    dbus(name: null, options: object): { proxy(name: string, path: string): Superuser };
    format(template: string, ...values: (string | number)[]): string;
    format_bytes(bytes: number, options?: { base2: boolean }): string;
    gettext(text: string): string;
    jump(path: string): void;
    locale(translations: object): void;
    spawn(argv: string[], options: { superuser?: "require"; err: "message" | "out"; binary?: boolean }): Process;
};

type Child = Node | string | number | false | null | undefined | Child[];
type Tone = "success" | "warning" | "danger" | "info" | "unknown";
interface Verdict { tone: Tone; text: string }
interface Problem extends Verdict { detail?: string | null; tab: string }

interface Probe { probe: string; state: string; words: string; checked?: number; stale?: boolean; booting?: boolean;
                  error?: { words: string; at: string } }
interface Guest {
    name: string; recipe: string; state: string; healthy: boolean; probes: Probe[]; address?: string; fqdn?: string;
    stale?: boolean; checked?: number; published?: string; certificate_warning?: string; restart_needed?: boolean;
    waiting?: string[]; ha?: { protected: boolean; detail?: string };
    address6?: string; joins?: string; directory?: string; application?: string; router?: boolean; trial?: boolean;
    added_devices?: string; stopped?: boolean; drift?: Record<string, { actual: string; profile: string }>;
}
/** `node` is set for a guest on another cluster member. */
interface PlacedGuest extends Guest { node?: string }
interface GuestSize { name: string; cores: number; memory: number; disk: number; snapshots: number; screen?: boolean }
interface Staff { name: string; role: string; guests: string[] }
interface Disk { member: number; name: string | null; identity: string | null; size: number; why: string | null;
                 well: boolean; roles: Record<string, string> }
interface Smart { name: string; passed?: boolean; temperature?: number; power_on_hours?: number; wear_percent?: number;
                  warning?: string }
interface Resync { action: string; speed: number; percent?: number; seconds_left?: number; waits?: boolean }
interface RaidArray { name: string; level: string; size: number; members: number; working: number; state: string;
                      failed: string[]; patchy?: string[]; resync?: Resync }
interface Pool { name: string; kind: string; level?: string; available: boolean; size?: number; free?: number;
                 source?: string; degraded?: boolean; array?: RaidArray; guests: string[]; notes: string[];
                 disks: { name: string; identity: string; faulty: boolean }[] }
interface NewDisk { member: number; name: string; identity: string; word: string }
interface Outcome { time: number; message: string }
interface Job { id: string; kind: string; guest?: string; title: string; running: boolean; overdue: boolean;
                success?: Outcome; failure?: Outcome; skipped?: Outcome }
interface Updates {
    automatic: boolean; window: string | null; paused: boolean; overdue: boolean; reboot_required: string[];
    outdated_guests?: string[];
    check_error?: string;
    succeeded?: number; error?: string; postponed?: string; installed?: string[]; pending?: string[];
    deferred?: string[]; turn?: { since: number; waiting?: string };
}
interface Replication { name: string; source: string; standby: string; every: number; running: boolean;
                        overdue: boolean; time?: number; success?: { bytes: number }; failure?: Outcome }
interface Exposed { service: string; guest: string | null; addresses: string[]; ports: string[]; to: number | null;
                    from: string[] }
interface NodeProblem { key: string; message: string; fails: boolean; check?: string; subject?: string }
interface Status {
    time: number; healthy: boolean; unhealthy?: string; problems: NodeProblem[];
    node: { id: string; hostname: string; version: string; uptime: number; addresses: string };
    network: { healthy: boolean; problem: string | null; warnings: string[]; exposed?: Exposed[];
               exposed_applied?: boolean; dns?: { name: string; type: string; value: string | null }[];
               links?: { name: string; address: string; interface: string | null; problem?: string }[] };
    disks: Disk[]; smart: Smart[]; arrays: RaidArray[]; old_disk: string | null; pools?: Pool[];
    storage: { joining: NewDisk[]; problems: string | null };
    encryption: { open: boolean; why?: string; missing?: string } | null;
    guests: { libvirt: string; pool?: { active: boolean; size: number; free: number }; guests: Guest[];
              kept: { name: string; state: string }[];
              elsewhere?: { name: string; recipe: string; node: string; address: string }[] };
    last_run: { state: string; failures: { title?: string | null; message: string | null }[] } | null;
    updates: Updates;
    vpn: { peers: string[] };
    security: { ssh_from: string[] | null; cockpit_from: string[] | null; totp: boolean };
    backup?: { repository: string; healthy: boolean; key_exported: boolean; jobs: Job[]; restores?: LiveRestore[] };
    replication?: { guests: Replication[] };
    cluster?: { id: string; healthy: boolean; problem?: string };
}
interface Member { id: string; endpoint: string; state: string; member: boolean; leader: boolean; drained: boolean;
                   healthy: boolean; cockpit: string; error?: string; status?: Status }
interface Cluster { id: string; node: string; majority: boolean; nodes: Member[];
                    guests: { name: string; node: string; state: string; move?: { from: string; to: string } }[] }
interface Load { cpu: number; memory: number; memory_total: number; read?: number; written?: number;
                 received?: number; sent?: number }
interface LoadPoint { time: number; node: Load; guests: Record<string, Load | undefined> }
interface RunEvent { time: string; state: string; step?: string; title?: string; message?: string; done?: number;
                     total?: number; unit?: string }
interface Snapshot { name: string; taken: number; description?: string | null }
interface LiveRestore { guest: string; done?: number; total?: number; seconds_left?: number; problem?: string }
interface AuditEntry { time: number; admin: string; message: string; key?: string; source?: string; gap?: boolean }
interface Backup { id: string; time: number; size: number; guest?: string; other_disk?: boolean; future?: boolean }
interface Change { key: string; old: string | null; new: string | null; effect: string; risk?: string }
interface Step { id: string; title: string; destroys: string | null; done: boolean; changes?: Change[] }
interface StoredProfile { text: string; sha256: string; values: any;
                          keys: Record<string, { type: string; default?: string; example?: string; choices?: string[] }> }
interface Recipe { name: string; title: string; own_system: boolean;
                   defaults: { cores: number; memory: number; disk: number };
                   settings: { name: string; type: string; title?: string; required: boolean; default?: unknown;
                               choices?: string[] }[] }
interface ProfileError { line: number | null; key: string | null; message: string }

/** The latest answer of a command that is polled. `at` is when it arrived, in milliseconds by the browser's clock. */
interface Source<T> { data: T | null; error: string | null; at: number }
/** An `upload` stands for the path of that one of `files`. */
interface Command { words: (string | { upload: string })[]; input?: string; files?: File[] }
/** A command that edits the profile. `values` are its KEY=VALUE words, and `base` is the profile's checksum. */
interface Edit { command: string[]; target?: string; values?: string[]; base?: string; node?: string;
                 like?: Command["words"] }
interface Task { title: string; state: "running" | "done" | "failed"; started: number; steps: Map<string, RunEvent>;
                 notes: string[]; hint?: string; upload?: AbortController }
interface DialogView { title: string; body: Child; buttons?: Child; closeLabel?: string; wide?: boolean }

interface User { name: string; given: string; surname: string; mail: string; groups: string[]; disabled: boolean;
                 locked: boolean; retired?: boolean; expired?: boolean; password_expired?: boolean; ou?: string;
                 expires?: string | null }
interface Group { name: string; members: string[]; used_by: string[]; built_in: boolean }
interface Users { users: User[]; groups: string[]; pending: string[] }
interface UserResult { name: string; password?: string; portal?: string; pending: Record<string, string>;
                       handovers?: Record<string, string>; manual?: string[]; note?: string; drives?: string }
interface ImportResult { created: { name: string; password?: string }[]; existing: string[]; groups: string[];
                         portal?: string; encoding: string; columns: { column: string; value: string }[];
                         ignored: string[]; notes: { line?: number; message: string }[];
                         problems: { line: number; message: string }[]; skipped: { line: number; message: string }[] }
