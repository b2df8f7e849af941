<?php
// SPDX-License-Identifier: GPL-3.0-or-later
// Part of the app that nextcloud_drives.py installs.
namespace OCA\RichtfestDrives;

use Icewind\SMB\Exception as Smb;
use Icewind\Streams\CallbackWrapper;
use OCP\Files\Storage\IStorage;
use Sabre\DAV\Exception as Dav;

/** One user's view of a share. Nextcloud's encryption wrapper would bypass writeStream(). */
class Drive extends \OCA\Files_External\Lib\Storage\SMB implements \OCP\Files\Storage\IDisableEncryptionStorage
{
    // Samba refuses these names, or lists them under others.
    private const NOT_ON_WINDOWS = '/[\x00-\x1f<>:"|?*\\\\]|[. ]$|^(con|prn|aux|nul|com[1-9]|lpt[1-9])(\.|$)/i';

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

    /** Shares, albums and other apps open a file through its owner's storage, and so with that user's password. */
    private function requireOwnUser(): void
    {
        $uid = \OCP\Server::get(\OCP\IUserSession::class)->getUser()?->getUID();
        if (!\OC::$CLI && ($uid === null || !str_starts_with($this->driveId, self::prefix($uid)))) {
            throw new Dav\Forbidden('A file on a network drive cannot be shared.');
        }
    }

    /** The key of the file cache. Nextcloud's own has the login name, which a newcomer may take. */
    public function getId(): string
    {
        return $this->driveId;
    }

    /** A folder keeps its time if a file in it is overwritten, or if an ACL or a membership closes or opens it. */
    public function hasUpdated($path, $time): bool
    {
        $cache = $this->getCache();
        if (!($own = $cache->get($path)) || !($now = $this->getMetaData($path))) {
            return parent::hasUpdated($path, $time);
        }
        $changed = self::state($own) !== self::state($now);
        if ($this->is_dir($path)) {
            $changed = $this->markChangedEntries($path) || $changed;
        }
        if ($changed) { // the scanner keeps the ETag unless the time differs
            $cache->update($own->getId(), ['etag' => uniqid()]);
        }
        return $changed || parent::hasUpdated($path, $time);
    }

    private static function state(array|\ArrayAccess $entry): string
    {
        return $entry['storage_mtime'] . ($entry['mimetype'] === 'httpd/unix-directory' ? '' : " {$entry['size']}");
    }

    /** Returns whether the folder differs from the file cache. */
    private function markChangedEntries(string $path): bool
    {
        [$present, $changed] = [[], false];
        foreach ($this->getDirectoryContent($path) as $entry) {
            if (self::isListable($entry['name'])) {
                $present[$entry['name']] = self::state($entry);
            }
        }
        foreach ($this->getCache()->getFolderContents($path) as $entry) {
            if (($present[$entry['name']] ?? null) !== self::state($entry)) {
                $this->getCache()->update($entry->getId(), ['etag' => uniqid()]);
                $changed = true;
            }
            unset($present[$entry['name']]);
        }
        return $changed || $present;
    }

    private static function isListable(string $name): bool
    {
        return !\OC\Files\Filesystem::isFileBlacklisted($name) && !\OC\Files\Cache\Scanner::isPartialFile($name)
            && \Normalizer::isNormalized($name);
    }

    /** Nextcloud would copy or delete a folder without a word about the entries that it does not show. */
    public function requireAllVisible(string $folder, bool $deletes = false): void
    {
        try {
            foreach ($this->share->dir($this->buildPath($folder)) as $entry) {
                $path = "$folder/{$entry->getName()}";
                if (!self::isListable($entry->getName())) {
                    throw new Dav\Forbidden("Nextcloud cannot handle the name of $path; use the network drive.");
                }
                if ($deletes && $entry->isReadOnly()) {
                    throw new Dav\Forbidden("$path has the read-only attribute; use the network drive.");
                }
                if ($entry->isDirectory()) {
                    $this->requireAllVisible($path, $deletes);
                }
            }
        } catch (Smb\ForbiddenException | Smb\NotFoundException) {
            throw new Dav\Forbidden("You may not open everything in $folder; select the other files instead.");
        }
    }

    /** file_exists() misses a name in another case and a closed file, both of which Samba would replace. */
    private function requireFree(string $path): void
    {
        if (preg_match(self::NOT_ON_WINDOWS, basename($path))) {
            throw new Dav\BadRequest("Windows does not allow the name of $path; choose another name.");
        }
        try {
            $this->share->stat($this->buildPath($path));
        } catch (Smb\NotFoundException) {
            return;
        } catch (Smb\ForbiddenException) {
            throw new Dav\Forbidden("You may not write to $path.");
        }
        throw new Dav\Conflict("The drive ignores upper and lower case, and already has $path; choose another name.");
    }

    public function needsPartFile(): bool
    {
        return false;
    }

    /** All content goes through here. It throws no GenericFileException, which Nextcloud may take for success. */
    public function writeStream(string $path, $stream, ?int $size = null): int
    {
        $this->requireOwnUser();
        try {
            return $this->file_exists($path)
                ? (new Overwrite($this->share, $this->buildPath($path)))->with($stream, $size)
                : $this->create($path, $stream, $size);
        } catch (Smb\ForbiddenException) {
            throw new Dav\Forbidden("You may not write to $path.");
        } catch (Smb\OutOfSpaceException) {
            throw new Dav\InsufficientStorage("$path was not saved, because the drive or its quota is full.");
        } finally {
            $this->statCache->clear();
            fclose($stream);
        }
    }

    /** The suffix keeps a failed upload out of the recycle bin, where it would fill the quota. */
    private function create(string $path, $stream, ?int $size): int
    {
        $this->requireFree($path);
        $partial = $this->buildPath(dirname("/$path") . '/upload-' . bin2hex(random_bytes(8)) . '.tmp');
        $target = $this->share->write($partial);
        try {
            try {
                Overwrite::finish($target, $count = Overwrite::pour($stream, $target, $size));
            } finally {
                fclose($target);
            }
            $this->requireFree($path);
            $this->share->rename($partial, $this->buildPath($path));
            return $count;
        } catch (\Throwable $failure) {
            $this->share->del($partial);
            throw $failure;
        }
    }

    public function fopen(string $path, string $mode)
    {
        $this->requireOwnUser();
        if ($mode[0] !== 'w') {
            return in_array($mode, ['r', 'rb']) ? parent::fopen($path, $mode) : false;
        }
        $spool = \OCP\Server::get(\OCP\ITempManager::class)->getTemporaryFile();
        $size = 0;
        $count = function (string $data) use (&$size): void {
            $size += strlen($data);
        };
        return CallbackWrapper::wrap(fopen($spool, $mode), null, $count, function () use ($path, $spool, &$size): void {
            $this->writeStream($path, fopen($spool, 'r'), $size);
        });
    }

    public function touch(string $path, ?int $mtime = null): bool
    {
        return !$this->file_exists($path) && $this->file_put_contents($path, '') !== false;
    }

    public function mkdir(string $path): bool
    {
        if ($this->file_exists($path)) {
            return false;
        }
        $this->requireFree($path);
        return parent::mkdir($path);
    }

    public function unlink(string $path): bool
    {
        $this->requireOwnUser();
        return parent::unlink($path);
    }

    public function rmdir(string $path): bool
    {
        $this->requireOwnUser();
        $this->requireAllVisible($path, deletes: true);
        return parent::rmdir($path);
    }

    /** The retry would delete the target. */
    public function rename(string $source, string $target, bool $retry = true): bool
    {
        $this->requireOwnUser();
        $this->requireFree($target);
        return parent::rename($source, $target, false);
    }

    public function copy(string $source, string $target): bool
    {
        return $this->copyFromStorage($this, $source, $target);
    }

    /** Nextcloud's own merges folders whose names differ in case, and deletes the target after a failure. */
    public function copyFromStorage(IStorage $from, string $source, string $target, bool $preserveMtime = false): bool
    {
        if (!$from->is_dir($source)) {
            if ($stream = $from->fopen($source, 'r')) {
                $this->writeStream($target, $stream, (int) $from->filesize($source));
            }
            return $stream !== false;
        }
        $copied = ($folder = $from->opendir($source)) && $this->mkdir($target);
        while ($copied && ($name = readdir($folder)) !== false) {
            $copied = $name === '.' || $name === '..'
                || $this->copyFromStorage($from, "$source/$name", "$target/$name");
        }
        return $copied;
    }
}
