# usage: udp-probe.pl PORT listen ADDRESS | PORT send NAME ADDRESS... | PORT report
# "listen" collects names in the background, and prints ADDRESS if it does. "report" prints the names and stops the listener.
use strict;
use IO::Socket::INET;
use POSIX "setsid";
my ($port, $mode, $own, @addresses) = @ARGV;
exit if $mode eq "listen" && !system "grep -qs ^ENABLED=yes /etc/ufw/ufw.conf";
my $socket = IO::Socket::INET->new(Proto => "udp", LocalPort => $mode eq "listen" ? $port : 0) or die "UDP port $port: $!\n";
my $loopback = inet_aton("127.0.0.1");

if ($mode eq "listen") {
  if (fork // die "fork: $!\n") { print $own; exit }
  setsid;
  close $_ for *STDIN, *STDOUT, *STDERR;
  # An interrupted run sends no "report".
  alarm 120;
  my %names;
  while (my $peer = recv $socket, my $text, 512, 0) {
    $names{$1} = 1 if $text =~ /^from (.+)/;
    next if $text ne "report" || (unpack_sockaddr_in $peer)[1] ne $loopback;
    send $socket, join("\n", keys %names) . "\n", 0, $peer;
    exit;
  }
} elsif ($mode eq "send") {
  # The source port is another one, so that a stateful firewall does not take the datagrams for replies.
  for (1 .. 4) {
    send $socket, "from $own", 0, pack_sockaddr_in($port, inet_aton($_)) for @addresses;
    select undef, undef, undef, 0.1;
  }
} else {
  alarm 10;
  send $socket, "report", 0, pack_sockaddr_in($port, $loopback);
  recv $socket, my $text, 65535, 0;
  print $text;
}
