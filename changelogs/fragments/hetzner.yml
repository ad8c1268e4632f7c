---
major_changes:
  - >-
    provider hetzner - ``trivet init DIR --provider hetzner`` shows the monthly price, provisions machines and a load balancer at Hetzner Cloud,
    and converges them. ``upscale``, ``node replace`` and ``web scale-out`` are supported. It is tested only against a fake of the API.
  - destroy - removes only the resources that Trivet provisioned for an environment.
minor_changes:
  - init - ``--balancer`` and ``--balancer-network`` write an inventory for your own load balancer.
  - init - ``--search-key`` and ``--search-fingerprint`` specify the signing key of the search engine's vendor.
