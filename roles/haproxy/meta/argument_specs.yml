---
# SPDX-License-Identifier: GPL-3.0-or-later
argument_specs:
  main:
    short_description: HAProxy on every node
    description:
      - Public frontends on ports 80 and 443 (TLS, HTTP/2), and local frontends for the database writer (3306) and reader (3304), Redis
        (6370 to 6373) and search (9200). Checks are native; the agent's auxiliary check only sets weights.
      - A changed configuration is loaded by a reload that keeps the state of the servers, the holds and the writer.
      - C(stop) is a soft stop. Clients on keep-alive connections are let go with their next response.
    options: &options
      haproxy_packages:
        description: Packages of the role.
        type: list
        elements: str
        default: [haproxy, openssl]
      haproxy_redis_password:
        description: Password of Redis, for the checks.
        type: str
        no_log: true
        default: "{{ trivet_secrets.redis_password }}"
      haproxy_certificate:
        description:
          - Certificate chain and private key in one PEM. Empty means a self-signed one, generated on the first node that runs the role and
            copied to the others.
        type: str
        no_log: true
        default: ""
      haproxy_certificate_days:
        description: How long a certificate that is generated is valid.
        type: int
        default: 825
      haproxy_certificate_renewal_days:
        description:
          - So many days before its end C(trivet status) and the agents tell of the certificate. From then on a self-signed one is renewed by the next
            converge or rolling change, on all nodes at once.
        type: int
        default: 30
      haproxy_redirect_to_https:
        description:
          - Whether port 80 only sends browsers to port 443. By default it does where a certificate is given; the self-signed one would
            greet customers with a warning.
        type: bool
        default: "{{ haproxy_certificate | length > 0 }}"
      haproxy_hsts_seconds:
        description:
          - How long browsers refuse to use the domain without TLS (C(Strict-Transport-Security), for the domain alone and only in answers
            over TLS). An application's own header wins. 0 sends none.
          - By default a year where a certificate is given. Browsers ignore it with a certificate that they do not trust.
        type: int
        default: "{{ 31536000 if haproxy_certificate else 0 }}"
      haproxy_compress_for_other_sites:
        description:
          - Whether an answer is compressed for a browser that another site's page has sent. From its size such a page could guess a secret of a
            customer who is logged in (the attack BREACH). Only the first page of a visit is concerned.
          - Set it where a CDN under a domain of its own fetches files from the shop.
        type: bool
        default: false
      haproxy_cache_bypass_paths:
        description: Beginnings of paths that go past the page cache, where there is one. For files and downloads; a page of Magento would lack its ESI parts.
        type: list
        elements: str
        default: [/static/, /media/, /rest/, /soap/, /downloadable/download/]
      haproxy_cdn_networks:
        description: Addresses and networks of a CDN or a proxy in front. Only these are believed about the customer.
        type: list
        elements: str
        default: []
      haproxy_cdn_secrets:
        description: If there are any, the CDN must also send one of them as C(X-Origin-Secret). Each has 16 characters or more.
        type: list
        elements: str
        no_log: true
        default: []
      haproxy_cdn_client_header:
        description: The header in which it names the customer. The last address counts.
        type: str
        default: X-Forwarded-For
      haproxy_cdn_protocol_header:
        description: The header in which it says C(http) or C(https). Without one, its own connection counts.
        type: str
        default: ""
      haproxy_cdn_only:
        description: Whether all who do not come by the CDN get status 403.
        type: bool
        default: false
      haproxy_cdn_direct_networks:
        description: Who may come without it all the same, beside the nodes.
        type: list
        elements: str
        default: []
      haproxy_maxconn:
        description: Connections at a time. One in use with TLS takes about 50 KiB.
        type: int
        default: "{{ trivet_sizing.haproxy_maxconn }}"
      haproxy_threads:
        description: Threads of the worker, one per vCPU.
        type: int
        default: "{{ trivet_sizing.cpus }}"
      haproxy_web_server_maxconn:
        description: Requests at a time that one HAProxy gives to one node; more wait in its queue. Four per PHP-FPM child, since most need no PHP.
        type: int
        default: "{{ [64, trivet_sizing.php_fpm_max_children * 4] | max }}"
      haproxy_web_retry_on:
        description:
          - Events after which a request is tried again on another node. A request that is not GET, HEAD or OPTIONS and has no header
            C(Idempotency-Key) is only tried again when it could not be sent at all.
          - 502 is what nginx answers when PHP-FPM is gone. 503 is the shop's own word, and no other node would say otherwise.
        type: str
        default: conn-failure empty-response 502
      haproxy_health_check_interval_seconds:
        description:
          - How often each HAProxy asks each web server for the health page. On three nodes the default starts Magento nine times a second.
          - Raise it on small machines. A web server that answers with errors then keeps its customers for that much longer.
        type: int
        default: 1
      haproxy_health_check_timeout_seconds:
        description:
          - How long that page may take. Longer than a hand-over holds connections, else the hold of the database would take every node out at
            once. A node that is gone is noticed by its connect timeout of one second.
        type: int
        default: 15
      haproxy_request_timeout_seconds:
        description: How long the shop may take to respond, and a client may be idle. Prefer C(trivet_http_timeout_seconds).
        type: int
        default: "{{ lookup('trivet.commerce.contract', 'trivet_http_timeout_seconds') }}"
      haproxy_queue_timeout_seconds:
        description: How long a request may wait for a free place on a node.
        type: int
        default: 20
      haproxy_silent_node_seconds:
        description:
          - How long a request waits for a node whose kernel answers nothing, from 2 to 120.
          - Then it goes to another node, or fails where it may not be repeated.
          - Raise it across sites, or with live migration.
        type: int
        default: 3
      haproxy_keep_alive_timeout_seconds:
        description: How long an idle client connection stays open. Keep it below the 50 s that a rotation waits before it moves a gateway address.
        type: int
        default: 30
      haproxy_tcp_timeout_seconds:
        description: How long a database or Redis connection may be silent; MariaDB's own C(wait_timeout) by default.
        type: int
        default: 28800
      haproxy_tcp_fin_timeout_seconds:
        description: How long one end of a database or Redis connection stays open, and silent, after the other has closed.
        type: int
        default: 5
      haproxy_hard_stop_after_seconds:
        description: A worker that was told to stop ends after so long with whatever it still has.
        type: int
        default: 45
      haproxy_reload_grace_seconds:
        description:
          - How long the connections that are open at a reload may go on, such as those of an import; O(haproxy_hard_stop_after_seconds) at least.
          - The process of before stays for them. The agent ends those whose server is lost or is no longer the writer.
        type: int
        default: 86400
      haproxy_redis_primary_needs_replica:
        description:
          - Whether an instance is only taken for the primary when it has a replica. A primary that comes back from a crash and does not know yet
            that it was replaced has none.
        type: bool
        default: "{{ groups['trivet_nodes'] | length > 1 }}"
  validate:
    short_description: The input of the role, checked before anything is touched
    options: *options
