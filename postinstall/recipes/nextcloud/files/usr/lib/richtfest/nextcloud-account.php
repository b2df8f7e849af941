<?php
// SPDX-License-Identifier: GPL-3.0-or-later
// Standard input: [{name, id, disable, enable}]. Unlike `occ user:disable`, this needs no domain controller, which a
// restored guest cannot reach before its hooks have run.
require_once '/var/www/nextcloud/lib/base.php';

/** Nextcloud's own name for a domain user differs after a rename or a clash with a local user. */
function uids_of(array $change): array
{
    return \OCP\Server::get(\OCP\IDBConnection::class)->executeQuery(
        'SELECT owncloud_name FROM *PREFIX*ldap_user_mapping WHERE LOWER(owncloud_name) = ? OR LOWER(directory_uuid) = ?',
        [$change['name'], $change['id']]
    )->fetchAll(\PDO::FETCH_COLUMN);
}

try {
    $config = \OCP\Server::get(\OCP\IConfig::class);
    $tokens = \OCP\Server::get(\OC\Authentication\Token\IProvider::class);
    $config->setAppValue('files_sharing', 'hide_disabled_user_shares', 'yes');
    foreach (json_decode(stream_get_contents(STDIN), true, flags: JSON_THROW_ON_ERROR) as $change) {
        foreach (uids_of($change) as $uid) {
            if ($change['disable'] || $change['enable']) {
                $config->setUserValue($uid, 'core', 'enabled', $change['disable'] ? 'false' : 'true');
            }
            foreach ($config->getUserKeys($uid, 'login_token') as $cookie) {
                $config->deleteUserValue($uid, 'login_token', $cookie);
            }
            // A device that is marked for a remote wipe needs its token to learn of that, and can do nothing else.
            foreach ($tokens->getTokenByUser($uid) as $token) {
                if ($token->getType() !== \OCP\Authentication\Token\IToken::WIPE_TOKEN) {
                    $tokens->invalidateTokenById($uid, $token->getId());
                }
            }
        }
    }
} catch (\Throwable $error) {
    fwrite(STDERR, $error->getMessage() . "\n");
    exit(1);
}
