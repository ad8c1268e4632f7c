tables:
  store_order:
    columns: {email: hash}
target:
  after: ["true"]
