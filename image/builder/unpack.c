/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What the pieces that are made of packages have in common. */
#include "base/core/memory.h"
#include "base/run/argv.h"
#include "image/builder/build.h"
#include "image/rootfs/chroot.h"
#include "image/rootfs/debstrap.h"
#include "image/rootfs/sources.h"

#include <string.h>

void rf_build_depends_archive(rf_build_piece *piece)
{
    rf_key_add(&piece->cached.key, "suite", piece->build->suite);
    rf_key_add(&piece->cached.key, "sources", piece->build->archive.sources);
    rf_key_add(&piece->cached.key, "archive", piece->build->archive.state);
}

/* A partial mirror often carries only main. */
static int explain(rf_error **err)
{
    rf_autofree char *why = err ? rf_error_text(*err) : NULL;
    if (why && (strstr(why, "non-free-firmware") || strstr(why, "Unable to locate package firmware-")))
        return rf_wrap(err, "the mirror does not provide non-free-firmware; use another --mirror, or --no-firmware");
    return -1;
}

/* `all` borrows from the words. */
static int add_list(const rf_build *build, const char *list, char ***ret_words, struct rf_argv *all, rf_error **err)
{
    if (rf_build_words(build, list, ret_words, err) < 0)
        return -1;
    rf_argv_list(all, (const char *const *)*ret_words);
    return 0;
}

int rf_build_unpack(struct rf_step_env *env, const rf_build_piece *piece, const struct rf_unpack *wanted,
                    rf_error **err)
{
    const rf_build *build = piece->build;
    rf_autofree char *root = rf_piece_new_path(&piece->cached, "root");
    rf_autofree char *came = rf_piece_new_path(&piece->cached, "packages");
    rf_autofree char *list = rf_format("%s.packages", wanted->name);
    rf_autofree char *options = rf_format("%s.dpkg", wanted->name);
    rf_autofree char *dpkg = rf_build_data(build, options);
    rf_autowords char **packages = NULL, **firmware = NULL, **ceph = NULL, **zfs = NULL;
    rf_autoargv struct rf_argv all = {0};
    if (add_list(build, list, &packages, &all, err) < 0 ||
        (wanted->firmware && add_list(build, "firmware.packages", &firmware, &all, err) < 0) ||
        (wanted->ceph && add_list(build, "ceph.packages", &ceph, &all, err) < 0) ||
        (wanted->zfs && add_list(build, "zfs.packages", &zfs, &all, err) < 0))
        return -1;
    rf_argv_add(&all, NULL);
    rf_autofree char *sources = rf_sources_for_node(build->archive.sources, wanted->firmware, wanted->zfs);
    const struct rf_debstrap debstrap = {.root = root,
                                         .suite = build->suite,
                                         .sources = sources,
                                         .keyring = build->keyring,
                                         .dpkg_options = dpkg,
                                         .packages = (char **)all.words,
                                         .no_dkms = wanted->zfs,
                                         .early = wanted->early,
                                         .hook = wanted->hook,
                                         .keep_lists = wanted->keep_lists,
                                         .date = build->date};
    if (rf_debstrap(env, &debstrap, err) < 0)
        return explain(err);
    return rf_chroot_packages(env->runner, root, came, err);
}
