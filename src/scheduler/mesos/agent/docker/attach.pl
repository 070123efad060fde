# Starts a created container, copies its output and exits with its status, as `docker start --attach` does.
# That client takes 12 MiB for each container, and this takes about 1. Perl is essential on Debian and Ubuntu.
# Arguments: Docker's socket, and the API path of a container without a terminal.
# A third argument replaces the text of Docker's errors.
use strict;
my ( $path, $container, $instead ) = @ARGV;

# Uses the exit codes of `docker run`.
sub fail {
    my ($reason) = @_;
    print STDERR "docker: ", $instead // $reason, "\n";
    exit 127 if $reason =~ /container process.*(?:not found|no such file)/;
    exit 126 if $reason =~ /container process.*(?:permission denied|is a directory)/;
    exit 125;
}

# Returns the socket, positioned at the response's body. HTTP/1.0 keeps the body from being chunked.
sub post {
    my ($action) = @_;
    my $socket;

    # AF_UNIX and SOCK_STREAM are 1 on Linux. Loading the Socket module would double the memory.
    socket( $socket, 1, 1, 0 ) and connect( $socket, pack 'S Z108', 1, $path )
      or fail("Cannot connect to the Docker daemon at $path: $!");
    syswrite $socket, "POST $container/$action HTTP/1.0\r\nHost: docker\r\nContent-Length: 0\r\n\r\n";
    my $head = do { local $/ = "\r\n\r\n"; readline $socket };
    return $socket if $head =~ m{^HTTP/\S+ 2};
    my $body    = join '', readline $socket;
    my $message = $body =~ /"message":"(.*)"/ ? $1 =~ s/\\(["\\])/$1/gr : $body;
    return fail("Error response from daemon: $message");
}

my $output = post('attach?stream=1&stdout=1&stderr=1');
my $exit   = post('wait?condition=next-exit');
close post('start');

local $| = 1;
while ( read( $output, my $header, 8 ) == 8 ) {
    my ( $stream, $length ) = unpack 'C x3 N', $header;
    read $output, my $data, $length;
    print { $stream == 1 ? *STDOUT : *STDERR } $data;
}

# If Docker stops, the container may keep running. The agent then follows it.
my $result = join '', readline $exit;
exit( $result !~ /"Message":"[^"]/ && $result =~ /"StatusCode":(\d+)/ ? $1 : 125 );
