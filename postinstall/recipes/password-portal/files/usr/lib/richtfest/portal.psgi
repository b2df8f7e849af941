# SPDX-License-Identifier: GPL-3.0-or-later
use strict;
use warnings;
use Lemonldap::NG::Portal::Main;
use Plack::Builder;

require "/usr/lib/richtfest/portal-reasons.pl";

# The firewall admits only the node's reverse proxy, so its headers are trusted.
builder {
    enable "ReverseProxy";
    enable "Static", path => qr{^/static/}, root => "/usr/share/lemonldap-ng/portal/htdocs";
    enable "Static", path => qr{^/javascript/}, root => "/usr/share";
    Lemonldap::NG::Portal::Main->run({});
};
