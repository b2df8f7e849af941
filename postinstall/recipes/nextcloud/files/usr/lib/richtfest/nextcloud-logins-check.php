<?php
// SPDX-License-Identifier: GPL-3.0-or-later
namespace OCA\RichtfestLogins;

use OC\Authentication\Login\LoginData;
use OC\Authentication\Login\LoginResult;
use OCA\User_LDAP\User_Proxy;
use OCP\Server;

/**
 * The login page takes the typed name for a user ID, which stays with the name's first holder. It would refuse the
 * present one once the first is disabled. A later step refuses whoever turns out to be disabled.
 */
class DisabledCheck extends \OC\Authentication\Login\UserDisabledCheckCommand
{
    public function process(LoginData $loginData): LoginResult
    {
        [$name, $users] = [$loginData->getUsername(), Server::get(\OCP\IUserManager::class)];
        $passedOn = $users->get($name)?->isEnabled() === false && class_exists(User_Proxy::class) &&
            $users->get((string) Server::get(User_Proxy::class)->loginName2UserName($name))?->isEnabled();
        return $passedOn ? $this->processNextOrFinishSuccessfully($loginData) : parent::process($loginData);
    }
}
