/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest new: a first profile, from questions or options. */
#include "base/core/file.h"
#include "base/core/ip.h"
#include "base/core/memory.h"
#include "installer/cli/frame.h"
#include "installer/cli/workstation/new_profile.h"
#include "installer/run/application_warnings.h"
#include "installer/run/inputs.h"
#include "installer/run/warnings.h"
#include "profiles/schema/level.h"
#include "profiles/schema/schema_lists.h"
#include "profiles/values/spelling.h"

#include <pwd.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

typedef struct rf_new_answers answers;

enum { KEYS_MAX = 64 << 10 };

/* In the order of the questions. */
static const struct rf_option known[] = {
    RF_OPTION_TEXT(answers, hostname, "hostname", "NAME", "set the server's fully qualified hostname and ask nothing"),
    RF_OPTION_TEXT(answers, id, "id", "ID", "set the node's id (default: derived from the hostname)"),
    RF_OPTION_TEXT(answers, timezone, "timezone", "ZONE", "set the time zone (default: this machine's)"),
    RF_OPTION_TEXT(answers, admin, "admin", "NAME", "name the administrator's account (default: your user name)"),
    RF_OPTION_TEXT(answers, keys, "ssh-key", "FILE", "read the SSH public keys from FILE (default: yours in ~/.ssh)"),
    RF_OPTION_TEXT(answers, level, "level", "LEVEL", "use single, raid1, raid5, raid6 or raid10 (default: raid1)"),
    RF_OPTION_TEXT(answers, disks, "disks", "COUNT", "use this many disks (default: the usual number for the level)"),
    RF_OPTION_TEXT(answers, encryption, "encryption", "METHOD",
                   "encrypt the guests' disks, unlocked by tpm2 or passphrase (default: none)"),
    RF_OPTION_TEXT(answers, ip, "ip", "SPEC", "use dhcp (the default) or ADDRESS/PREFIX,GATEWAY"),
    RF_OPTION_TEXT(answers, dns, "dns", "LIST", "use these DNS servers (default: none, or those of DHCP)"),
    RF_OPTION_TEXT(answers, guests, "guests", "LIST", "add guests, as [NAME=]RECIPE,… (default: none)"),
    RF_OPTION_TEXT(answers, lan, "lan", "yes|no",
                   "bridge the guests that PCs in the server's network use (default: no)"),
    RF_OPTION_TEXT(answers, mac, "mac", "ADDRESS", "with --lan, name the server's NIC by its MAC address"),
    RF_OPTION_TEXT(answers, lan_address, "lan-address", "FIRST",
                   "with --lan, number those guests from FIRST (default: after the server)"),
    RF_OPTION_TEXT(answers, peers, "vpn-peers", "LIST", "name the VPN's devices (default: none)"),
    RF_OPTION_TEXT(answers, backup, "backup", "REPOSITORY", "back up to this restic repository (default: none)"),
    RF_OPTION_TEXT(answers, alerts, "alerts", "LIST", "send alerts to these email addresses (default: none)"),
    RF_OPTION_TEXT(answers, smtp, "smtp", "SERVER", "send the alerts through [USER@]HOST:PORT"),
    {0}};

/* The person who typed the command, also behind sudo. */
static const struct passwd *user(void)
{
    const char *name = getenv("SUDO_USER");
    return name && geteuid() == 0 ? getpwnam(name) : getpwuid(getuid());
}

static const char *home(void)
{
    const struct passwd *account = user();
    const char *variable = getenv("SUDO_USER") ? NULL : getenv("HOME");
    return variable ? variable : account ? account->pw_dir : "";
}

/* n1.customer.example becomes customer-n1. The id is permanent, so it gets no punycode. */
static char *suggest_id(const answers *given)
{
    rf_autofree char *name = rf_strdup(given->hostname);
    char *rest = name;
    const char *first = strsep(&rest, "."), *second = strsep(&rest, ".");
    rf_autofree char *host = rf_spell_label(first), *customer = rest ? rf_spell_label(second) : NULL;
    return rf_format("%s%s%s", customer ?: "", customer ? "-" : "", host ?: "node");
}

static char *suggest_timezone(const answers *given)
{
    (void)given;
    char target[256] = "";
    const char *zone = readlink("/etc/localtime", target, sizeof(target) - 1) > 0 ? strstr(target, "zoneinfo/") : NULL;
    return rf_strdup(zone && !strstr(zone, "UTC") ? zone + strlen("zoneinfo/") : "UTC");
}

static char *suggest_admin(const answers *given)
{
    (void)given;
    const struct passwd *account = user();
    return rf_strdup(account && account->pw_uid ? account->pw_name : "ops");
}

/* Only the types that age can encrypt the generated passwords to. */
static char *suggest_key(const answers *given)
{
    (void)given;
    static const char *const names[] = {"id_ed25519", "id_rsa"};
    for (size_t i = 0; i < RF_COUNT(names); i++) {
        rf_autofree char *path = rf_format("%s/.ssh/%s.pub", home(), names[i]);
        if (rf_exists(path))
            return RF_STEAL(path);
    }
    return NULL;
}

static char *suggest_disks(const answers *given)
{
    const struct rf_choice *alias = rf_level_aliases;
    while (alias->name && !rf_spell_is_choice(given->level, alias->name))
        alias++;
    for (enum rf_level level = RF_LEVEL_SINGLE; level <= RF_LEVEL_RAID10; level++) {
        const struct rf_level_limits *limits = rf_level_limits(level);
        if (alias->name ? alias->value == (int)level : rf_spell_is_choice(given->level, limits->name))
            return rf_format("%u", limits->disks_default ? limits->disks_default : limits->disks_min);
    }
    return NULL;
}

/* From a file's name, or a pasted key, to the keys. */
static int read_keys(const char *answer, char **ret_keys, rf_error **err)
{
    rf_autofree char *path = strncmp(answer, "~/", 2) == 0 ? rf_format("%s%s", home(), answer + 1) : rf_strdup(answer);
    rf_autosecret char *keys = strstr(answer, " AAAA") || strstr(answer, "PRIVATE KEY") ? rf_strdup(answer) : NULL;
    if (!keys && rf_read_file(path, KEYS_MAX, &keys, NULL, err) < 0)
        return -1;
    if (strstr(keys, "PRIVATE KEY"))
        return rf_fail(err, RF_USAGE, "this is a private key; use the public key, which ends in .pub");
    if (strstr(keys, RF_EXAMPLE_KEY) || !strstr(keys, " AAAA"))
        return rf_fail(err, RF_USAGE, "found no usable SSH public key; create one with `ssh-keygen -t ed25519`");
    *ret_keys = RF_STEAL(keys);
    return 0;
}

/* Later defaults derive from it. */
static int read_hostname(const char *answer, char **ret_name, rf_error **err)
{
    (void)err;
    *ret_name = rf_spell_host(answer);
    return 0;
}

static bool has_static_address(const answers *given)
{
    return strcasecmp(given->ip, "dhcp") != 0;
}

static bool may_be_in_office(const answers *given)
{
    rf_autofree char *address = rf_format("%.*s", (int)strcspn(given->ip, ","), given->ip);
    return rf_ip_family(address) == RF_IPV4 && !rf_ip_is_public(address) && strcasecmp(given->guests, "none") != 0;
}

static char *suggest_lan_address(const answers *given)
{
    return rf_new_address_after(given->ip, 1);
}

static bool has_alerts(const answers *given)
{
    return strcasecmp(given->alerts, "none") != 0;
}

static const struct question {
    const char *text;
    const char *usual; /* the default, unless `suggest` computes it */
    char *(*suggest)(const answers *given);
    const char *if_missing;
    char *(*choices)(void);
    int (*convert)(const char *answer, char **ret_value, rf_error **err);
    bool (*applies)(const answers *given); /* NULL: always asked */
} questions[] = {
    {"Hostname of the server, with its domain", .convert = read_hostname,
     .if_missing = "a hostname such as n1.example.com is required"},
    {"Node id, which cannot change later", .suggest = suggest_id},
    {"Time zone", .suggest = suggest_timezone},
    {"Your account on the server", .suggest = suggest_admin},
    {"Your SSH public key (a file, or paste the key)", .suggest = suggest_key, .convert = read_keys,
     .if_missing = "found no key in ~/.ssh; name one, or create one with `ssh-keygen -t ed25519`"},
    {"RAID level (single, raid1, raid5, raid6, raid10)", .usual = "raid1"},
    {"Number of disks", .suggest = suggest_disks, .if_missing = "a number is required"},
    {"Encryption of the guests' disks, which cannot be added later (none, tpm2, passphrase)", .usual = "none"},
    {"IP address (dhcp, or ADDRESS/PREFIX,GATEWAY)", .usual = "dhcp"},
    {"DNS servers", .usual = "none", .applies = has_static_address},
    {"Guests, as RECIPE or NAME=RECIPE, separated by commas", .usual = "none", .choices = rf_new_recipes_text},
    {"Do PCs in this network use the server? That cannot be added later without the console (yes, no)", .usual = "no",
     .applies = may_be_in_office},
    {"MAC address of the server's NIC in that network", .applies = rf_new_has_lan,
     .if_missing = "the bridge needs the MAC address of the server's NIC; its firmware setup shows it"},
    {"First address for the guests, outside the router's DHCP range", .suggest = suggest_lan_address,
     .applies = rf_new_has_lan},
    {"Names of the VPN's devices, which desktops and drives need", .usual = "none"},
    {"Backup repository (sftp:USER@HOST:PATH, s3:HOST/BUCKET or rest:URL)", .usual = "none"},
    {"Email addresses for alerts", .usual = "none"},
    {"Mail server for the alerts ([USER@]HOST:PORT)", .applies = has_alerts, .if_missing = "alerts need a mail server"},
};
static_assert(RF_COUNT(questions) + 1 == RF_COUNT(known), "each question has an option");

struct interview {
    answers accepted;
    char *values[RF_COUNT(questions)]; /* what `accepted` points to */
    char *text;                        /* the profile with the answers so far */
};

static void clear(struct interview *self)
{
    for (size_t i = 0; i < RF_COUNT(self->values); i++)
        free(self->values[i]);
    free(self->text);
}

static const char **member(answers *all, size_t index)
{
    return (const char **)((char *)all + known[index].offset);
}

/* The profile's own validation judges each answer: the earlier ones have passed it already. */
static int accept_answer(struct interview *self, size_t index, const char *answer, rf_error **err)
{
    const struct question *question = &questions[index];
    if (!answer)
        return rf_fail(err, RF_USAGE, "%s", question->if_missing);
    rf_autofree char *value = question->convert ? NULL : rf_strdup(answer), *text = NULL;
    if (question->convert && question->convert(answer, &value, err) < 0)
        return -1;
    answers tried = self->accepted;
    *member(&tried, index) = value;
    if (rf_new_profile_text(&tried, &text, err) < 0)
        return -1;
    rf_autoproblems rf_problems problems = {0};
    rf_autoprofile rf_profile *profile = rf_check_profile("the new profile", text, strlen(text), &problems);
    if (!profile)
        return rf_fail(err, RF_USAGE, "%s", problems.items[0].text);
    self->accepted = tried;
    self->values[index] = RF_STEAL(value);
    free(self->text);
    self->text = RF_STEAL(text);
    return 0;
}

/* The next line without surrounding blanks; NULL at the end of the input. */
static char *read_answer(void)
{
    rf_autofree char *line = NULL;
    size_t capacity = 0;
    ssize_t length = getline(&line, &capacity, stdin);
    if (length < 0)
        return NULL;
    while (length > 0 && strchr(" \t\r\n", line[length - 1]))
        line[--length] = '\0';
    return rf_strdup(line + strspn(line, " \t"));
}

static int ask(struct interview *self, size_t index, const char *usual, rf_error **err)
{
    rf_autofree char *choices = questions[index].choices ? questions[index].choices() : NULL;
    if (choices)
        fprintf(stderr, "Recipes:\n%s", choices);
    for (;;) {
        fprintf(stderr, "%s%s%s%s: ", questions[index].text, usual ? " [" : "", usual ? usual : "", usual ? "]" : "");
        rf_autofree char *answer = read_answer();
        rf_autoerror rf_error *error = NULL;
        if (!answer) {
            fputc('\n', stderr);
            return rf_fail(err, RF_USAGE, "the input ended; nothing was written");
        }
        if (accept_answer(self, index, *answer ? answer : usual, &error) == 0)
            return 0;
        rf_autofree char *why = rf_error_text(error);
        fprintf(stderr, "  %s\n", why);
    }
}

static int collect(struct interview *self, answers *given, rf_error **err)
{
    for (size_t i = 0; i < RF_COUNT(questions); i++) {
        const char *option = *member(given, i);
        if (!option && questions[i].applies && !questions[i].applies(&self->accepted))
            continue;
        rf_autofree char *usual =
            questions[i].suggest ? questions[i].suggest(&self->accepted) : rf_strdup(questions[i].usual);
        rf_autoerror rf_error *error = NULL;
        if (!option && !given->hostname) {
            if (ask(self, i, usual, err) < 0)
                return -1;
        } else if (accept_answer(self, i, option ? option : usual, &error) < 0)
            return rf_fail_from(err, RF_USAGE, error, "--%s", known[i].name);
    }
    return 0;
}

static int check_absent(const char *path, rf_error **err)
{
    struct stat status;
    if (path && strcmp(path, "-") != 0 && lstat(path, &status) == 0)
        return rf_fail(err, RF_USAGE, "%s already exists; name another file, or remove it", path);
    return 0;
}

static void print_warnings(const char *path, const char *text)
{
    rf_autoproblems rf_problems warnings = {0};
    rf_autoprofile rf_profile *profile = rf_check_profile(path, text, strlen(text), &warnings);
    rf_autonodemodel rf_node_model *model = profile ? rf_node_model_new(profile, NULL, NULL, &warnings) : NULL;
    if (model) {
        rf_application_warnings(model, NULL, time(NULL), &warnings);
        rf_check_warnings(model, &warnings);
    }
    for (size_t i = 0; i < warnings.count; i++)
        fprintf(stderr, "warning: %s: %s\n", warnings.items[i].key, warnings.items[i].text);
}

static int write_profile(const struct interview *self, const char *file, rf_error **err)
{
    rf_autofree char *path = file ? rf_strdup(file) : rf_format("%s.yaml", self->accepted.id);
    print_warnings(path, self->text);
    if (strcmp(path, "-") == 0) {
        fputs(self->text, stdout);
        return 0;
    }
    if (check_absent(path, err) < 0 || rf_write_file(path, self->text, strlen(self->text), 0644, err) < 0)
        return -1;
    printf("Wrote %s. Review it, then put it into an ISO:\n  richtfest image customize --profile %s "
           "--output customer.iso richtfest.iso\n",
           path, path);
    return 0;
}

static int run(struct rf_call *call, rf_error **err)
{
    answers *given = call->options;
    if (call->count && !*call->words[0])
        return rf_wrong_words(call);
    if (!given->hostname && !isatty(STDIN_FILENO))
        return rf_usage(call, "cannot ask questions without a terminal; pass --hostname NAME");
    RF_CLEANUP(clear) struct interview interview = {0};
    if (check_absent(call->words[0], err) < 0 || collect(&interview, given, err) < 0 ||
        write_profile(&interview, call->words[0], err) < 0)
        return -1;
    return RF_OK;
}

const struct rf_subcommand rf_cmd_new = {
    RF_COMMAND("new", "[--hostname NAME] [OPTION…] [FILE]", run),
    .summary = "write a commented profile with your SSH key, from questions or options",
    .help = "Without --hostname, the command asks for every value that no option sets.\n"
            "FILE defaults to ID.yaml; - is standard output. An existing file is never overwritten.\n",
    .options = known,
    .options_size = sizeof(answers),
    .words = {0, 1, "expected at most one file"},
    .effects = RF_USES_FILES,
};
