<?php
// SPDX-License-Identifier: GPL-3.0-or-later
// Part of the app that nextcloud_drives.py installs.
namespace OCA\RichtfestDrives;

use OCA\DAV\Connector\Sabre\Directory;
use OCA\DAV\Connector\Sabre\Node;
use Sabre\DAV\Exception as Dav;
use Sabre\DAV\Server;

/** Refuses the copies and moves that could lose files, before WebDAV has changed anything. */
class Transfers extends \Sabre\DAV\ServerPlugin
{
    private Server $server;

    public function initialize(Server $server): void
    {
        $this->server = $server;
        $server->on('beforeMove', fn (string $from, string $to) => $this->check($from, $to, true));
        $server->on('beforeCopy', fn (string $from, string $to) => $this->check($from, $to, false));
    }

    private static function isOnDrive(object $node): bool
    {
        return $node instanceof Node && $node->getFileInfo()->getStorage()->instanceOfStorage(Drive::class);
    }

    private static function isShared(Node $node): bool
    {
        return (bool) \OCP\Server::get(\OCP\IDBConnection::class)
            ->executeQuery('SELECT 1 FROM *PREFIX*share WHERE file_source = ?', [$node->getId()])->fetchOne();
    }

    private function check(string $from, string $to, bool $moves): void
    {
        $tree = $this->server->tree;
        $source = $tree->getNodeForPath($from);
        if ($source instanceof \OCA\DAV\Upload\FutureFile) { // a chunked upload, which overwrites like PUT
            return;
        }
        $parent = $tree->getNodeForPath(\Sabre\Uri\split($to)[0]);
        // WebDAV would delete the target first, and its ACL with it.
        if (self::isOnDrive($parent) && $tree->nodeExists($to)) {
            throw new Dav\Conflict('The drive already has ' . basename($to) . '; delete it first, or upload over it.');
        }
        if ($moves && $source instanceof Node && self::isOnDrive($parent) && self::isShared($source)) {
            throw new Dav\Forbidden('A file on a drive cannot be shared; end its shares first, or copy it.');
        }
        if ($source instanceof Directory && $parent instanceof Node) {
            $moves ? self::checkFolderMove($source, $parent) : self::checkFolderCopy($source);
        }
    }

    /** Such a move is a copy and a deletion, and either can stop halfway. */
    private static function checkFolderMove(Node $source, Node $parent): void
    {
        $leaves = $source->getFileInfo()->getStorage()->getId() !== $parent->getFileInfo()->getStorage()->getId();
        if ($leaves && (self::isOnDrive($source) || self::isOnDrive($parent))) {
            throw new Dav\Forbidden('A folder cannot be moved to or from a drive; copy it, then delete it.');
        }
    }

    private static function checkFolderCopy(Node $source): void
    {
        $info = $source->getFileInfo();
        if (self::isOnDrive($source)) {
            $info->getStorage()->requireAllVisible($info->getInternalPath());
            $info->getStorage()->getScanner()->scan($info->getInternalPath()); // the copy gets the cached listing
        }
    }
}
