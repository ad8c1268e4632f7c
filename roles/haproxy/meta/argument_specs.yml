---
# SPDX-License-Identifier: GPL-3.0-or-later
argument_specs:
  main:
    short_description: Run HAProxy on every node
    description:
      - Serves ports 80 and 443, and locally the database writer (3306) and reader (3304), Redis (6370 to 6373) and search (9200).
      - A reload keeps server states, holds and the writer. C(stop) is graceful.
    options: &options
      haproxy_packages:
        description: Packages to install.
        type: list
        elements: str
        default: [haproxy, openssl]
      haproxy_redis_password:
        description: Redis password for health checks.
        type: str
        no_log: true
        default: "{{ trivet_secrets.redis_password }}"
      haproxy_certificate:
        description: Certificate chain and private key in one PEM. If empty, the nodes share a self-signed certificate.
        type: str
        no_log: true
        default: ""
      haproxy_certificate_days:
        description: Validity of a self-signed certificate in days.
        type: int
        default: 825
      haproxy_certificate_renewal_days:
        description: Days before expiry at which to warn. The next converge or rollout then renews a self-signed certificate.
        type: int
        default: 30
      haproxy_redirect_to_https:
        description: Redirect HTTP to HTTPS.
        type: bool
        default: "{{ haproxy_certificate | length > 0 }}"
      haproxy_hsts_seconds:
        description: HSTS max-age in seconds, without subdomains; 0 disables it. The application's own header takes precedence.
        type: int
        default: "{{ 31536000 if haproxy_certificate else 0 }}"
      haproxy_compress_for_other_sites:
        description: Compress responses to cross-site requests, which allows BREACH attacks. Enable it if a CDN on another domain fetches files.
        type: bool
        default: false
      haproxy_site_password:
        description: First password for visitors, 8 to 200 printable characters. Ignored once the guard has rules; then use C(trivet guard password).
        type: str
        no_log: true
        default: ""
      haproxy_cache_bypass_paths:
        description: Path prefixes that bypass the page cache. Use only for files, because pages would lack their ESI fragments.
        type: list
        elements: str
        default: [/static/, /media/, /rest/, /soap/, /downloadable/download/]
      haproxy_cdn_networks:
        description: Networks of a CDN or proxy that is trusted to report client addresses.
        type: list
        elements: str
        default: []
      haproxy_cdn_secrets:
        description: If set, the CDN must send one of these as C(X-Origin-Secret). At least 16 characters each.
        type: list
        elements: str
        no_log: true
        default: []
      haproxy_cdn_client_header:
        description: CDN header with the client address. The last address is used.
        type: str
        default: X-Forwarded-For
      haproxy_cdn_protocol_header:
        description: CDN header with C(http) or C(https). If empty, the CDN's connection decides.
        type: str
        default: ""
      haproxy_cdn_only:
        description: Reject requests that bypass the CDN with status 403.
        type: bool
        default: false
      haproxy_cdn_direct_networks:
        description: Networks exempt from O(haproxy_cdn_only), besides the nodes.
        type: list
        elements: str
        default: []
      haproxy_maxconn:
        description: Connection limit. An active TLS connection uses about 50 KiB.
        type: int
        default: "{{ trivet_sizing.haproxy_maxconn }}"
      haproxy_threads:
        description: Worker threads.
        type: int
        default: "{{ trivet_sizing.cpus }}"
      haproxy_web_server_maxconn:
        description: Concurrent requests from one HAProxy to one web server. More are queued.
        type: int
        default: "{{ [64, trivet_sizing.php_fpm_max_children * 4] | max }}"
      haproxy_web_retry_on:
        description: Conditions for retrying on another node. Once sent, only GET, HEAD, OPTIONS and requests with C(Idempotency-Key) are retried.
        type: str
        default: conn-failure empty-response 502
      haproxy_health_check_interval_seconds:
        description: Seconds between checks of each web server by each HAProxy. Raise it on small machines, at the cost of slower failure detection.
        type: int
        default: 1
      haproxy_health_check_timeout_seconds:
        description: Health page timeout in seconds. Must exceed a switchover's hold, or all nodes fail the check together.
        type: int
        default: 15
      haproxy_request_timeout_seconds:
        description: Server response and client idle timeout in seconds. Prefer C(trivet_http_timeout_seconds).
        type: int
        default: "{{ lookup('trivet.commerce.contract', 'trivet_http_timeout_seconds') }}"
      haproxy_queue_timeout_seconds:
        description: Seconds that a request may wait in the queue.
        type: int
        default: 20
      haproxy_silent_node_seconds:
        description: Seconds that a request waits for an unreachable node, 2 to 120. Raise it across sites or with live migration.
        type: int
        default: 3
      haproxy_keep_alive_timeout_seconds:
        description: Idle timeout of client connections in seconds. Keep it below 50, which a rollout waits before moving a gateway address.
        type: int
        default: 30
      haproxy_tcp_timeout_seconds:
        description: Idle timeout of database and Redis connections in seconds.
        type: int
        default: 28800
      haproxy_tcp_fin_timeout_seconds:
        description: Idle timeout of half-closed database and Redis connections in seconds.
        type: int
        default: 5
      haproxy_hard_stop_after_seconds:
        description: Time limit of a graceful stop in seconds.
        type: int
        default: 45
      haproxy_reload_grace_seconds:
        description: Seconds that connections to healthy, current servers survive a reload; at least O(haproxy_hard_stop_after_seconds).
        type: int
        default: 86400
      haproxy_redis_primary_needs_replica:
        description: Accept a Redis primary only if it has a replica. This excludes a stale primary after a crash.
        type: bool
        default: "{{ groups['trivet_nodes'] | length > 1 }}"
  validate:
    short_description: Validate the role's variables without changing anything
    options: *options
