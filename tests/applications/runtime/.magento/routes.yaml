"http://{default}/":
    type: upstream
    upstream: "runtime:http"
    cache:
        enabled: false
