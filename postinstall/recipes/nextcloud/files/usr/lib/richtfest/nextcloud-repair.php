<?php
// SPDX-License-Identifier: GPL-3.0-or-later
// Deletes a web-push key that is encrypted with another secret (nextcloud/server issue 63807); Nextcloud recreates it.
// With such a key, group shares stay pending. They are deliberately not accepted here: unsharing failed silently as
// well, so a pending share may be one that its owner has withdrawn.
require_once '/var/www/nextcloud/lib/base.php';

function keyIsReadable(\OCP\IAppConfig $settings): bool
{
    try {
        $settings->getValueString('notifications', 'webpush_vapid_privkey');
        return true;
    } catch (\Exception) {
        return false;
    }
}

try {
    $settings = \OCP\Server::get(\OCP\IAppConfig::class);
    if (!keyIsReadable($settings)) {
        $settings->deleteKey('notifications', 'webpush_vapid_pubkey');
        $settings->deleteKey('notifications', 'webpush_vapid_privkey');
        echo "repaired sharing in Nextcloud. Members find earlier group shares under 'Pending shares'. "
            . "Owners should review 'Shared with others': removing a share may have failed silently\n";
    }
} catch (\Throwable $error) {
    fwrite(STDERR, $error->getMessage() . "\n");
    exit(1);
}
