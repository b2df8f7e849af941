<?php
// SPDX-License-Identifier: GPL-3.0-or-later
// Part of the app that nextcloud_drives.py installs.
namespace OCA\RichtfestDrives;

/** One user's view of a share. */
class Drive extends \OCA\Files_External\Lib\Storage\SMB
{
    private string $driveId;

    public function __construct(array $parameters)
    {
        // Nextcloud would hash an ID of more than 64 characters.
        $share = substr(md5("{$parameters['host']}/{$parameters['share']}"), 0, 24);
        $this->driveId = self::prefix($parameters['uid'] ?? '') . $share;
        parent::__construct($parameters);
    }

    public static function prefix(string $uid): string
    {
        return 'drive::' . md5($uid);
    }

    /** The key of the file cache. Nextcloud's own has the login name, which a newcomer may take. */
    public function getId(): string
    {
        return $this->driveId;
    }

    /** An ACL or a membership closes or opens a folder without changing its time. */
    public function hasUpdated($path, $time): bool
    {
        if (parent::hasUpdated($path, $time)) {
            return true;
        }
        return $this->filetype($path) !== 'file'
            && $this->showsEntries($path) !== (bool) $this->getCache()->getFolderContents($path);
    }

    private function showsEntries(string $path): bool
    {
        try {
            return $this->getDirectoryContent($path)->valid();
        } catch (\OCP\Files\NotFoundException) {
            return false;
        }
    }
}
