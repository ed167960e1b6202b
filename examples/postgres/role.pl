# Answers GET /primary and GET /replica on port 8008: 200 if this PostgreSQL has that role, and 503 if not.
use strict;
use IO::Socket::INET;

$SIG{PIPE} = 'IGNORE';
my $server = IO::Socket::INET->new(LocalPort => 8008, Listen => 16, ReuseAddr => 1) or die "port 8008: $!";
while (my $client = $server->accept) {
  my ($asked) = <$client> =~ m{^GET /(\w+)};
  while (my $header = <$client>) { last if $header !~ /\S/ }
  my $role = `psql -Atc "select case when pg_is_in_recovery() then 'replica' else 'primary' end"`;
  print $client $role eq "$asked\n" ? "HTTP/1.0 200 OK\r\n\r\n" : "HTTP/1.0 503 Service Unavailable\r\n\r\n";
}
