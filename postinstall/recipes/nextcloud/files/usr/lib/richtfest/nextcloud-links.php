<?php
// SPDX-License-Identifier: GPL-3.0-or-later
// Nextcloud closes only the file shares of a disabled user. The other links get a token that nobody knows, and the
// user's preferences keep the real one.

use OCP\IDBConnection;
use OCP\Server;

const CLOSED = 'richtfest_links';
const OWN_CALENDAR = "type = 'calendar' AND (principaluri = CONCAT('principals/users/', :uid) OR resourceid IN " .
    "(SELECT id FROM *PREFIX*calendars WHERE principaluri = CONCAT('principals/users/', :uid)))";
const OWN_ALBUM = 'album_id IN (SELECT album_id FROM *PREFIX*photos_albums WHERE user = :uid)';
// Table, column, the user's rows, and a fixed value instead of a random one.
const LINKS = [
    ['dav_shares', 'publicuri', OWN_CALENDAR, null],
    ['dav_shares', 'token', OWN_CALENDAR, null],
    ['photos_albums_collabs', 'collaborator_id', 'collaborator_type = 3 AND ' . OWN_ALBUM, null],
    ['calendar_appt_configs', 'token', 'user_id = :uid', null],
    ['calendar_appt_configs', 'visibility', 'user_id = :uid', 'PRIVATE'],
    ['calendar_proposal_pts', 'token', 'uid = :uid', null],
];

/** An app may be absent, and an older release may lack a column. */
function close_links(string $uid): void
{
    [$db, $config] = [Server::get(IDBConnection::class), Server::get(\OCP\IConfig::class)];
    foreach (LINKS as [$table, $column, $own, $fixed]) {
        $query = "SELECT * FROM *PREFIX*$table WHERE $own";
        foreach ($db->tableExists($table) ? $db->executeQuery($query, ['uid' => $uid])->fetchAll() : [] as $row) {
            $key = "$table $column {$row['id']}";
            if (empty($row[$column])) {
                continue;
            }
            $config->setUserValue($uid, CLOSED, $key, $config->getUserValue($uid, CLOSED, $key) ?: $row[$column]);
            $db->executeStatement(
                "UPDATE *PREFIX*$table SET $column = ? WHERE id = ?",
                [$fixed ?? bin2hex(random_bytes(16)), $row['id']]
            );
        }
    }
}

/** Without `$reopen`, they stay closed for good. */
function release_links(string $uid, bool $reopen): void
{
    [$db, $config] = [Server::get(IDBConnection::class), Server::get(\OCP\IConfig::class)];
    foreach ($config->getUserKeys($uid, CLOSED) as $key) {
        foreach (LINKS as [$table, $column]) {
            if ($reopen && str_starts_with($key, "$table $column ") && $db->tableExists($table)) {
                $values = [$config->getUserValue($uid, CLOSED, $key), (int) strrchr($key, ' ')];
                $db->executeStatement("UPDATE *PREFIX*$table SET $column = ? WHERE id = ?", $values);
            }
        }
        $config->deleteUserValue($uid, CLOSED, $key);
    }
}

/** Download links and editing sessions work without a login for hours. */
function end_direct_access(string $uid): void
{
    $db = Server::get(IDBConnection::class);
    foreach (array_filter(['directlink', 'direct_edit', 'text_sessions'], $db->tableExists(...)) as $table) {
        $db->executeStatement("DELETE FROM *PREFIX*$table WHERE user_id = ?", [$uid]);
    }
}
