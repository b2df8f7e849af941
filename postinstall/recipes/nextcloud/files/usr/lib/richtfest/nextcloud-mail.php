<?php
// SPDX-License-Identifier: GPL-3.0-or-later
// Sends a message. Standard input: {to, subject, body}.
require_once '/var/www/nextcloud/lib/base.php';

try {
    $test = json_decode(stream_get_contents(STDIN), true, flags: JSON_THROW_ON_ERROR);
    $mailer = \OCP\Server::get(\OCP\Mail\IMailer::class);
    $message = $mailer->createMessage()->setTo([$test['to']])->setSubject($test['subject']);
    if ($mailer->send($message->setPlainBody($test['body']))) {
        throw new \RuntimeException('the mail server did not accept the message; see /srv/nextcloud/data/nextcloud.log');
    }
} catch (\Throwable $error) {
    fwrite(STDERR, $error->getMessage() . "\n");
    exit(1);
}
