<?php
// SPDX-License-Identifier: GPL-3.0-or-later
// Creates the share probe's local group and accounts, and prepares the login probe's domain account.
// Standard input: {group, passwords: {USER: PASSWORD}, login}.
require_once '/var/www/nextcloud/lib/base.php';

function local_account(string $uid, string $password): \OCP\IUser
{
    $users = \OCP\Server::get(\OCP\IUserManager::class);
    $user = $users->get($uid);
    // A password history refuses the current password, so set it only if it differs.
    if ($user && !$users->checkPassword($uid, $password) && !$user->setPassword($password)) {
        throw new \RuntimeException("cannot set the password of $uid");
    }
    return $user ?? $users->createUser($uid, $password);
}

/**
 * Spares each request an Argon2 hash, which a long random password does not need. It equals the account's password,
 * so the probe still works if Nextcloud expires it, as in a backup that is a year old.
 */
function set_app_password(string $uid, string $password): void
{
    $tokens = \OCP\Server::get(\OC\Authentication\Token\IProvider::class);
    try {
        $tokens->getToken($password);
    } catch (\OCP\Authentication\Exceptions\InvalidTokenException) {
        foreach ($tokens->getTokenByUser($uid) as $old) {
            $tokens->invalidateTokenById($uid, $old->getId());
        }
        $permanent = \OCP\Authentication\Token\IToken::PERMANENT_TOKEN;
        $tokens->generateToken($password, $uid, $uid, null, 'Richtfest share probe', $permanent);
    }
}

/** A first login would copy and index them, which takes longer than the probe itself. */
function skip_sample_files(\OCP\IUser $user): void
{
    \OCP\Server::get(\OCP\Files\IRootFolder::class)->getUserFolder($user->getUID());
    $user->updateLastLoginTimestamp();
}

/** Null if the domain lacks it, which the login probe reports. */
function domain_account(string $login): ?\OCP\IUser
{
    \OCP\Server::get(\OCP\App\IAppManager::class)->loadApps(['authentication']);
    $uid = \OCP\Server::get(\OCA\User_LDAP\User_Proxy::class)->loginName2UserName($login);
    return $uid ? \OCP\Server::get(\OCP\IUserManager::class)->get($uid) : null;
}

try {
    $wanted = json_decode(stream_get_contents(STDIN), true, flags: JSON_THROW_ON_ERROR);
    $groups = \OCP\Server::get(\OCP\IGroupManager::class);
    $group = $groups->get($wanted['group']) ?? $groups->createGroup($wanted['group']);
    foreach ($wanted['passwords'] as $uid => $password) {
        $user = local_account($uid, $password);
        set_app_password($uid, $password);
        $group->addUser($user);
        skip_sample_files($user);
    }
    if ($wanted['login'] && $user = domain_account($wanted['login'])) {
        skip_sample_files($user);
    }
} catch (\Throwable $error) {
    fwrite(STDERR, $error->getMessage() . "\n");
    exit(1);
}
