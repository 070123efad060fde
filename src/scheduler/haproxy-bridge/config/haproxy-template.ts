import { healthBackends, healthRoute } from "../runtime/ingress-health.ts";
import { maxReloadsDirective } from "../runtime/old-workers.ts";
import { databaseBackend } from "./plan-databases.ts";

const rulesTemplate = `{{#each this.rules}}
    {{this}}
{{/each}}
`;

const serversTemplate = `{{#if this.cookie}}
    cookie provision_server insert indirect nocache
{{/if}}
{{#if this.check}}
{{#if this.check.path}}
    option httpchk GET {{this.check.path}}
{{#if @root.checksName}}
{{#if this.check.forcesHttp1}}
    http-check connect
{{/if}}
    http-check send ver HTTP/1.1 hdr Host localhost hdr User-Agent marathon hdr Accept */*
{{/if}}
    timeout check {{this.healthTimeoutS}}s
{{/if}}
    default-server {{this.check.serverOptions}}
{{/if}}
{{#each this.servers}}
{{#if this.checkHost}}
    # check-host {{this.name}} {{this.checkHost}}
{{/if}}
    server {{this.name}} {{this.address}}{{#if ../cookie}}{{#unless this.backup}} cookie {{this.cookie}}{{/unless}}{{/if}}{{#if this.checkPort}} port {{this.checkPort}}{{/if}}{{#if this.checkSni}} check-sni {{this.checkSni}}{{/if}}{{#if this.backup}} backup{{/if}}
{{/each}}
`;

/** The template lines that end a backend. */
const poolTemplate = `${rulesTemplate}${serversTemplate}`;

/**
 * The logging and X-Forwarded-* lines of every HTTP frontend. `hasTls` is a Handlebars expression. X-Forwarded-Port is
 * not set on a plain-text request that already has X-Forwarded-Proto, because the client then connected to an upstream
 * proxy and not to this port.
 */
const httpFrontend = (hasTls: string): string => `    option httplog
{{#unless @root.hasAccessLog}}
    option dontlog-normal
{{/unless}}
    option forwardfor
    http-request set-header X-Forwarded-Port %[dst_port] if {{#if ${hasTls}}}{ ssl_fc } || {{/if}}!{ req.hdr(X-Forwarded-Proto) -m found }
{{#if ${hasTls}}}
    http-request set-header X-Forwarded-Proto https if { ssl_fc }
{{/if}}`;

const intermediateCiphers = [
  "ECDHE-ECDSA-AES128-GCM-SHA256",
  "ECDHE-RSA-AES128-GCM-SHA256",
  "ECDHE-ECDSA-AES256-GCM-SHA384",
  "ECDHE-RSA-AES256-GCM-SHA384",
  "ECDHE-ECDSA-CHACHA20-POLY1305",
  "ECDHE-RSA-CHACHA20-POLY1305",
  "DHE-RSA-AES128-GCM-SHA256",
  "DHE-RSA-AES256-GCM-SHA384",
  "DHE-RSA-CHACHA20-POLY1305",
].join(":");

/**
 * The built-in haproxy.cfg, as a Handlebars template over `HaproxyView`.
 *
 * If a server refuses a connection or does not accept it in time, HAProxy marks the server down (observe, error-limit
 * 1, on-error mark-down) and sends the request to another server (redispatch). A health check brings the server back. A
 * GET whose server died before responding is also retried elsewhere; requests that may change state never are.
 *
 * The Proxy header is removed, because CGI and its successors turn it into HTTP_PROXY.
 */
export const haproxyTemplate = `# Written by provision (haproxy-bridge); changes here are overwritten.
global
    log /dev/log local0
    log /dev/log local1 notice
    stats socket {{adminSocket}} mode 660 level admin expose-fd listeners
    stats timeout 30s
{{#if runAs}}
    chroot {{runAs.chroot}}
    user {{runAs.user}}
    group {{runAs.group}}
{{/if}}
    daemon
{{#if speaksTls}}
    # Mozilla's intermediate profile. Those of TLS 1.3 are its defaults.
    ssl-default-bind-options ssl-min-ver TLSv1.2 prefer-client-ciphers no-tls-tickets
    ssl-default-bind-ciphers ${intermediateCiphers}
{{/if}}
{{#if keepsPortsToItself}}
    # Else a task that listens in the same way gets every other connection. A reload hands the ports over.
    noreuseport
{{/if}}
{{#if startsPastLimits}}
    # With thousands of apps it may want more files than it is allowed: fewer connections are better than no start.
    no strict-limits
{{/if}}
{{#if hasHttpClient}}
    # The built-in HTTP client is not used. Loading its CA certificates would take most of each check and reload.
    httpclient.ssl.verify none
{{/if}}
{{#if allowsLargeHeaders}}
    # A request's or response's headers must fit in one buffer.
    tune.bufsize 65536
    tune.http.maxhdr 1000
{{/if}}
    # Old workers exit with their last connection. haproxy-bridge limits their number and memory.
    ${maxReloadsDirective}
    server-state-file {{adminSocket}}.state
    # A new server is first checked after this delay, and a deployment waits for that check.
    max-spread-checks 200ms

defaults
    log global
    mode http
    option dontlognull
    option http-keep-alive
{{#if closesIdleAtReload}}
    # Closing an idle connection at a reload would lose a request that is already on its way.
    option idle-close-on-response
{{/if}}
    balance leastconn
    retries 3
    option redispatch 1
    # Backups are instances that are about to be killed; all of them help while nobody else is up.
    option allbackups
    timeout connect {{connectTimeoutMs}}ms
    timeout client 1m
    timeout server 1m
    timeout queue 10s
    timeout check 2s
    timeout http-request 10s
    timeout http-keep-alive 10s
    timeout tunnel 1h
    load-server-state-from-file global
    default-server init-addr last,libc,none check inter 2s fastinter 500ms downinter 1s fall 2 rise 1 observe layer4 error-limit 1 on-error mark-down
{{#if stats}}

listen stats
    bind 127.0.0.1:{{stats.port}}
    stats enable
    stats uri /
    stats refresh 10s
    stats auth {{stats.user}}:{{stats.password}}
{{/if}}
{{#each users}}

userlist {{this.list}}
    user {{this.name}} password {{this.passwordHash}}
{{/each}}
{{#if front}}

frontend http-in
    bind *:{{front.port}}
{{#if front.certificates}}
    bind *:443 ssl crt {{front.certificates}} alpn h2,http/1.1
{{/if}}
{{#each frontendRules}}
    {{this}}
{{/each}}
${httpFrontend("front.certificates")}
{{#if front.acmeThumbprint}}
    # A certificate authority asks here whether a host is ours.
    http-request return content-type text/plain lf-string "%[path,field(4,/)].{{front.acmeThumbprint}}" if { path_reg ^/[.]well-known/acme-challenge/[A-Za-z0-9_-]+$ }
{{/if}}
    http-request set-var(txn.host) req.hdr(host),lower,field(1,:){{#if trimsHosts}},rtrim(.){{/if}}
    http-request set-var(txn.label) var(txn.host),field(1,.)
{{#each front.certified}}
    http-request set-var(txn.certified) bool(true) if {{this}}
{{/each}}
{{#each front.routes}}
    use_backend {{this.backend}} if {{this.condition}}
{{/each}}
    ${healthRoute}

${healthBackends}
{{/if}}
{{#if appIds}}

frontend marathon-app-id
    bind {{appIds.bind}}{{appIds.bindOptions}}
{{#each frontendRules}}
    {{this}}
{{/each}}
${httpFrontend("false")}
{{#each appIds.routes}}
    use_backend {{this.backend}} if { req.hdr(x-marathon-app-id) -m str {{this.id}} }
{{/each}}
{{/if}}
{{#each backends}}

backend {{this.name}}
    balance {{this.balance}}
    http-request del-header Proxy
{{#if @root.mostConnections}}
    http-request deny deny_status 503{{#if @root.endsRefused}} hdr Connection close{{/if}} if { be_conn gt {{@root.mostConnections}} }
{{/if}}
{{#if @root.repeatsReads}}
    retry-on conn-failure empty-response
    http-request disable-l7-retry unless METH_GET
{{/if}}
${poolTemplate}{{/each}}
{{#each services}}

listen {{this.name}}
    bind {{this.bind}}{{this.bindOptions}}
    mode {{this.mode}}
{{#each this.frontendRules}}
    {{this}}
{{/each}}
    balance {{this.balance}}
{{#if this.isHttp}}
${httpFrontend("this.hasTls")}
    http-request del-header Proxy
{{/if}}
{{#if @root.mostConnections}}
    maxconn {{@root.mostConnections}}
{{/if}}
{{#if this.repeatsReads}}
    retry-on conn-failure empty-response
    http-request disable-l7-retry unless METH_GET
{{/if}}
${rulesTemplate}{{#if this.httpBackend}}
{{#each this.httpBackend.switchRules}}
    {{this}}
{{/each}}
{{/if}}
${serversTemplate}{{#with this.httpBackend}}

backend {{this.name}}
    balance {{this.balance}}
    http-request del-header Proxy
    retry-on conn-failure empty-response
    http-request disable-l7-retry unless METH_GET
${poolTemplate}{{/with}}
{{/each}}
`;

/**
 * The backend of the managed databases.
 *
 * - A new HAProxy counts a server as up until its first check. So a connection waits unless exactly one server is up.
 *   HAProxy looks again only when the delay ends, which is therefore short.
 * - `inter` also limits a check's TLS handshake. A failed connection only speeds up the checks, because marking the
 *   server down closes every session.
 * - An old worker runs no checks. Keepalives and `tcp-ut` end its connections to a dead host.
 * - The comment makes a change of the hosts a reload instead of a runtime update.
 * - Agents lack the databases' CA, so checks do not verify the certificate.
 */
const databasesTemplate = `{{#with vips.databases}}

backend ${databaseBackend}
    # hosts:{{#each servers}} {{this.name}}{{/each}}
    mode tcp
    option srvtcpka
{{#if tunesKeepalive}}
    srvtcpka-idle 5s
    srvtcpka-intvl 2s
    srvtcpka-cnt 5
{{/if}}
    timeout server 24h
    timeout tunnel 24h
    timeout check 3s
    option httpchk GET /primary
    http-check expect status 200
    tcp-request inspect-delay 2s
    tcp-request content reject if !{ nbsrv eq 1 } WAIT_END
{{#if healthPort}}
    default-server check port {{healthPort}} check-ssl verify none inter 2s fastinter 300ms downinter 1s fall 3 rise 1 on-error fastinter on-marked-down shutdown-sessions tcp-ut 15s
{{/if}}
{{#each servers}}
    server {{this.name}} {{this.address}}
{{/each}}
{{/with}}
`;

/**
 * The VIP frontend and backends, appended to every template, including a custom one. `dst` and `dst_port` are the
 * destination before nftables redirected the connection.
 *
 * A connection to a backend without servers waits briefly before it is rejected, because a client app may start before
 * this host learns that the service it needs, such as a database, is up.
 */
export const vipsTemplate = `
frontend vips
    bind {{vips.bind}} transparent
    mode tcp
    option clitcpka
    timeout client 24h
    timeout client-fin 1m
{{#if vips.databases}}
{{#each vips.databases.routes}}
    use_backend ${databaseBackend} if { dst {{this.address}} } { dst_port {{this.port}} }
{{/each}}
{{/if}}
{{#each vips.backends}}
    use_backend {{this.name}} if { dst {{this.address}} } { dst_port {{this.port}} }
{{/each}}
{{#each vips.backends}}

backend {{this.name}}
    mode tcp
    balance {{this.balance}}
    option srvtcpka
    timeout server 24h
    timeout tunnel 24h
{{#if @root.mostConnections}}
    tcp-request content reject if { be_conn gt {{@root.mostConnections}} }
{{/if}}
    tcp-request inspect-delay 5s
    tcp-request content reject if { nbsrv eq 0 } WAIT_END
${poolTemplate}{{/each}}
${databasesTemplate}`;
