<?php
// SPDX-License-Identifier: GPL-3.0-or-later
// Standard input: {action, users}. Unlike `occ user:disable`, `revoke` and `follow` need no domain controller, which a
// restored guest cannot reach before its hooks have run.
require_once '/var/www/nextcloud/lib/base.php';
require_once __DIR__ . '/nextcloud-links.php';

use OCP\Authentication\Token\IToken;
use OCP\Server;

/** Nextcloud's own name for a domain user differs after a rename, and if the name was taken. */
function mappings_of(array $user): array
{
    $column = $user['id'] ? 'directory_uuid' : 'LOWER(owncloud_name)';
    return Server::get(\OCP\IDBConnection::class)->executeQuery(
        "SELECT owncloud_name, ldap_dn, directory_uuid FROM *PREFIX*ldap_user_mapping WHERE $column IN (?, ?)",
        [$user['id'] ?: $user['name'], strtoupper($user['id'])]
    )->fetchAll();
}

/**
 * Nextcloud tries an unknown app password against the domain, so a deleted one would lock the account. A device that is
 * marked for a remote wipe needs its token to learn of that, and can do nothing else. With `$login`, only the tokens for
 * that name or its UPN end.
 */
function end_tokens(string $uid, ?string $login = null): void
{
    $tokens = Server::get(\OC\Authentication\Token\IProvider::class);
    foreach ($tokens->getTokenByUser($uid) as $token) {
        if ($login !== null && mb_strtolower(strtok($token->getLoginName(), '@')) !== $login) {
            continue;
        }
        if ($token->getType() === IToken::PERMANENT_TOKEN) {
            $token->setExpires(1);
            $tokens->updateToken($token);
        } elseif ($token->getType() !== IToken::WIPE_TOKEN) {
            $tokens->invalidateTokenById($uid, $token->getId());
        }
    }
}

/** Users: [{name, id, disable, enable}]. */
function revoke(array $users): void
{
    $config = Server::get(\OCP\IConfig::class);
    $config->setAppValue('files_sharing', 'hide_disabled_user_shares', 'yes');
    foreach ($users as $user) {
        foreach (array_column(mappings_of($user), 'owncloud_name') as $uid) {
            if ($user['disable'] || $user['enable']) {
                $config->setUserValue($uid, 'core', 'enabled', $user['disable'] ? 'false' : 'true');
                $user['disable'] ? close_links($uid) : release_links($uid, true);
            }
            foreach ($config->getUserKeys($uid, 'login_token') as $cookie) {
                $config->deleteUserValue($uid, 'login_token', $cookie);
            }
            end_tokens($uid);
            end_direct_access($uid);
            // The password for the drives; the next login stores it again.
            Server::get(\OCP\Security\ICredentialsManager::class)
                ->delete($uid, 'password::logincredentials/credentials');
        }
    }
}

/** `$moved` has the present DN, or '', of each UUID whose mapping was set aside. */
function restore_dns(\OCA\User_LDAP\Mapping\AbstractMapping $mapper, array $moved): void
{
    foreach (array_filter($moved) as $uuid => $dn) {
        if ($mapper->getNameByDN($dn) === false) {
            $mapper->setDNbyUUID($dn, $uuid);
        }
    }
    forget_ldap_cache();
}

/** Login names and group memberships are cached for ten minutes. */
function forget_ldap_cache(): void
{
    Server::get(\OCP\ICacheFactory::class)->createDistributed()->clear('LDAP-');
}

/** The search would still find the names in folders that only a former group may open. */
function forget_drives(string $uid, array $left): void
{
    $config = Server::get(\OCP\IConfig::class);
    if (array_diff($left, explode(' ', $config->getUserValue($uid, 'richtfest', 'left_groups')))) {
        $db = Server::get(\OCP\IDBConnection::class);
        $own = 'storage IN (SELECT numeric_id FROM *PREFIX*storages WHERE id LIKE ?)';
        $pattern = 'drive::' . md5($uid) . '%'; // Drive::prefix(), whose app may be absent
        $db->executeStatement("DELETE FROM *PREFIX*filecache WHERE path <> '' AND $own", [$pattern]);
        $db->executeStatement("UPDATE *PREFIX*filecache SET size = -1, etag = ? WHERE $own", [uniqid(), $pattern]);
    }
    $config->setUserValue($uid, 'richtfest', 'left_groups', implode(' ', $left));
}

/** After a rename with another tool, the devices would try their password on the name's next holder. */
function follow_name(string $uid, string $name): void
{
    $config = Server::get(\OCP\IConfig::class);
    $before = $config->getUserValue($uid, 'richtfest', 'login') ?: mb_strtolower($uid);
    if ($before !== $name) {
        end_tokens($uid, $before);
        $config->setUserValue($uid, 'richtfest', 'login', $name);
    }
}

/** Nextcloud would take up to 12 hours, and never remove an address. Its listeners need the domain controller. */
function apply_details(string $uid, string $display, ?string $mail): void
{
    [$config, $users] = [Server::get(\OCP\IConfig::class), Server::get(\OCP\IUserManager::class)];
    $before = $config->getUserValue($uid, 'user_ldap', 'displayName');
    // An admin may have chosen other attributes.
    $setting = fn ($name) => strtolower($config->getAppValue('user_ldap', "s01ldap_$name"));
    $plain = $setting('display_name') === 'displayname' && !$setting('user_display_name_2');
    try {
        Server::get(\OCP\App\IAppManager::class)->loadApps(['authentication']);
        if ($plain && $before && $display && $display !== $before) {
            $config->deleteUserValue($uid, 'user_ldap', 'displayName'); // it has a type, which this API cannot keep
            $config->setUserValue($uid, 'user_ldap', 'displayName', $display);
            forget_ldap_cache();
            $users->get($uid)?->triggerChange('displayName', $display, $before);
        }
        if ($setting('email_attr') === 'mail' && $mail !== null &&
            mb_strtolower($mail) !== $config->getUserValue($uid, 'settings', 'email')) {
            $users->get($uid)?->setSystemEMailAddress($mail);
        }
    } catch (\OC\ServerNotAvailableException $error) {
        fwrite(STDERR, "the details of $uid wait for Nextcloud's own update: {$error->getMessage()}\n");
    }
}

/**
 * Users: [{id, name, dn, left, blocked, display, mail}]. Nextcloud looks an account up by its DN first, and would give
 * a newcomer the user who last had that DN. If no user has it, Nextcloud finds the user by the GUID.
 */
function follow(array $users): void
{
    $mapper = Server::get(\OCA\User_LDAP\Mapping\UserMapping::class);
    $moved = [];
    // No command can clear that cache of the web server.
    Server::get(\OCP\IAppConfig::class)->setValueString('user_ldap', 'use_local_mapping_cache', 'no');
    foreach ($users as $user) {
        $dn = $user['dn'] ? Server::get(\OCA\User_LDAP\Helper::class)->sanitizeDN($user['dn']) : '';
        foreach (mappings_of($user) as $row) {
            forget_drives($row['owncloud_name'], $user['left']);
            if ($user['blocked']) { // perhaps by an earlier release
                close_links($row['owncloud_name']);
            }
            if ($row['ldap_dn'] !== $dn) {
                $mapper->setDNbyUUID("cn={$user['id']}," . stristr($row['ldap_dn'], 'dc='), $row['directory_uuid']);
                $moved[$row['directory_uuid']] = $dn;
            }
        }
    }
    restore_dns($mapper, $moved);
    foreach (array_filter($users, fn ($user) => $user['dn']) as $user) {
        foreach (mappings_of($user) as $row) {
            follow_name($row['owncloud_name'], $user['name']);
            apply_details($row['owncloud_name'], $user['display'], $user['mail']);
        }
    }
    // Teams keep their own copy of a group's members, which this job would renew only hourly.
    Server::get(\OCP\IDBConnection::class)->executeStatement(
        'UPDATE *PREFIX*jobs SET last_run = 0, last_checked = 0 WHERE class = ?',
        [\OCA\User_LDAP\Jobs\UpdateGroups::class]
    );
}

/**
 * Groups: {GUID: DN}. As for users, a deleted group's DN is replaced, or a new one would get its shares. The profile's
 * settings refer to the `named` groups by their names, so those pass on to a namesake. Prints the IDs for the
 * `wanted` DNs.
 */
function followGroups(array $groups, array $named, array $wanted): void
{
    $mapper = Server::get(\OCA\User_LDAP\Mapping\GroupMapping::class);
    $rows = Server::get(\OCP\IDBConnection::class)->executeQuery(
        'SELECT owncloud_name, ldap_dn, directory_uuid FROM *PREFIX*ldap_group_mapping'
    )->fetchAll();
    $moved = [];
    Server::get(\OCP\IAppConfig::class)->setValueString('user_ldap', 'use_local_mapping_cache', 'no');
    foreach ($rows as ['owncloud_name' => $gid, 'ldap_dn' => $before, 'directory_uuid' => $uuid]) {
        $guid = strtolower($uuid);
        $dn = isset($groups[$guid]) ? Server::get(\OCA\User_LDAP\Helper::class)->sanitizeDN($groups[$guid]) : '';
        if ($before !== $dn && ($dn || !in_array(mb_strtolower($gid), array_map('mb_strtolower', $named), true))) {
            $mapper->setDNbyUUID("cn=$guid," . stristr($before, 'dc='), $uuid);
            $moved[$uuid] = $dn;
        }
    }
    restore_dns($mapper, $moved);
    $backend = Server::get(\OCA\User_LDAP\Group_Proxy::class);
    if ($groups) { // a user's cached memberships lack the groups that were not mapped at the login
        $backend->getGroups();
        forget_ldap_cache();
    }
    $helper = Server::get(\OCA\User_LDAP\Helper::class);
    echo json_encode(array_map(fn ($dn) => $dn ? $backend->dn2GroupName($helper->sanitizeDN($dn)) : '', $wanted));
}

/**
 * Users: [{id, name}] of a retired user and the heir. Prints their names in Nextcloud, or [] if there are no files.
 * Links and federated shares are deleted, because the transfer would publish them again. So are the shares that
 * colleagues gave the user, which it would give to the heir; what the user had shared on from those goes to the owner.
 */
function prepareHandover(array $users): void
{
    [$from, $to] = array_map(fn (array $user) => mappings_of($user)[0]['owncloud_name'] ?? null, $users);
    $data = Server::get(\OCP\IConfig::class)->getSystemValueString('datadirectory');
    if ($from !== null) {
        release_links($from, false);
    }
    if ($from === null || !is_dir("$data/$from/files")) {
        echo '[]';
        return;
    }
    Server::get(\OCP\App\IAppManager::class)->loadApps(['authentication']);
    $to ??= Server::get(\OCA\User_LDAP\User_Proxy::class)->loginName2UserName($users[1]['name']);
    $outside = [\OCP\Share\IShare::TYPE_LINK, \OCP\Share\IShare::TYPE_EMAIL, \OCP\Share\IShare::TYPE_REMOTE,
        \OCP\Share\IShare::TYPE_REMOTE_GROUP];
    $db = Server::get(\OCP\IDBConnection::class);
    $db->executeStatement(
        'DELETE FROM *PREFIX*share WHERE share_type IN (?, ?, ?, ?) AND ? IN (uid_owner, uid_initiator)',
        [...$outside, $from]
    );
    $db->executeStatement(
        'DELETE FROM *PREFIX*share WHERE share_type = ? AND share_with = ?',
        [\OCP\Share\IShare::TYPE_USER, $from]
    );
    $db->executeStatement('UPDATE *PREFIX*share SET uid_initiator = uid_owner WHERE uid_initiator = ?', [$from]);
    echo json_encode([$from, $to]);
}

try {
    $request = json_decode(stream_get_contents(STDIN), true, flags: JSON_THROW_ON_ERROR);
    match ($request['action']) {
        'revoke' => revoke($request['users']),
        'follow' => follow($request['users']),
        'followGroups' => followGroups($request['groups'], $request['named'], $request['wanted']),
        'isKnown' => print(json_encode((bool) mappings_of($request['users'][0]))),
        'prepareHandover' => prepareHandover($request['users']),
    };
} catch (\Throwable $error) {
    fwrite(STDERR, $error->getMessage() . "\n");
    exit(1);
}
