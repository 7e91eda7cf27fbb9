# Scrapes a secure three-node cluster. Put two files beside this one:
#
#     hone token create prometheus --role viewer > hone.token
#     hone cluster ca > hone-ca.pem
#
# For a server without tokens, remove scheme, authorization and tls_config.
global:
  scrape_interval: 15s
rule_files: [alerts.yaml]
scrape_configs:
  - job_name: hone
    scheme: https
    authorization: {credentials_file: hone.token}
    tls_config: {ca_file: hone-ca.pem}
    static_configs:
      - targets: ["n1:7070", "n2:7070", "n3:7070"]
