# The inventory sets the versions that run. A version here is the oldest that is accepted.
mysql:
  type: mysql:10.6
  disk: 5120
redis:
  type: redis:7.0
redis-session:
  type: redis-persistent:7.0
opensearch:
  type: opensearch:2
  disk: 2048
# If an environment has no RabbitMQ, the queues are in the database.
rabbitmq:
  type: rabbitmq:3.10
