# SPDX-License-Identifier: Apache-2.0
#
# Prometheus for a secure cluster; see docs/admin/monitoring.md. List all your masters and services, by the addresses
# with which they have joined. The secret is that of `mesos logins add prometheus --role=viewer`.
# The rules and the dashboard need the labels. The names of the jobs are free.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - /usr/share/meseta/monitoring/alerts.yml

scrape_configs:
  - job_name: mesos-master
    scheme: https
    tls_config: {ca_file: /var/lib/mesos-member/ca.pem}
    basic_auth: {username: prometheus, password_file: /etc/prometheus/meseta-secret}
    static_configs:
      - targets: ['192.0.2.1:5050', '192.0.2.2:5050', '192.0.2.3:5050']
        labels: {cluster: main, mesos_daemon: master}

  - job_name: mesos-agent
    scheme: https
    tls_config: &ca {ca_file: /var/lib/mesos-member/ca.pem}
    basic_auth: &login {username: prometheus, password_file: /etc/prometheus/meseta-secret}
    # The masters list the agents.
    http_sd_configs:
      - {url: 'https://192.0.2.1:5050/metrics/targets', tls_config: *ca, basic_auth: *login}
      - {url: 'https://192.0.2.2:5050/metrics/targets', tls_config: *ca, basic_auth: *login}
      - {url: 'https://192.0.2.3:5050/metrics/targets', tls_config: *ca, basic_auth: *login}
    relabel_configs:
      - {target_label: cluster, replacement: main}

  # Leave this job out if the cluster has no mesos-marathon.
  - job_name: mesos-marathon
    scheme: https
    tls_config: {ca_file: /var/lib/mesos-member/ca.pem}
    basic_auth: {username: prometheus, password_file: /etc/prometheus/meseta-secret}
    metrics_path: /metrics/prometheus
    static_configs:
      - targets: ['192.0.2.1:8080', '192.0.2.2:8080', '192.0.2.3:8080']
        labels: {cluster: main, mesos_daemon: service}
    # These old names have twins. Leave this out if your own dashboards use them.
    metric_relabel_configs:
      - source_labels: [__name__]
        regex: marathon_(apps_active|deployments_active|uptime|tasks_launched|tasks_ended|members_(voters|sound_voters))_(gauge|counter).*
        action: drop
