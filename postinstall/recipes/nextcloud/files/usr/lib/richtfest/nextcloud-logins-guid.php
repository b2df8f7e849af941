<?php
// SPDX-License-Identifier: GPL-3.0-or-later
namespace OCA\RichtfestLogins;

use OCP\EventDispatcher\Event;
use OCP\Server;

/**
 * Replaces the LDAP backend, which finds a user by DN. A newcomer may have taken that, and must wait until the account
 * hook has moved the former holder aside.
 */
class GuidCheck extends \OCA\User_LDAP\User_Proxy implements \OCP\EventDispatcher\IEventListener
{
    public function handle(Event $event): void
    {
        $users = Server::get(\OCP\IUserManager::class);
        $users->removeBackend($event->getBackend());
        $users->registerBackend($this);
    }

    public function checkPassword($uid, $password): string|false
    {
        if (($user = parent::checkPassword($uid, $password)) === false) {
            return false;
        }
        $access = $this->getLDAPAccess($user);
        $dn = $access->username2dn($user);
        return strcasecmp($access->getUUID($dn), $access->getUserMapper()->getUUIDByDN($dn)) === 0 ? $user : false;
    }
}
