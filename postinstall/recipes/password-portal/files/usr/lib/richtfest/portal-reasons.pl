# SPDX-License-Identifier: GPL-3.0-or-later
# Makes LemonLDAP::NG show why the domain refuses a new password. It reports every refusal as "may not be modified",
# and replaces even that with "must be changed" for a first password.
use strict;
use warnings;
no warnings 'redefine';
use Lemonldap::NG::Portal::Auth::AD;
use Lemonldap::NG::Portal::Lib::Net::LDAP;
use Lemonldap::NG::Portal::Password::AD;
use Lemonldap::NG::Portal::Main::Constants qw(PE_BADOLDPASSWORD PE_PASSWORD_MISMATCH PE_PP_PASSWORD_IN_HISTORY
  PE_PP_INSUFFICIENT_PASSWORD_QUALITY PE_PP_PASSWORD_MOD_NOT_ALLOWED PE_PP_PASSWORD_TOO_SHORT PE_PP_PASSWORD_TOO_YOUNG
  PE_BADCREDENTIALS);

# Samba names the rule. Windows gives only the code 52D, so the message for that one lists all rules.
my @reasons = (
    [ qr/^00000056/,            PE_BADOLDPASSWORD ],
    [ qr/too short/,            PE_PP_PASSWORD_TOO_SHORT ],
    [ qr/already used/,         PE_PP_PASSWORD_IN_HISTORY ],
    [ qr/too young/,            PE_PP_PASSWORD_TOO_YOUNG ],
    [ qr/^0000052D|complexity/, PE_PP_INSUFFICIENT_PASSWORD_QUALITY ],
);
my %refusals = map { $_ => 1 } PE_PASSWORD_MISMATCH, map { $_->[1] } @reasons;

my $modify = Lemonldap::NG::Portal::Lib::Net::LDAP->can('modify');
*Lemonldap::NG::Portal::Lib::Net::LDAP::modify = sub {
    my $reply = $modify->(@_);
    $_[0]{richtfest_error} = $reply->error;
    return $reply;
};

my $change = \&Lemonldap::NG::Portal::Lib::Net::LDAP::userModifyPassword;
*Lemonldap::NG::Portal::Lib::Net::LDAP::userModifyPassword = sub {
    my $result = $change->(@_);
    return $result if $result != PE_PP_PASSWORD_MOD_NOT_ALLOWED;
    my ($reason) = grep { $_[0]{richtfest_error} =~ $_->[0] } @reasons;
    return $reason ? $reason->[1] : $result;
};

my $attempt = \&Lemonldap::NG::Portal::Auth::LDAP::authenticate;
*Lemonldap::NG::Portal::Auth::LDAP::authenticate = sub { return $_[1]->data->{richtfest_result} = $attempt->(@_) };

my $authenticate = \&Lemonldap::NG::Portal::Auth::AD::authenticate;
*Lemonldap::NG::Portal::Auth::AD::authenticate = sub {
    my ( undef, $request ) = @_;
    my $result = $authenticate->(@_);
    my $refusal = $request->data->{richtfest_result};
    return $result unless $request->param('newpassword') && $refusals{$refusal};
    $request->data->{oldpassword} = $refusal == PE_BADOLDPASSWORD ? '' : $request->param('oldpassword');
    return $refusal;
};

# The domain lets an expired account change its password, and the configured filter cannot contain the time.
my $find = \&Lemonldap::NG::Portal::Lib::LDAP::getUser;
*Lemonldap::NG::Portal::Lib::LDAP::getUser = sub {
    my ( $self, $request ) = @_;
    my $result = $find->(@_);
    return $result if $result;
    my $filter = '(&(accountExpires>=1)(accountExpires<=' . ( time + 11644473600 ) . '0000000))';
    my $expired = $self->ldap->search( base => $request->data->{dn}, scope => 'base', filter => $filter );
    return $result unless $expired->count;
    delete @{ $request->data }{qw(dn ldapentry)};
    $self->p->_authentication->setSecurity($request);
    return PE_BADCREDENTIALS;
};

# The account may have been disabled since the login.
my $in_session = \&Lemonldap::NG::Portal::Password::AD::modifyPassword;
*Lemonldap::NG::Portal::Password::AD::modifyPassword = sub {
    my ( $self, $request ) = @_;
    local $request->{user} = $request->userData->{_user} || $request->{user};
    utf8::downgrade( $request->{user}, 1 );    # the session returns the name's bytes as characters
    return $self->getUser($request) ? PE_PP_PASSWORD_MOD_NOT_ALLOWED : $in_session->(@_);
};

1;
