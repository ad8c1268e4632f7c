---
bugfixes:
  - >-
    rabbitmq - on Debian 13 no message is dropped any more because its consumers ended 20 times. After 1000 times it is set aside in the queue
    ``trivet-dead-letters``, and ``status`` says so (``docs/how-to/options.md``). The next ``trivet converge`` has a running cluster keep them.
  - >-
    rabbitmq - on Debian 13 a message may have 128 MiB, as on Debian 12, once the brokers have been restarted. RabbitMQ 4 refused more than 16 MiB.
