<?php
// SPDX-License-Identifier: GPL-3.0-or-later
// The app that nextcloud_drives.py installs. It provides the drives' backend, so they are closed if it is disabled.
namespace OCA\RichtfestDrives\AppInfo;

use OCA\DAV\Events\SabrePluginAddEvent;
use OCA\Files_External\Lib\Auth\AuthMechanism;
use OCA\Files_External\Lib\Backend\Backend;
use OCA\Files_External\Lib\Config\IBackendProvider;
use OCA\Files_External\Lib\StorageConfig;
use OCA\Files_External\Service\BackendService;
use OCA\Files_Trashbin\Events\MoveToTrashEvent;
use OCA\Files_Versions\Events\CreateVersionEvent;
use OCA\RichtfestDrives\Drive;
use OCA\RichtfestDrives\Transfers;
use OCP\AppFramework\Bootstrap\IBootContext;
use OCP\AppFramework\Bootstrap\IBootstrap;
use OCP\AppFramework\Bootstrap\IRegistrationContext;
use OCP\Server;
use OCP\User\Events\UserLoggedInEvent;

class Application extends \OCP\AppFramework\App implements IBootstrap
{
    public function __construct()
    {
        parent::__construct('richtfest_drives');
    }

    public function register(IRegistrationContext $context): void
    {
    }

    public function boot(IBootContext $context): void
    {
        if (!class_exists(BackendService::class)) {
            return;
        }
        $events = Server::get(\OCP\EventDispatcher\IEventDispatcher::class);
        $events->addListener('OCA\Files_External::loadAdditionalBackends', self::addBackend(...));
        $events->addListener(UserLoggedInEvent::class, self::reconnect(...));
        $events->addListener(SabrePluginAddEvent::class, fn ($add) => $add->getServer()->addPlugin(new Transfers()));
        // Copies in Nextcloud would have no ACLs, and outlast a membership. The file server keeps its own.
        $onDrive = fn ($event) => $event->getNode()->getStorage()->instanceOfStorage(Drive::class);
        $events->addListener(MoveToTrashEvent::class, fn ($event) => $onDrive($event) && $event->disableTrashBin());
        $events->addListener(CreateVersionEvent::class, fn ($event) => $onDrive($event) && $event->disableVersions());
    }

    /** The pause after a refused password prevents a lockout, so only one that the domain has accepted ends it. */
    private static function reconnect(UserLoggedInEvent $event): void
    {
        if (!$event->isTokenLogin() && $event->getPassword()) {
            Server::get(\OCP\IDBConnection::class)->executeStatement(
                'UPDATE *PREFIX*storages SET available = 1 WHERE available = 0 AND id LIKE ?',
                [Drive::prefix($event->getUser()->getUID()) . '%']
            );
        }
    }

    private static function addBackend(): void
    {
        $backend = new class extends Backend implements IBackendProvider {
            public function getBackends(): array
            {
                return [$this];
            }

            public function manipulateStorageConfig(StorageConfig &$storage, ?\OCP\IUser $user = null): void
            {
                $storage->setBackendOption('uid', $user?->getUID());
                $login = $storage->getBackendOption('domain') . '\\' . $storage->getBackendOption('user');
                $storage->setBackendOption('user', $login);
            }
        };
        $backend->setIdentifier('richtfest_drive')->setStorageClass('\\' . Drive::class)->setText('Network drive')
            ->addAuthScheme(AuthMechanism::SCHEME_PASSWORD);
        Server::get(BackendService::class)->registerBackendProvider($backend);
    }
}
