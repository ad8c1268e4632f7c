mysql:
    type: mysql:10.11
    disk: 512
