name: notes

services:
  db:
    image: ${IMAGE}
    environment: {POSTGRES_PASSWORD: notes}
    expose: [5432]
    volumes: ["data:/var/lib/postgresql/data"]
    healthcheck: {test: [CMD, pg_isready, -h, 127.0.0.1], interval: 1s, start_period: 60s}

  # POST stores a row, and returns its ID. GET needs no database.
  web:
    image: ${IMAGE}
    environment: {PGHOST: db, PGUSER: postgres, PGPASSWORD: notes, PGCONNECT_TIMEOUT: "2"}
    depends_on: {db: {condition: service_healthy}}
    ports: ["8000:8000"]
    command:
      - perl
      - -MIO::Socket::INET
      - -e
      - |
        system "psql", "-c", "CREATE TABLE IF NOT EXISTS notes (id serial)" and die;
        $$SIG{TERM} = sub { exit };
        $$SIG{CHLD} = "IGNORE";
        my $$server = IO::Socket::INET->new(LocalPort => 8000, Listen => 64) or die $$!;
        while (my $$client = $$server->accept) {
          next if fork;
          $$SIG{CHLD} = "DEFAULT";
          my $$isPost = <$$client> =~ /^POST/;
          1 while <$$client> =~ /\S/;
          my $$body = $$isPost ? `psql -qAtc 'INSERT INTO notes DEFAULT VALUES RETURNING id'` : "notes\n";
          print $$client "HTTP/1.0 ", $$body ? 200 : 500, " -\r\nContent-Length: ", length $$body, "\r\n\r\n$$body";
          exit;
        }

volumes:
  data:
