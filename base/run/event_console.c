/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What people see while it works. */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/printable.h"
#include "base/core/units.h"
#include "base/run/event.h"
#include "base/run/repetition.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>

/* Steps of several lanes tell their progress in turns. */
struct counted {
    char *step;
    unsigned tenth; /* of its last line */
};

struct console {
    int fd;
    char *path; /* where it is opened again; NULL: the caller's own descriptor */
    bool terminal;
    bool open_line;          /* a redrawn progress line stands without its newline */
    char *drawn;             /* the step that it is about */
    double drawn_since;      /* CLOCK_MONOTONIC, seconds */
    struct counted *counted; /* where nothing is redrawn */
    size_t counted_count;
    struct rf_repetitions repetitions;
};

/* Long enough to be read, before another step's progress takes its place. */
#define DRAWN_SECONDS 2

struct console_sink {
    rf_sink sink;
    struct console *consoles;
    size_t count;
};

static int open_console(const char *path)
{
    return open(path, O_WRONLY | O_NOCTTY | O_NONBLOCK | O_CLOEXEC);
}

/* Whoever offers a login on a console hangs it up first (vhangup(2), agetty(8)); from then on each write(2) to a descriptor that was
 * open before ends with EIO, and only a new one works. */
static bool open_again(struct console *console)
{
    int fd = console->path ? open_console(console->path) : -1;
    if (fd < 0)
        return false;
    close(console->fd);
    console->fd = fd;
    return true;
}

/* A console that takes nothing for half a second (a serial line without a reader) loses the line; the run goes on. */
static ssize_t put(const struct console *console, const char *text, size_t size)
{
    struct pollfd ready = {console->fd, POLLOUT, 0};
    errno = 0;
    return poll(&ready, 1, 500) > 0 ? write(console->fd, text, size) : -1;
}

static void say(struct console *console, const char *text)
{
    bool again = false;
    for (size_t left = strlen(text); left > 0;) {
        ssize_t wrote = put(console, text, left);
        if (wrote < 0 && errno == EIO && !again && open_again(console)) {
            again = true;
            continue;
        }
        if (wrote < 0)
            return;
        text += wrote;
        left -= (size_t)wrote;
    }
}

static char *amount(const struct rf_event *event)
{
    if (!event->unit)
        return rf_strdup("");
    if (strcmp(event->unit, "%") == 0)
        return rf_format(", %ju %%", (uintmax_t)event->done);
    bool bytes = strcmp(event->unit, "bytes") == 0;
    double rate = event->seconds > 0.5 ? (double)event->done / event->seconds : 0;
    rf_autofree char *done = bytes ? rf_size_text(event->done) : rf_format("%ju", (uintmax_t)event->done);
    char *text = rf_format(", %s", done);
    if (event->total) {
        rf_autofree char *total = bytes ? rf_size_text(event->total) : rf_format("%ju", (uintmax_t)event->total);
        rf_append(&text, " of %s", total);
    }
    if (!bytes)
        rf_append(&text, " %s", event->unit);
    if (event->total)
        rf_append(&text, " (%u %%)", (unsigned)(event->done * 100 / event->total));
    if (bytes && rate > 0) {
        rf_autofree char *speed = rf_size_text((uint64_t)rate);
        rf_append(&text, ", %s/s", speed);
    }
    return text;
}

static const char *label(const struct rf_event *event)
{
    return event->title ? event->title : event->step ? event->step : "run";
}

static char *line_of(const struct rf_event *event)
{
    static const char *const marks[] = {
        [RF_STARTED] = "  ..  ", [RF_PROGRESS] = "  ..  ",     [RF_DONE] = "  ok  ",
        [RF_SKIPPED] = "  --  ", [RF_STATE_FAILED] = "FAILED", [RF_WAITING] = " wait ",
    };
    char *line = rf_format("[%s] ", marks[event->state]);
    if (event->step || event->title)
        rf_append(&line, "%s", label(event));
    if (event->state == RF_SKIPPED)
        rf_append(&line, " (already done)");
    if (event->message)
        rf_append(&line, "%s%s", event->step || event->title ? ": " : "", event->message);
    if (event->state == RF_PROGRESS) {
        rf_autofree char *much = amount(event);
        rf_append(&line, "%s", much);
    } else if (event->state != RF_STARTED && event->seconds >= 0.05) {
        rf_autofree char *time = rf_seconds_text(event->seconds);
        rf_append(&line, " (%s)", time);
    }
    return line;
}

static struct counted *counted_of(struct console *console, const char *step)
{
    for (size_t i = 0; i < console->counted_count; i++)
        if (strcmp(console->counted[i].step, step) == 0)
            return &console->counted[i];
    struct counted *counted = rf_array_add(&console->counted, &console->counted_count, sizeof(*counted));
    *counted = (struct counted){.step = rf_strdup(step)};
    return counted;
}

/* Where lines can't be redrawn, progress is worth a line at each tenth only, and the same words now and then. */
static bool worth_a_line(struct console *console, const struct rf_event *event)
{
    const char *step = event->step ? event->step : "";
    if (event->message)
        return !event->step || rf_repetition_worth(&console->repetitions, step, event->message, rf_now());
    unsigned tenth = event->total ? (unsigned)(event->done * 10 / event->total) : 0;
    struct counted *counted = counted_of(console, step);
    if (tenth <= counted->tenth)
        return false;
    counted->tenth = tenth;
    return true;
}

/* Takes the line for this step, unless another one's has just been drawn there. */
static bool take_line(struct console *console, const char *step)
{
    const double now = rf_now();
    const bool same = console->drawn && strcmp(console->drawn, step) == 0;
    if (console->open_line && !same && now - console->drawn_since < DRAWN_SECONDS)
        return false;
    if (!console->open_line || !same) {
        free(console->drawn);
        console->drawn = rf_strdup(step);
        console->drawn_since = now;
    }
    return true;
}

/* A note for people, not how far something is: the next line must not take its place. */
static bool note(const struct rf_event *event)
{
    return event->state == RF_PROGRESS && event->message && event->seconds < 0;
}

static void show(struct console *console, const struct rf_event *event, const char *line)
{
    if (event->step && event->state != RF_PROGRESS)
        counted_of(console, event->step)->tenth = 0; /* it may be tried again */
    bool redraw =
        console->terminal && (event->state == RF_PROGRESS || event->state == RF_STARTED) && event->step && !note(event);
    if (!redraw && event->state == RF_STARTED && event->step)
        return; /* its end follows, or its progress */
    if (!redraw && event->state == RF_PROGRESS && !worth_a_line(console, event))
        return;
    if (redraw && !take_line(console, event->step))
        return;
    rf_autofree char *text = rf_format("%s%s%s", console->open_line ? "\r\033[K" : "", line,
                                       redraw              ? ""
                                       : console->terminal ? "\r\n"
                                                           : "\n");
    console->open_line = redraw;
    say(console, text);
}

static void console_emit(rf_sink *sink, const struct rf_event *event, const char *json)
{
    (void)json;
    struct console_sink *self = (struct console_sink *)sink;
    rf_autofree char *line = rf_printable_lines(line_of(event)); /* a message may quote a guest */
    for (size_t i = 0; i < self->count; i++)
        show(&self->consoles[i], event, line);
}

static void console_release(rf_sink *sink)
{
    struct console_sink *self = (struct console_sink *)sink;
    for (size_t i = 0; i < self->count; i++) {
        if (self->consoles[i].open_line)
            say(&self->consoles[i], "\n");
        if (self->consoles[i].path)
            close(self->consoles[i].fd);
        free(self->consoles[i].path);
        free(self->consoles[i].drawn);
        for (size_t j = 0; j < self->consoles[i].counted_count; j++)
            free(self->consoles[i].counted[j].step);
        free(self->consoles[i].counted);
        rf_repetitions_clear(&self->consoles[i].repetitions);
    }
    free(self->consoles);
    free(self);
}

static struct console_sink *make(void)
{
    static const struct rf_sink_ops ops = {"console", console_emit, console_release};
    struct console_sink *self = rf_alloc(sizeof(*self));
    self->sink.ops = &ops;
    return self;
}

rf_sink *rf_sink_console(int fd)
{
    struct console_sink *self = make();
    struct console *console = rf_array_add(&self->consoles, &self->count, sizeof(*console));
    *console = (struct console){.fd = fd, .terminal = isatty(fd)};
    return &self->sink;
}

rf_sink *rf_sink_consoles(const char *names)
{
    struct console_sink *self = make();
    rf_autofree char *active = names ? rf_strdup(names) : rf_read_line("/sys/class/tty/console/active");
    char *rest = active, *name;
    while ((name = strsep(&rest, " "))) {
        rf_autofree char *path = rf_format("/dev/%s", name);
        int fd = *name ? open_console(path) : -1;
        if (fd < 0)
            continue;
        struct console *console = rf_array_add(&self->consoles, &self->count, sizeof(*console));
        /* Serial lines end in log files and provider panels: plain lines there, no redrawing. */
        *console = (struct console){.fd = fd, .path = RF_STEAL(path), .terminal = false};
    }
    return &self->sink;
}
