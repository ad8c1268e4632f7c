"https://{default}/": {type: upstream, upstream: "store:http"}
"https://www.{default}/": {type: redirect, to: "https://{default}/"}
