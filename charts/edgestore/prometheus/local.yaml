# Scrapes the three replicas of "npm start". For replicas on other machines, replace the targets, and give
# each store a job of its own.
global:
  scrape_interval: 5s
  evaluation_interval: 5s

rule_files: [../rules/edgestore.yaml]

scrape_configs:
  - job_name: edgestore
    static_configs:
      - targets: ['127.0.0.1:2379', '127.0.0.1:22379', '127.0.0.1:32379']
