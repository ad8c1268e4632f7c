mysql: {type: "mysql:10.11", disk: 2048}
redis: {type: "redis:7.0"}
opensearch: {type: "opensearch:2", disk: 512}
