/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Detects that another file has been given the name of a guest's image. An identity is a file's inode number and
 * creation time. The last known one is an extended attribute of the image's directory, so it stays with the pool and
 * is in no backup or copy. Overwriting a file in place does not change it.
 */
#pragma once

struct rf_image_identity {
    char text[48]; /* "" if unknown */
};

/* Of the file that `path` names now, following links. */
struct rf_image_identity rf_image_identity_of(const char *path);

/* The recorded identity if `path` now names another file or none; otherwise an unknown one. */
struct rf_image_identity rf_image_identity_displaced(const char *path);

/* Records the present file if there is one. An existing record is replaced only with `renew`. */
void rf_image_identity_record(const char *path, bool renew);

/* Call it before giving the name `path` to a file on purpose. */
void rf_image_identity_forget(const char *path);
