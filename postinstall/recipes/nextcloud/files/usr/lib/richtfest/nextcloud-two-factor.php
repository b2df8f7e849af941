<?php
// SPDX-License-Identifier: GPL-3.0-or-later
// Standard input: {enforced, probe, share_group}. Groups that an administrator has exempted stay exempt.
require_once '/var/www/nextcloud/lib/base.php';

const PROBE_GROUP = 'richtfest-login-probe';

/** Before its first login, Nextcloud knows a domain account only by asking for its login name. */
function exempt_probe(string $login): void
{
    $uid = \OCP\Server::get(\OCA\User_LDAP\User_Proxy::class)->loginName2UserName($login);
    $user = \OCP\Server::get(\OCP\IUserManager::class)->get($uid ?: $login)
        ?? throw new \RuntimeException("the domain has no account $login yet");
    $groups = \OCP\Server::get(\OCP\IGroupManager::class);
    ($groups->get(PROBE_GROUP) ?? $groups->createGroup(PROBE_GROUP))->addUser($user);
}

try {
    $wanted = json_decode(stream_get_contents(STDIN), true, flags: JSON_THROW_ON_ERROR);
    \OCP\Server::get(\OCP\App\IAppManager::class)->loadApps(['authentication']);
    if ($wanted['enforced'] && $wanted['probe']) {
        exempt_probe($wanted['probe']);
    }
    $policy = \OCP\Server::get(\OC\Authentication\TwoFactorAuth\MandatoryTwoFactor::class);
    $exempt = array_unique([...$policy->getState()->getExcludedGroups(), PROBE_GROUP, $wanted['share_group']]);
    $policy->setState(
        new \OC\Authentication\TwoFactorAuth\EnforcementState($wanted['enforced'], [], array_values($exempt))
    );
} catch (\Throwable $error) {
    fwrite(STDERR, $error->getMessage() . "\n");
    exit(1);
}
