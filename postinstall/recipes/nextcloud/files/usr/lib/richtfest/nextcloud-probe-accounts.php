<?php
// SPDX-License-Identifier: GPL-3.0-or-later
// Creates the local group and accounts of the share probe. Standard input: {group, users, password}.
require_once '/var/www/nextcloud/lib/base.php';

try {
    $wanted = json_decode(stream_get_contents(STDIN), true, flags: JSON_THROW_ON_ERROR);
    $users = \OCP\Server::get(\OCP\IUserManager::class);
    $groups = \OCP\Server::get(\OCP\IGroupManager::class);
    $group = $groups->get($wanted['group']) ?? $groups->createGroup($wanted['group']);
    foreach ($wanted['users'] as $uid) {
        $user = $users->get($uid) ?? $users->createUser($uid, $wanted['password']);
        // A password history refuses the current password, so set it only if it differs.
        if (!$users->checkPassword($uid, $wanted['password']) && !$user->setPassword($wanted['password'])) {
            throw new \RuntimeException("cannot set the password of $uid");
        }
        $group->addUser($user);
        // A first login would copy and index the sample files, which takes longer than the probe itself.
        \OCP\Server::get(\OCP\Files\IRootFolder::class)->getUserFolder($uid);
        $user->updateLastLoginTimestamp();
    }
} catch (\Throwable $error) {
    fwrite(STDERR, $error->getMessage() . "\n");
    exit(1);
}
