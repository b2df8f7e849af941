<?php
// SPDX-License-Identifier: GPL-3.0-or-later
// Part of the app that nextcloud_drives.py installs.
namespace OCA\RichtfestDrives;

use Icewind\SMB\IShare;
use OCP\Server;
use Sabre\DAV\Exception as Dav;

/**
 * Replaces a file's content in place, because a new file would have another owner and ACL. The file is not touched
 * until both contents are on this guest's disk. nextcloud_drives.py warns of an old content that is left there.
 */
class Overwrite
{
    private const COMMIT_SECONDS = 40; // Btrfs returns freed space to a quota with its next commit

    private string $rescue;

    public function __construct(private IShare $share, private string $path)
    {
        $data = Server::get(\OCP\IConfig::class)->getSystemValueString('datadirectory');
        $this->rescue = "$data/.richtfest-rescue/" . bin2hex(random_bytes(8));
    }

    /** Returns the number of bytes. An aborted request looks like the end of its stream. */
    public static function pour($source, $target, ?int $least, ?int $most = null): int
    {
        $count = stream_copy_to_stream($source, $target, $most);
        if ($count === false || $count < (int) $least) {
            throw new Dav\BadRequest("The file was not saved: the transfer broke off, or Nextcloud's disk is full.");
        }
        return $count;
    }

    /** This also writes the last megabyte, whose failure fclose() would hide. */
    public static function finish($target, int $size): void
    {
        ftruncate($target, $size) || throw new Dav('The file server did not complete the file.');
    }

    public function with($stream, ?int $size): int
    {
        $new = fopen(Server::get(\OCP\ITempManager::class)->getTemporaryFile(), 'w+');
        $size = self::pour($stream, $new, $size);
        $target = $this->share->append($this->path);
        try {
            $this->replace($target, $this->keepOld(), $new, $size);
        } finally {
            fclose($target);
        }
        return $size;
    }

    /** The part beyond the old end comes first, so that a full quota mostly leaves the old bytes untouched. */
    private function replace($target, int $oldSize, $new, int $size): void
    {
        try {
            self::writeRange($new, $target, $oldSize, $size);
            self::writeRange($new, $target, 0, min($oldSize, $size));
            self::finish($target, $size);
        } catch (\Throwable $failure) {
            $this->restore($target, $oldSize);
            $this->dropOld();
            throw $failure;
        }
        $this->dropOld();
    }

    private static function writeRange($source, $target, int $start, int $end): void
    {
        if ($start < $end) {
            if (fseek($source, $start) || fseek($target, $start)) {
                throw new Dav('The file server did not accept the file position.');
            }
            self::pour($source, $target, $end - $start, $end - $start);
        }
    }

    /** Returns the old size. */
    private function keepOld(): int
    {
        try {
            mkdir($this->rescue, 0700, true);
            file_put_contents("$this->rescue/path", $this->share->getName() . "$this->path\n");
            $copy = fopen("$this->rescue/partial", 'x');
            $size = self::pour($this->share->read($this->path), $copy, $this->share->stat($this->path)->getSize());
            if (!fsync($copy) || !rename("$this->rescue/partial", "$this->rescue/content")) {
                throw new Dav\InsufficientStorage("The file was not saved, because Nextcloud's disk is full.");
            }
            return $size;
        } catch (\Throwable $failure) {
            $this->dropOld();
            throw $failure;
        }
    }

    private function dropOld(): void
    {
        array_map(unlink(...), glob("$this->rescue/*"));
        rmdir($this->rescue);
    }

    private function isIntact(): bool
    {
        hash_update_stream($hash = hash_init('sha256'), $this->share->read($this->path));
        return hash_final($hash) === hash_file('sha256', "$this->rescue/content");
    }

    private function restore($target, int $size): void
    {
        for ($rewrite = false, $end = time() + self::COMMIT_SECONDS; time() < $end; $rewrite = true) {
            try {
                if ($rewrite && $this->isIntact()) {
                    return;
                }
                if ($rewrite) {
                    self::finish($target, 0); // overwriting needs free space on Btrfs
                    self::writeRange(fopen("$this->rescue/content", 'r'), $target, 0, $size);
                }
                self::finish($target, $size);
            } catch (\Icewind\SMB\Exception\OutOfSpaceException) {
                sleep(2);
            } catch (\Exception) {
                break;
            }
        }
        touch("$this->rescue/content", 1); // for a warning at once
        throw new Dav("$this->path was not saved, and may be damaged. Your administrator has its previous content.");
    }
}
