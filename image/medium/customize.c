/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `image customize`: a few kilobytes written into a finished ISO. */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "image/medium/certificates.h"
#include "image/medium/envblk.h"
#include "image/medium/image.h"
#include "image/medium/isofile.h"
#include "image/medium/medium.h"
#include "image/medium/region.h"
#include "image/medium/signers.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

struct target {
    const char *iso;
    struct rf_isofile region, envblk;
};

static int write_at(int fd, const char *iso, const void *data, size_t size, uint64_t offset, rf_error **err)
{
    for (size_t done = 0; done < size;) {
        ssize_t wrote = pwrite(fd, (const char *)data + done, size - done, (off_t)(offset + done));
        if (wrote < 0 && errno != EINTR)
            return rf_fail_errno(err, RF_FAILED, errno, "cannot write %s", iso);
        done += wrote > 0 ? (size_t)wrote : 0;
    }
    return 0;
}

static int flush(int fd, const char *iso, rf_error **err)
{
    return fdatasync(fd) < 0 ? rf_fail_errno(err, RF_FAILED, errno, "cannot flush %s", iso) : 0;
}

/* Is it an ISO of ours, with regions of the sizes that this program writes? Looked at before anything is written. */
static int find_regions(struct target *target, rf_error **err)
{
    struct rf_isofile files[] = {{.path = RF_REGION_FILE}, {.path = RF_ENVBLK_FILE}, {.path = RF_MEDIUM_MANIFEST_FILE}};
    if (rf_isofile_find(target->iso, files, RF_COUNT(files), err) < 0)
        return -1;
    if (!files[2].offset)
        return rf_fail(err, RF_BAD_MACHINE, "%s is not a Richtfest ISO: %s is missing", target->iso,
                       RF_MEDIUM_MANIFEST_FILE);
    if (files[0].size != RF_REGION_SIZE || files[1].size != RF_ENVBLK_SIZE)
        return rf_fail(
            err, RF_BAD_MACHINE,
            "%s has no reserved region that this version can write; rebuild the ISO, or use the version that built it",
            target->iso);
    target->region = files[0];
    target->envblk = files[1];
    rf_autofree char *envblk = NULL;
    if (rf_isofile_read(target->iso, &target->envblk, RF_ENVBLK_SIZE, &envblk, err) < 0)
        return -1;
    if (!rf_envblk_valid(envblk, target->envblk.size))
        return rf_fail(err, RF_BAD_MACHINE, "%s is damaged: %s is not a GRUB environment block; rebuild the ISO",
                       target->iso, RF_ENVBLK_FILE);
    return 0;
}

/* The installer of an older ISO does not read the region if the kernel command line names a profile, so it would
 * ignore allowed signers. The boot menu comes from the same source tree as the installer and states what that supports. */
static int check_format(const char *iso, const struct rf_region *region, rf_error **err)
{
    struct rf_isofile file = {.path = RF_MEDIUM_MENU_FILE};
    rf_autofree char *menu = NULL;
    static const char assignment[] = "\nset richtfest_region_format=";
    if (rf_region_needs_format(region) == RF_REGION_FORMAT)
        return 0;
    if (rf_isofile_find(iso, &file, 1, err) < 0 ||
        (file.offset && rf_isofile_read(iso, &file, RF_MANIFEST_MAX, &menu, err) < 0))
        return -1;
    const char *found = menu ? strstr(menu, assignment) : NULL;
    if (found && atoi(found + strlen(assignment)) >= rf_region_needs_format(region))
        return 0;
    return rf_fail(err, RF_BAD_MACHINE,
                   "the installer on %s is too old for allowed signers, tokens, client certificates and URL "
                   "placeholders; rebuild the ISO with this version",
                   iso);
}

/* Each customization replaces the last one, but a forgotten option must not switch signature checks off. */
static int check_signers_kept(const struct target *target, const struct rf_customize_options *options, rf_error **err)
{
    rf_autosecret char *bytes = NULL;
    rf_autoregion struct rf_region before = {0};
    if (options->signers || options->reset)
        return 0;
    if (rf_isofile_read(target->iso, &target->region, RF_REGION_SIZE, &bytes, err) < 0)
        return -1;
    if (rf_region_parse(bytes, target->region.size, &before, NULL) < 0 || !before.signers)
        return 0;
    return rf_fail(err, RF_USAGE, "%s has allowed signers; repeat --allowed-signers, or first remove them with --reset",
                   target->iso);
}

/* A region without a valid header, then the rest, then the header: a run that was cut short is always seen as such, and never
 * mixes an old profile with a new source. */
static int write_regions(int fd, const struct target *target, const char *bytes, const char *envblk, rf_error **err)
{
    static const char interrupted[RF_REGION_HEADER] = {0};
    const uint64_t region = target->region.offset;
    if (write_at(fd, target->iso, interrupted, sizeof(interrupted), region, err) < 0 || flush(fd, target->iso, err) < 0)
        return -1;
    if (write_at(fd, target->iso, envblk, RF_ENVBLK_SIZE, target->envblk.offset, err) < 0 ||
        write_at(fd, target->iso, bytes + RF_REGION_HEADER, RF_REGION_SIZE - RF_REGION_HEADER,
                 region + RF_REGION_HEADER, err) < 0 ||
        flush(fd, target->iso, err) < 0)
        return -1;
    if (write_at(fd, target->iso, bytes, RF_REGION_HEADER, region, err) < 0)
        return -1;
    return flush(fd, target->iso, err);
}

static int customize_file(const char *iso, bool closed, const char *bytes, const char *envblk, rf_error **err)
{
    struct target target = {.iso = iso};
    if (find_regions(&target, err) < 0)
        return -1;
    rf_autofd int fd = open(iso, O_RDWR | O_CLOEXEC);
    if (fd < 0)
        return rf_fail_errno(err, RF_BAD_MACHINE, errno, "cannot write %s (--output FILE customizes a copy)", iso);
    if (closed && fchmod(fd, 0600) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot restrict the permissions of %s", iso);
    return write_regions(fd, &target, bytes, envblk, err);
}

/* The copy gets its name when it is complete. A profile, or a URL with a token in it, is for its owner only: 0600. */
static int customize_copy(const struct rf_customize_options *options, const char *bytes, const char *envblk,
                          rf_error **err)
{
    rf_autofree char *temporary = rf_format("%s.new", options->output);
    if (rf_isofile_check_output(options->output, err) < 0 ||
        rf_copy_file(options->iso, temporary, 0600, NULL, NULL, err) < 0)
        return -1;
    if (customize_file(temporary, true, bytes, envblk, err) < 0) {
        unlink(temporary);
        return -1;
    }
    if (rename(temporary, options->output) < 0) {
        int why = errno;
        unlink(temporary);
        return rf_fail_errno(err, RF_FAILED, why, "cannot write %s", options->output);
    }
    return 0;
}

/* Letters, digits, and what kernel-parameters.txt's own examples need. "--" and "---" end parts of the line. */
static int check_arguments(const char *arguments, rf_error **err)
{
    static const char taken[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789 .,:;=_-+@/%~!*[]";
    size_t size = strlen(arguments), good = strspn(arguments, taken);
    if (size > RF_KERNEL_ARGUMENTS_MAX)
        return rf_fail(err, RF_USAGE, "the kernel arguments are %zu bytes long; the limit is %d", size,
                       RF_KERNEL_ARGUMENTS_MAX);
    if (good < size)
        return rf_fail(err, RF_USAGE, "the kernel arguments must not contain the character '%c' (byte %zu)",
                       arguments[good] >= ' ' && arguments[good] < 127 ? arguments[good] : '?', good + 1);
    if (strncmp(arguments, "--", 2) == 0 || strstr(arguments, " --"))
        return rf_fail(err, RF_USAGE, "the kernel arguments must not contain a word that begins with --");
    return 0;
}

static int check_options(const struct rf_customize_options *options, rf_error **err)
{
    if (!!options->profile_url + !!options->profile_text + options->reset != 1)
        return rf_fail(err, RF_USAGE, "specify exactly one of a profile URL, a profile file or a reset");
    if (options->kernel_arguments && check_arguments(options->kernel_arguments, err) < 0)
        return -1;
    if (options->profile_url && rf_url_check(options->profile_url, err) < 0)
        return -1;
    if ((options->token || options->client_identity) &&
        (!options->profile_url || strncasecmp(options->profile_url, "https:", 6) != 0))
        return rf_fail(err, RF_USAGE,
                       "a token or client certificate requires --profile-url with an https:// URL, which names the "
                       "only server that receives it");
    if (options->signers && options->profile_text &&
        rf_signers_verify(options->signers, options->profile_text, options->profile_size, options->signature, NULL,
                          err) < 0)
        return rf_wrap(err, "%s", options->profile);
    return 0;
}

static int make_envblk(const struct rf_customize_options *options, char ret_block[RF_ENVBLK_SIZE], rf_error **err)
{
    char id[RF_UUID_TEXT] = "";
    if (options->profile_url)
        rf_source_id_url(options->profile_url, id);
    else if (options->profile_text)
        rf_source_id_node(options->profile_node_id, id);
    const struct rf_envblk_variable variables[] = {
        {RF_SOURCE_VARIABLE, id}, {RF_ARGUMENTS_VARIABLE, options->kernel_arguments ? options->kernel_arguments : ""}};
    return rf_envblk_format(variables, options->kernel_arguments ? 2 : 1, ret_block, err);
}

/* The certificates alone, as PEM: whatever else stands in the person's file stays there. */
static int read_ca(const struct rf_customize_options *options, char **ret_pem, rf_error **err)
{
    rf_autocertificates rf_certificates certificates = {0};
    if (!options->ca_text)
        return 0;
    if (rf_certificates_read(options->ca_text, options->ca_size, &certificates, err) < 0)
        return rf_wrap(err, "%s", options->ca);
    for (size_t i = 0; i < certificates.count; i++) {
        const struct rf_certificate *certificate = &certificates.list[i];
        rf_autofree char *until = rf_date_text(certificate->until);
        if (certificate->until < time(NULL))
            return rf_fail(err, RF_USAGE,
                           "%s: the certificate %s has expired (%s); remove it, or use the CA's current certificate",
                           options->ca, certificate->subject, until);
    }
    *ret_pem = rf_certificates_pem(&certificates);
    return 0;
}

/* The line with the key alone, out of what age-keygen(1) writes. */
static int read_state_key(const struct rf_customize_options *options, char **ret_key, rf_error **err)
{
    static const char prefix[] = "AGE-SECRET-KEY-1";
    const char *at = options->state_key_text ? strstr(options->state_key_text, prefix) : NULL;
    if (!options->state_key_text)
        return 0;
    if (!at || strstr(at + 1, prefix))
        return rf_fail(err, RF_USAGE, "%s: expected exactly one key, as written by `age-keygen -o FILE`",
                       options->state_key);
    *ret_key = rf_format("%.*s", (int)strcspn(at, " \t\r\n"), at);
    return 0;
}

int rf_image_customize(const struct rf_customize_options *options, rf_error **err)
{
    if (check_options(options, err) < 0)
        return -1;
    rf_autoregion struct rf_region region = {.profile_url = rf_strdup(options->profile_url),
                                             .ticket = rf_strdup(options->ticket_text),
                                             .signers = rf_strdup(options->signers),
                                             .signature = rf_strdup(options->signature),
                                             .token = rf_strdup(options->token),
                                             .client_identity = rf_strdup(options->client_identity)};
    if (options->profile_text) {
        region.profile = rf_strdup(options->profile_text);
        region.profile_size = options->profile_size;
        region.name = rf_strdup(options->profile);
    }
    rf_autosecret char *bytes = NULL;
    char envblk[RF_ENVBLK_SIZE];
    if (read_ca(options, &region.ca, err) < 0 || read_state_key(options, &region.state_key, err) < 0)
        return -1;
    if (rf_region_format(&region, &bytes, err) < 0 || make_envblk(options, envblk, err) < 0)
        return -1;
    struct target original = {.iso = options->iso};
    if (find_regions(&original, err) < 0 || check_format(options->iso, &region, err) < 0 ||
        check_signers_kept(&original, options, err) < 0)
        return -1;
    const bool secret = region.state_key || region.ticket || region.token || region.client_identity;
    if (options->output)
        return customize_copy(options, bytes, envblk, err);
    if (!options->reset)
        chmod(options->iso, 0600); /* only its owner can; with a secret, customize_file insists */
    return customize_file(options->iso, secret, bytes, envblk, err);
}
