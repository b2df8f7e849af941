/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/cli/edit/edit_command.h"

#include "base/core/digest.h"
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/units.h"
#include "installer/cli/apply.h"
#include "installer/cli/prompt.h"
#include "installer/engine/changes.h"
#include "installer/engine/engine.h"
#include "installer/engine/review.h"
#include "installer/engine/stored.h"
#include "installer/run/inputs.h"
#include "postinstall/guest/data_disk.h"
#include "postinstall/model/capacity.h"
#include "postinstall/model/cluster.h"

#include <errno.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

enum { ANSWER_SECONDS = 3600 };

struct editing {
    struct rf_call *call;
    const struct rf_edit_options *options;
    const char *path;
    char *old_text, *new_text;
    char base[RF_SHA256_HEX];
    rf_profile *before, *after;
    rf_problems problems;
    struct rf_review review; /* for a file, only its changes */
    json_t *steps;           /* those that are left to do */
};

static void editing_clear(struct editing *self)
{
    json_decref(self->steps);
    rf_review_clear(&self->review);
    rf_problems_clear(&self->problems);
    rf_profile_free(self->before);
    rf_profile_free(self->after);
    rf_free_secret(self->old_text);
    rf_free_secret(self->new_text);
}

int rf_edit_check(struct rf_call *call)
{
    const struct rf_edit_options *options = call->options;
    if (options->print + options->dry_run + options->yes > 1)
        return rf_usage(call, "--print, --dry-run and --yes exclude each other");
    if (options->accept_risks && !options->yes)
        return rf_usage(call, "--accept-risks requires --yes");
    if (options->print && call->json)
        return rf_usage(call, "--print excludes --json");
    if (!options->file && !rf_exists(RF_STATE_DIR))
        return rf_usage(call, "this machine is not a node; name the profile with --file");
    call->access = options->file ? RF_ACCESS_NONE : RF_ACCESS_NODE;
    if (!options->yes || options->file)
        call->output = RF_OUTPUT_TEXT;
    return 0;
}

static int add_file(struct rf_edits *edits, const char *prefix, const char *word, const char *equals, rf_error **err)
{
    rf_autosecret char *text = NULL;
    if (rf_read_file(equals + 2, RF_PROFILE_MAX, &text, NULL, err) < 0)
        return -1;
    const size_t line = strcspn(text, "\r\n");
    if (!text[line + strspn(text + line, "\r\n")]) /* such as a public key */
        text[line] = '\0';
    rf_autojson json_t *json = json_string(text);
    rf_autosecret char *quoted = json ? json_dumps(json, JSON_ENCODE_ANY) : NULL;
    if (!quoted)
        return rf_fail(err, RF_BAD_PROFILE, "%s is not UTF-8 text", equals + 2);
    rf_autosecret char *inlined = rf_format("%.*s%s", (int)(equals + 1 - word), word, quoted);
    return rf_edits_parse(edits, prefix, inlined, err);
}

static int add_input(struct rf_edits *edits, const char *prefix, rf_error **err)
{
    rf_autosecret char *text = NULL;
    if (rf_read_fd(STDIN_FILENO, "standard input", RF_PROFILE_MAX, &text, NULL, err) < 0)
        return -1;
    rf_autojson json_t *words = json_loads(text, 0, NULL);
    if (!json_is_array(words))
        return rf_fail(err, RF_USAGE, "expected a JSON array of KEY=VALUE words on standard input");
    for (size_t i = 0; i < json_array_size(words); i++)
        if (rf_edits_parse(edits, prefix, json_string_value(json_array_get(words, i)) ?: "", err) < 0)
            return -1;
    return 0;
}

int rf_edit_words(struct rf_edits *edits, const char *prefix, char *const *words, rf_error **err)
{
    for (; *words; words++) {
        const char *equals = strchr(*words, '=');
        const int result = rf_same(*words, "-")         ? add_input(edits, prefix, err)
                           : equals && equals[1] == '@' ? add_file(edits, prefix, *words, equals, err)
                                                        : rf_edits_parse(edits, prefix, *words, err);
        if (result < 0)
            return -1;
    }
    return 0;
}

/* An invalid profile can be repaired this way too. */
static int read_base(struct editing *self, rf_error **err)
{
    rf_autoproblems rf_problems ignored = {0};
    size_t size;
    if (rf_read_file(self->path, RF_PROFILE_MAX, &self->old_text, &size, err) < 0)
        return -1;
    if (size != strlen(self->old_text))
        return rf_fail(err, RF_BAD_PROFILE, "%s is not in UTF-8; save it in that encoding first", self->path);
    rf_sha256(self->old_text, size, self->base);
    if (self->options->replaces && !rf_same(self->options->replaces, self->base))
        return rf_fail(err, RF_BAD_MACHINE, RF_BASE_CHANGED);
    self->before = self->options->file ? rf_profile_parse_file(self->path, self->old_text, size, &ignored) : NULL;
    self->before = self->before ?: rf_profile_glean(self->path, self->old_text, size, &ignored);
    return self->before ? 0
                        : rf_fail(err, RF_BAD_PROFILE, "%s is not a node's profile; see 'richtfest check %s'",
                                  self->path, self->path);
}

static enum rf_code edit(struct editing *self, rf_edit_maker *make, rf_error **err)
{
    rf_autoedits struct rf_edits edits = {0};
    const char *file = self->options->file;
    if (read_base(self, err) < 0 || make(self->call, self->before, &edits, err) < 0 ||
        !(self->new_text = rf_profile_edit(self->old_text, file, &edits, err)))
        return RF_FAILED;
    self->after = file
                      ? rf_check_profile_file(file, self->new_text, &self->problems)
                      : rf_check_profile("the edited profile", self->new_text, strlen(self->new_text), &self->problems);
    if (self->after && !file)
        rf_check_example_key(self->after, &self->problems);
    return self->problems.count ? RF_BAD_PROFILE : RF_OK;
}

/* A new guest gets the disks of a removed one of its name, on the node that has them. */
static int require_kept_disks_fit(const struct rf_node_guest *guest, rf_error **err)
{
    const char *name = guest->asked->name;
    if (rf_cluster_entry(guest->node->cluster, name).recorded &&
        !rf_same(guest->host, rf_profile_home(guest->node->profile, guest->asked)))
        return rf_fail(err, RF_BAD_MACHINE, "to use them, add %s on node %s", name, guest->host);
    return rf_data_disks_listed(guest, err);
}

/* `apply` would store such a profile and then fail, and so would the guest's backups. */
static int require_disks_listed(const struct editing *self, const rf_node_model *model, rf_error **err)
{
    for (size_t i = 0; i < model->guests_count; i++) {
        const struct rf_guest *is = model->guests[i].asked, *was = rf_profile_guest(self->before, is->name);
        if (was && is->data_disks_count < was->data_disks_count && rf_data_disks_listed(&model->guests[i], err) < 0)
            return rf_wrap(err, "cannot remove the disk yet");
        if (!was && require_kept_disks_fit(&model->guests[i], err) < 0)
            return rf_wrap(err, "a removed guest of that name has kept its disks; delete it, or choose another name");
    }
    return 0;
}

static uint64_t memory_to_run(const struct rf_node_guest *guest)
{
    return rf_guest_is_local(guest) && !rf_guest_stopped(guest) ? guest->memory + RF_GUEST_OVERHEAD : 0;
}

/* `apply` only warns, because a node must come up with less memory too. The guest would then not start. */
static void check_memory(struct editing *self, const rf_node_model *model)
{
    const uint64_t room = rf_capacity_room(model->profile, self->review.machine->memory);
    uint64_t sum = 0;
    for (size_t i = 0; i < model->guests_count; i++)
        sum += memory_to_run(&model->guests[i]);
    for (size_t i = 0; sum > room && i < model->guests_count; i++) {
        const struct rf_node_guest *guest = &model->guests[i];
        const struct rf_guest *was = rf_profile_guest(self->before, guest->asked->name);
        rf_autofree char *key = rf_format("guests[%zu].memory", i), *excess = rf_size_text_binary(sum - room);
        if (memory_to_run(guest) && (!was || guest->asked->memory > was->memory))
            rf_problem(&self->problems, key, "this is %s more than the node has left for guests", excess);
    }
}

static void drop_resets(json_t *changes)
{
    for (size_t i = json_array_size(changes); i-- > 0;)
        if (rf_json_true(json_array_get(changes, i), "outside"))
            json_array_remove(changes, i);
}

static enum rf_code plan(struct editing *self, rf_error **err)
{
    if (self->options->file) {
        self->review.changes = rf_changes(self->before, self->after, NULL);
        self->steps = json_pack("[o*]", rf_changes_step(self->review.changes));
        return RF_OK;
    }
    const enum rf_code code = rf_review_make(&self->review, self->after, NULL, NULL, &self->problems, err);
    rf_autoproblems rf_problems ignored = {0};
    rf_autonodemodel rf_node_model *model = code == RF_OK ? rf_on_node_model(self->review.profile, &ignored) : NULL;
    if (code != RF_OK || (model && require_disks_listed(self, model, err) < 0))
        return code ?: RF_FAILED;
    if (model)
        check_memory(self, model);
    if (self->problems.count)
        return RF_BAD_MACHINE;
    if (self->options->stores_only)
        drop_resets(self->review.changes);
    rf_autojson json_t *all = rf_review_json(&self->review);
    self->steps = json_array();
    for (size_t i = 0; i < json_array_size(all); i++)
        if (!rf_json_true(json_array_get(all, i), "done"))
            json_array_append(self->steps, json_array_get(all, i));
    return RF_OK;
}

static char *warnings_of(const struct editing *self)
{
    rf_autofree char *profile = rf_warnings_text(&self->after->deprecated),
                     *machine = self->review.site ? rf_review_warnings(&self->review) : NULL;
    const bool managed = !self->options->file && self->after->access.fleet && !rf_same(self->old_text, self->new_text);
    return rf_format("%s%s%s", profile ?: "", machine ?: "",
                     managed ? "warning: the next 'fleet apply' undoes this, unless 'fleet pull' fetches it first\n"
                             : "");
}

static int print_json(const struct editing *self)
{
    rf_autofree char *warnings = warnings_of(self);
    return rf_call_print(self->call,
                         json_pack("{s:s,s:s,s:s,s:O,s:s}", "base", self->base, "before", self->old_text, "text",
                                   self->new_text, "steps", self->steps, "warnings", warnings),
                         NULL);
}

static int print_text(const struct editing *self, rf_error **err)
{
    const struct rf_command diff = {
        .argv = RF_ARGV("diff", "--unified=2", "--label=before", "--label=after", "--", self->path, "-"),
        .input = self->new_text,
        .input_size = strlen(self->new_text),
        .secret = true};
    rf_autoresult struct rf_result result = {0};
    if (rf_run_status(rf_call_runner(self->call), &diff, &result, err) < 0)
        return -1;
    rf_autofree char *warnings = warnings_of(self);
    rf_autofree char *text = self->review.site ? rf_review_text(&self->review) : rf_changes_text(self->review.changes);
    printf("%s\n%s", rf_same(self->old_text, self->new_text) ? "The profile is unchanged.\n" : result.out, text);
    fflush(stdout);
    fputs(warnings, stderr);
    return 0;
}

/* --yes is given before the plan is known, and so does not cover its warnings. */
static int confirm(const struct editing *self, rf_error **err)
{
    const char *risk = NULL, *verb = self->options->file ? "Write" : "Apply";
    for (size_t i = 0; !risk && i < json_array_size(self->steps); i++)
        risk = rf_json_string(json_array_get(self->steps, i), "destroys");
    if (self->options->yes && risk && !self->options->accept_risks)
        return rf_fail(err, RF_BAD_MACHINE, "this needs confirmation (%s); to go on, add --accept-risks", risk);
    if (self->options->yes)
        return 0;
    rf_autofree char *question =
        rf_format(risk ? "\n%s this in spite of the warnings? Type yes: " : "\n%s this? [y/N] ", verb);
    rf_autofree char *answer = rf_ask(question, ANSWER_SECONDS);
    return !strcasecmp(answer, "yes") || (!risk && !strcasecmp(answer, "y"))
               ? 0
               : rf_fail(err, RF_BAD_MACHINE, "cancelled; nothing was changed");
}

static int write_file(const struct editing *self, rf_error **err)
{
    rf_autofree char *target = realpath(self->path, NULL);
    rf_autosecret char *present = NULL;
    struct stat status;
    if (!target || stat(target, &status) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot write %s", self->path);
    if (rf_read_file(target, RF_PROFILE_MAX, &present, NULL, err) < 0)
        return -1;
    if (!rf_same(present, self->old_text))
        return rf_fail(err, RF_BAD_MACHINE, RF_BASE_CHANGED);
    if (rf_write_file(target, self->new_text, strlen(self->new_text), status.st_mode & ACCESSPERMS, err) < 0)
        return -1;
    if (geteuid() == 0 && chown(target, status.st_uid, status.st_gid) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot give %s back to its owner", self->path);
    if (self->call->json)
        return print_json(self);
    printf("%s is changed; 'richtfest fleet apply' or 'richtfest apply PROFILE' brings it to the node\n", self->path);
    return 0;
}

static int refuse(struct editing *self, enum rf_code code, rf_error **err)
{
    struct rf_call *call = self->call;
    if (call->output == RF_OUTPUT_TEXT || !call->json)
        return rf_call_refuse(call, &self->problems, code);
    return call->error ? -1 : rf_fail_problems(err, code, &self->problems);
}

int rf_edit_run(struct rf_call *call, rf_edit_maker *make, const char *done, rf_error **err)
{
    const struct rf_edit_options *options = call->options;
    RF_CLEANUP(editing_clear) struct editing self = {call, options, .path = options->file ?: RF_STATE_PROFILE};
    enum rf_code code = edit(&self, make, err);
    if (code == RF_OK && options->print) {
        fputs(self.new_text, stdout);
        return 0;
    }
    if (code != RF_OK || (code = plan(&self, err)) != RF_OK)
        return refuse(&self, code, err);
    if (call->json && !options->yes)
        return print_json(&self);
    if (!call->json && print_text(&self, err) < 0)
        return -1;
    if (options->dry_run || (!call->json && !json_array_size(self.steps) && rf_same(self.old_text, self.new_text)))
        return 0;
    if (confirm(&self, err) < 0)
        return -1;
    const int result = options->file ? write_file(&self, err) : rf_apply_edited(call, self.after, self.base, err);
    rf_call_deliver(call);
    if (result == 0 && done && !call->json)
        puts(done);
    return result;
}
