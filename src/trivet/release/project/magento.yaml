# SPDX-License-Identifier: GPL-3.0-or-later
# Sanitization rules for personal data in Magento 2.4 (Open Source and Commerce, including B2B).
# A project enables them with `like: magento` in .trivet/cleaning.yaml, and can add its own.
tables:
  # Customers
  customer_entity:
    columns:
      {email: email, prefix: null, firstname: name, middlename: null, lastname: name, suffix: null, dob: null, taxvat: null,
       password_hash: null, rp_token: null, confirmation: null}
  customer_address_entity:
    columns:
      {prefix: null, firstname: name, middlename: null, lastname: name, suffix: null, company: null, street: address,
       city: name, telephone: phone, fax: null, vat_id: null}
  # Custom attributes: their meaning is unknown, so all values are replaced.
  customer_entity_varchar: {columns: {value: hash}}
  customer_entity_text: {columns: {value: hash}}
  customer_entity_datetime: truncate
  customer_address_entity_varchar: {columns: {value: hash}}
  customer_address_entity_text: {columns: {value: hash}}
  customer_address_entity_datetime: truncate
  # An index table; reindexing rebuilds it.
  customer_grid_flat: truncate
  customer_log: truncate
  customer_visitor: truncate
  newsletter_subscriber: {columns: {subscriber_email: email, subscriber_confirm_code: null}}
  newsletter_problem: truncate
  # Carts
  quote:
    columns:
      {customer_email: email, customer_prefix: null, customer_firstname: name, customer_middlename: null,
       customer_lastname: name, customer_suffix: null, customer_dob: null, customer_taxvat: null, customer_note: null,
       remote_ip: ip, password_hash: null}
  quote_address:
    columns:
      {email: email, prefix: null, firstname: name, middlename: null, lastname: name, suffix: null, company: null,
       street: address, city: name, telephone: phone, fax: null, vat_id: null, validated_vat_number: null,
       customer_notes: null}
  quote_payment:
    columns:
      {cc_number_enc: null, cc_last_4: null, cc_owner: null, cc_cid_enc: null, cc_ss_owner: null, cc_ss_issue: null,
       po_number: null, additional_data: null, additional_information: null, paypal_payer_id: null,
       paypal_correlation_id: null}
  # JSON with custom option values and gift card recipients
  quote_item_option: {columns: {value: text}}
  # Orders
  sales_order:
    columns:
      {customer_email: email, customer_prefix: null, customer_firstname: name, customer_middlename: null,
       customer_lastname: name, customer_suffix: null, customer_dob: null, customer_taxvat: null, customer_note: null,
       remote_ip: ip, x_forwarded_for: ip}
  sales_order_address:
    columns:
      {email: email, prefix: null, firstname: name, middlename: null, lastname: name, suffix: null, company: null,
       street: address, city: name, telephone: phone, fax: null, vat_id: null}
  sales_order_payment:
    columns:
      {cc_number_enc: null, cc_last_4: null, cc_owner: null, cc_ss_issue: null, cc_debug_request_body: null,
       cc_debug_response_body: null, cc_debug_response_serialized: null, echeck_account_name: null,
       echeck_routing_number: null, po_number: null, additional_data: null, additional_information: null}
  sales_order_item: {columns: {product_options: text}}
  sales_invoice: {columns: {customer_note: null}}
  sales_creditmemo: {columns: {customer_note: null}}
  # The shipping label is an image that shows an address.
  sales_shipment: {columns: {customer_note: null, shipping_label: null}}
  sales_shipment_track: {columns: {track_number: hash}}
  sales_payment_transaction: {columns: {additional_information: null}}
  sales_order_grid: &grid
    columns:
      {customer_email: email, customer_name: name, shipping_name: name, billing_name: name, billing_address: address,
       shipping_address: address}
  sales_invoice_grid: *grid
  sales_shipment_grid: *grid
  sales_creditmemo_grid: *grid
  magento_sales_order_grid_archive: *grid
  magento_sales_invoice_grid_archive: *grid
  magento_sales_shipment_grid_archive: *grid
  magento_sales_creditmemo_grid_archive: *grid
  sales_order_status_history: {columns: {comment: text}}
  sales_invoice_comment: {columns: {comment: text}}
  sales_shipment_comment: {columns: {comment: text}}
  sales_creditmemo_comment: {columns: {comment: text}}
  gift_message: {columns: {sender: name, recipient: name, message: text}}
  vault_payment_token: truncate
  vault_payment_token_order_payment_link: truncate
  paypal_cert: truncate
  paypal_payment_transaction: truncate
  paypal_billing_agreement: truncate
  paypal_billing_agreement_order: truncate
  paypal_settlement_report: truncate
  paypal_settlement_report_row: truncate
  # Customer-generated content
  review_detail: {columns: {nickname: name, title: text, detail: text}}
  rating_option_vote: {columns: {remote_ip: ip, remote_ip_long: ip}}
  sendfriend_log: truncate
  search_query: truncate
  catalogsearch_recommendations: truncate
  # Accounts, keys and sessions
  admin_user:
    columns: {username: hash, email: email, firstname: name, lastname: name, password: hash, rp_token: null, extra: null}
  admin_passwords: truncate
  admin_user_session: truncate
  oauth_consumer: truncate
  oauth_nonce: truncate
  oauth_token: truncate
  oauth_token_request_log: truncate
  integration: truncate
  jwt_auth_revoked: truncate
  session: truncate
  persistent_session: truncate
  login_as_customer: truncate
  magento_login_as_customer_log: truncate
  password_reset_request_event: truncate
  captcha_log: truncate
  tfa_user_config: truncate
  tfa_country_codes: truncate
  # Logs, reports and queued jobs
  report_event: truncate
  report_compared_product_index: truncate
  report_viewed_product_index: truncate
  cron_schedule: truncate
  queue_message: truncate
  queue_message_status: truncate
  magento_bulk: truncate
  magento_acknowledged_bulk: truncate
  magento_operation: truncate
  magento_logging_event: truncate
  magento_logging_event_changes: truncate
  # Commerce and B2B
  magento_rma: {columns: {customer_custom_email: email}}
  magento_rma_grid: {columns: {customer_name: name}}
  magento_rma_status_history: {columns: {comment: text}}
  magento_invitation: {columns: {email: email, message: null}}
  magento_giftregistry_entity: {columns: {message: text}}
  magento_giftregistry_person: {columns: {email: email, firstname: name, middlename: null, lastname: name}}
  company:
    columns: {company_email: email, legal_name: null, vat_tax_id: null, street: address, city: name, telephone: phone}
  company_advanced_customer_entity: {columns: {telephone: phone}}
  negotiable_quote_comment: {columns: {comment: text}}
  inventory_source: {columns: {contact_name: name, email: email, phone: phone, fax: null, street: address}}
  # Content with the shop's own email addresses, which would otherwise receive mail from the copy
  core_config_data: {columns: {value: text}}
  cms_block: {columns: {content: text}}
  cms_page: {columns: {content: text}}
  email_template: {columns: {template_text: text, template_sender_email: email}}
  newsletter_template: {columns: {template_text: text, template_sender_email: email}}
  newsletter_queue: {columns: {newsletter_text: text, newsletter_sender_email: email}}
  catalog_category_entity_text: {columns: {value: text}}
  catalog_product_entity_text: {columns: {value: text}}
target:
  keep:
    # Base URLs and payment and shipping credentials must never be copied from production.
    core_config_data: "path REGEXP '^(web/(un)?secure/|web/cookie/|admin/url/|payment|paypal|carriers/|trans_email/\
      |sales_email/|contact/|smtp|system/smtp/|google/|analytics/|newrelicreporting/|catalog/search/|recaptcha\
      |avatax|klarna|adyen|braintree|stripe|mollie)'"
    admin_user: all
    authorization_role: all
    authorization_rule: all
  settings:
    web/unsecure/base_url: "{url}"
    web/secure/base_url: "{url}"
  after:
    # The database has a checksum of the source's env.php and config.php. Magento serves no page while it differs.
    - php bin/magento app:config:import --no-interaction
    - php bin/magento cache:flush
    - php bin/magento indexer:reindex
media:
  mounts: [pub/media]
  exclude:
    [./customer, ./customer_address, ./custom_options, ./downloadable, ./import, ./tmp, ./captcha,
     ./catalog/product/cache, "./.thumbs*"]
