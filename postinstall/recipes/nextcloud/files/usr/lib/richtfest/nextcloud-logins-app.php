<?php
// SPDX-License-Identifier: GPL-3.0-or-later
// The app that nextcloud_apps.py installs in every domain member.
namespace OCA\RichtfestLogins\AppInfo;

use OC\Authentication\Login\UserDisabledCheckCommand;
use OCA\RichtfestLogins\DisabledCheck;
use OCA\RichtfestLogins\GuidCheck;
use OCA\User_LDAP\Events\UserBackendRegistered;
use OCP\AppFramework\Bootstrap\IBootContext;
use OCP\AppFramework\Bootstrap\IBootstrap;
use OCP\AppFramework\Bootstrap\IRegistrationContext;

class Application extends \OCP\AppFramework\App implements IBootstrap
{
    public function __construct()
    {
        parent::__construct('richtfest_logins');
    }

    /** There is no public interface for a step of the login. */
    public function register(IRegistrationContext $context): void
    {
        \OC::$server->registerService(UserDisabledCheckCommand::class, fn () => \OCP\Server::get(DisabledCheck::class));
        $context->registerEventListener(UserBackendRegistered::class, GuidCheck::class);
    }

    public function boot(IBootContext $context): void
    {
    }
}
