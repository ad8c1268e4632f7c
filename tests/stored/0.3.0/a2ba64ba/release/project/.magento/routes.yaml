# Each route is also served over HTTPS. Add a route for each host under `stores` in .trivet.yaml.
"http://{default}/":
  type: upstream
  upstream: magento:http
  primary: true
"http://{all}/":
  type: upstream
  upstream: magento:http
