# usage: udp-probe.pl PORT listen ADDRESS | PORT send NAME ADDRESS... | PORT report
# "listen" collects names in the background, and prints ADDRESS if it does. "report" prints the names and stops the listener.
use strict;
use IO::Select;
use IO::Socket;
use POSIX "setsid";
my ($port, $mode, $own, @addresses) = @ARGV;
exit if $mode eq "listen" && !system "grep -qs ^ENABLED=yes /etc/ufw/ufw.conf";
my $socket = IO::Socket::INET->new(Proto => "udp", LocalPort => $mode eq "listen" ? $port : 0) or die "UDP port $port: $!\n";
# A Unix socket, because a rule that blocks the port may cover the loopback interface too.
my $path = "\0provision-udp-probe-$port";

if ($mode eq "listen") {
  my $control = IO::Socket::UNIX->new(Local => $path, Listen => 1) or die "cannot listen: $!\n";
  if (fork // die "fork: $!\n") { print $own; exit }
  setsid;
  close $_ for *STDIN, *STDOUT, *STDERR;
  # An interrupted run asks for no report.
  alarm 120;
  my %names;
  while (grep { $_ == $socket } IO::Select->new($socket, $control)->can_read) {
    recv $socket, my $text, 512, 0;
    $names{$1} = 1 if $text =~ /^from (.+)/;
  }
  print { $control->accept } map { "$_\n" } keys %names;
} elsif ($mode eq "send") {
  # The source port is another one, so that a stateful firewall does not take the datagrams for replies.
  for (1 .. 4) {
    send $socket, "from $own", 0, pack_sockaddr_in($port, inet_aton($_)) for @addresses;
    select undef, undef, undef, 0.1;
  }
} else {
  print readline(IO::Socket::UNIX->new(Peer => $path) or die "the listener has exited: $!\n");
}
