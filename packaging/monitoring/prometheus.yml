# SPDX-License-Identifier: Apache-2.0
#
# Prometheus for an open cluster; see docs/admin/monitoring.md. List all your masters and services.
# The rules and the dashboard need the labels. The names of the jobs are free.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - /usr/share/meseta/monitoring/alerts.yml

scrape_configs:
  - job_name: mesos-master
    static_configs:
      - targets: ['m1:5050', 'm2:5050', 'm3:5050']
        labels: {cluster: main, mesos_daemon: master}

  - job_name: mesos-agent
    # The masters list the agents.
    http_sd_configs:
      - {url: 'http://m1:5050/metrics/targets'}
      - {url: 'http://m2:5050/metrics/targets'}
      - {url: 'http://m3:5050/metrics/targets'}
    relabel_configs:
      - {target_label: cluster, replacement: main}

  # Leave this job out if the cluster has no mesos-marathon.
  - job_name: mesos-marathon
    metrics_path: /metrics/prometheus
    static_configs:
      - targets: ['m1:8080', 'm2:8080', 'm3:8080']
        labels: {cluster: main, mesos_daemon: service}
    # These old names have twins. Leave this out if your own dashboards use them.
    metric_relabel_configs:
      - source_labels: [__name__]
        regex: marathon_(apps_active|deployments_active|uptime|tasks_launched|tasks_ended|members_(voters|sound_voters))_(gauge|counter).*
        action: drop
