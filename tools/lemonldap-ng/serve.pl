# Runs the portal of LemonLDAP::NG as an OpenID Connect provider on loopback, for TestLemonLDAP. .ci/with unpacks it
# into ROOT. Its configuration, its sessions and its directory of people are in DIR, and it connects to nothing.
#
#	perl serve.pl ROOT DIR CLIENT-ID CLIENT-SECRET REDIRECT-URI NAME…
#
# Each person has the password verysecure. A POST to a path in %controls changes the provider.
use strict;
use warnings;
use Crypt::OpenSSL::RSA;
use DBI;
use HTTP::Server::PSGI;
use IO::Socket::INET;
use JSON;
use Plack::App::Cascade;
use Plack::App::File;
use Plack::Builder;
use Plack::Request;
use Socket qw(IPPROTO_TCP TCP_DEFER_ACCEPT);

my ($root, $dir, $client_id, $client_secret, $redirect_uri, @names) = @ARGV;
my $files = "$root/usr/share/lemonldap-ng/portal";
mkdir "$dir/$_" or die "make $dir/$_: $!" for qw(conf sessions persistent tokens locks);

my $listener = IO::Socket::INET->new(LocalAddr => '127.0.0.1', Listen => 128) or die "listen: $!";
# The server takes one connection at a time, and a browser opens some on which it sends nothing.
setsockopt($listener, IPPROTO_TCP, TCP_DEFER_ACCEPT, 600) or die "defer accepting: $!";
my $issuer = 'http://127.0.0.1:' . $listener->sockport;

my $source = "dbi:SQLite:dbname=$dir/people.db";
my $directory = DBI->connect($source, '', '', { RaiseError => 1 });
$directory->do('CREATE TABLE people (uid, password, cn, mail, team)');
$directory->do("INSERT INTO people VALUES (?, 'verysecure', ?, ?, 'staff')", undef, $_, $_, "$_\@example.com") for @names;

sub write_file {
	my ($path, $text) = @_;
	open my $file, '>', $path or die "write $path: $!";
	print $file $text;
}

sub storage {
	my ($kind, $folder) = @_;
	return ("${kind}Storage" => 'Apache::Session::File',
		"${kind}StorageOptions" => { Directory => "$dir/$folder", LockDirectory => "$dir/locks" });
}

my $key = Crypt::OpenSSL::RSA->generate_key(2048);
write_file("$dir/conf/lmConf-1.json", encode_json({
	cfgNum => 1, cfgDate => time, portal => "$issuer/", domain => '127.0.0.1', key => 'only for tests', securedCookie => 0,
	storage(global => 'sessions'), storage(persistent => 'persistent'), storage(oidc => 'tokens'),
	localSessionStorage => '', tokenUseGlobalStorage => 1, whatToTrace => 'uid', macros => {}, groups => {},
	locationRules => {}, portalDisplayRegister => 0,
	captcha => '::Main::Plugin', # it does nothing, and the usual one needs ImageMagick
	authentication => 'DBI', userDB => 'Same', passwordDB => 'Null', registerDB => 'Null',
	dbiAuthChain => $source, dbiAuthTable => 'people', dbiAuthLoginCol => 'uid', dbiAuthPasswordCol => 'password',
	dbiAuthPasswordHash => '', exportedVars => {}, dbiExportedVars => { map { $_ => $_ } qw(uid cn mail team) },
	issuerDBOpenIDConnectActivation => 1, oidcServiceMetaDataIssuer => $issuer, oidcServiceKeyIdSig => 'first',
	oidcServicePrivateKeySig => $key->get_private_key_string,
	oidcServicePublicKeySig => $key->get_public_key_x509_string,
	oidcRPMetaDataExportedVars => { parley => { preferred_username => 'uid', name => 'cn', email => 'mail', groups => 'team' } },
	oidcRPMetaDataOptionsExtraClaims => { parley => { groups => 'groups' } },
	oidcRPMetaDataOptions => { parley => {
		oidcRPMetaDataOptionsClientID => $client_id,
		oidcRPMetaDataOptionsClientSecret => $client_secret,
		oidcRPMetaDataOptionsRedirectUris => $redirect_uri,
		oidcRPMetaDataOptionsIDTokenSignAlg => 'RS256',
		oidcRPMetaDataOptionsAllowOffline => 1,
		oidcRPMetaDataOptionsBypassConsent => 1,
	} },
}));
$ENV{LLNG_DEFAULTCONFFILE} = "$dir/lemonldap-ng.ini";
write_file($ENV{LLNG_DEFAULTCONFFILE}, <<"END");
[all]
logger = Lemonldap::NG::Common::Logger::Std
logLevel = warn
[configuration]
type = File
dirName = $dir/conf
[portal]
staticPrefix = /static
templateDir = $files/templates
languages = en
END
require Lemonldap::NG::Portal::Main;
my $portal = Lemonldap::NG::Portal::Main->run({});

# revoke deletes a person's tokens, as an administrator does in the list of offline sessions.
sub revoke {
	my ($name) = @_;
	for my $path (glob "'$dir/tokens/*'") {
		open my $file, '<', $path or die "read $path: $!";
		unlink $path if grep { /"\Q$name\E"/ } <$file>;
	}
}

my %controls = (
	'/remove' => sub { $directory->do('DELETE FROM people WHERE uid = ?', undef, @_) },
	'/revoke' => \&revoke,
	'/directory/away' => sub { $directory->do('ALTER TABLE people RENAME TO away') },
	'/directory/back' => sub { $directory->do('ALTER TABLE away RENAME TO people') },
);

sub answer {
	my ($env) = @_;
	my $request = Plack::Request->new($env);
	my $path = $request->path;
	if ($request->method eq 'POST' && $controls{$path}) {
		$controls{$path}->($request->query_parameters->{name});
		return [204, [], []];
	}
	my $answer = $portal->($env);
	print STDERR "$path $answer->[0]\n";
	return $answer;
}

# Packages that this machine has already are not in ROOT.
my @scripts = map { Plack::App::File->new(root => "$_/usr/share/javascript")->to_app } $root, '';
print STDERR "issuer $issuer\n";
HTTP::Server::PSGI->new(listen_sock => $listener)->run(builder {
	mount '/static' => Plack::App::File->new(root => "$files/htdocs/static")->to_app;
	mount '/javascript' => Plack::App::Cascade->new(apps => \@scripts)->to_app;
	mount '/' => \&answer;
});
