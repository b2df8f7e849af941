<?php
// SPDX-License-Identifier: GPL-3.0-or-later
// Standard input: {action, users}. Unlike `occ user:disable`, `revoke` and `follow` need no domain controller, which a
// restored guest cannot reach before its hooks have run.
require_once '/var/www/nextcloud/lib/base.php';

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
 * marked for a remote wipe needs its token to learn of that, and can do nothing else.
 */
function end_tokens(string $uid): void
{
    $tokens = Server::get(\OC\Authentication\Token\IProvider::class);
    foreach ($tokens->getTokenByUser($uid) as $token) {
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
            }
            foreach ($config->getUserKeys($uid, 'login_token') as $cookie) {
                $config->deleteUserValue($uid, 'login_token', $cookie);
            }
            end_tokens($uid);
        }
    }
}

/**
 * Users: [{id, dn}]. Nextcloud looks an account up by its DN first, and would give a newcomer the user who last had
 * that DN. If no user has it, Nextcloud finds the user by the GUID.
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
            if ($row['ldap_dn'] !== $dn) {
                $mapper->setDNbyUUID("cn={$user['id']}," . stristr($row['ldap_dn'], 'dc='), $row['directory_uuid']);
                $moved[$row['directory_uuid']] = $dn;
            }
        }
    }
    foreach (array_filter($moved) as $uuid => $dn) {
        if ($mapper->getNameByDN($dn) === false) {
            $mapper->setDNbyUUID($dn, $uuid);
        }
    }
    // Login names and group memberships are cached for ten minutes.
    Server::get(\OCP\ICacheFactory::class)->createDistributed()->clear('LDAP-');
}

/**
 * Users: [{id, name}] of a retired user and the heir. Prints their names in Nextcloud, or [] if there are no files.
 * Links and federated shares are deleted, because the transfer would publish them again.
 */
function prepareHandover(array $users): void
{
    [$from, $to] = array_map(fn (array $user) => mappings_of($user)[0]['owncloud_name'] ?? null, $users);
    $data = Server::get(\OCP\IConfig::class)->getSystemValueString('datadirectory');
    if ($from === null || !is_dir("$data/$from/files")) {
        echo '[]';
        return;
    }
    Server::get(\OCP\App\IAppManager::class)->loadApps(['authentication']);
    $to ??= Server::get(\OCA\User_LDAP\User_Proxy::class)->loginName2UserName($users[1]['name']);
    $outside = [\OCP\Share\IShare::TYPE_LINK, \OCP\Share\IShare::TYPE_EMAIL, \OCP\Share\IShare::TYPE_REMOTE,
        \OCP\Share\IShare::TYPE_REMOTE_GROUP];
    Server::get(\OCP\IDBConnection::class)->executeStatement(
        'DELETE FROM *PREFIX*share WHERE share_type IN (?, ?, ?, ?) AND ? IN (uid_owner, uid_initiator)',
        [...$outside, $from]
    );
    echo json_encode([$from, $to]);
}

try {
    $request = json_decode(stream_get_contents(STDIN), true, flags: JSON_THROW_ON_ERROR);
    match ($request['action']) {
        'revoke' => revoke($request['users']),
        'follow' => follow($request['users']),
        'prepareHandover' => prepareHandover($request['users']),
    };
} catch (\Throwable $error) {
    fwrite(STDERR, $error->getMessage() . "\n");
    exit(1);
}
