applications:
    runtime:
        health_page: /health.php
        hold: never
