# SPDX-License-Identifier: Apache-2.0
#
# For `promtool test rules`. Most cases ask for all alerts that fire, so they also show that no other does.
rule_files: [../../../packaging/monitoring/alerts.yml]
evaluation_interval: 1m

tests:
  - name: A trouble that two daemons report is one alert, and ends with them. A standby is no trouble.
    interval: 1m
    input_series:
      - {series: 'up{cluster="a",mesos_daemon="master",instance="m1"}', values: 1x30}
      - {series: 'mesos_master_elected{cluster="a",instance="m1"}', values: 1x30}
      - {series: 'mesos_master_elected{cluster="a",instance="m2"}', values: 0x30}
      - {series: 'mesos_troubles{cluster="a",instance="m1"}', values: 0x30}
      - {series: 'mesos_troubles_of_kind{cluster="a",instance="m2",severity="unknown",part="master",kind="master_stands_by"}', values: 1x30}
      - series: 'mesos_troubles_of_kind{cluster="a",mesos_daemon="master",instance="m1",severity="critical",part="agent",kind="agent_disk_full"}'
        values: _ 2 2 stale
      - series: 'mesos_troubles_of_kind{cluster="a",mesos_daemon="agent",instance="a1",severity="critical",part="agent",kind="agent_disk_full"}'
        values: _ 1 1 stale
    alert_rule_test:
      - eval_time: 1m
        alertname: MesetaTrouble
        exp_alerts:
          - exp_labels: {cluster: a, severity: critical, part: agent, kind: agent_disk_full}
            exp_annotations:
              summary: Cluster a has the problem agent_disk_full 2 times.
              description: '`mesos status` says what it concerns, and what helps. Among those that report it: agent a1. master m1.'
    promql_expr_test:
      - {expr: ALERTS, eval_time: 3m}
      - {expr: ALERTS, eval_time: 30m}

  - name: A second trouble of a kind begins an alert of its own, which ends by itself.
    interval: 1m
    input_series:
      - {series: 'mesos_troubles_of_kind{cluster="a",instance="m1",severity="critical",part="app",kind="app_down_crashes"}', values: 1x19 2x20}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertname="MesetaTroubleGrows"}[1h])', eval_time: 19m}
      - {expr: 'count(ALERTS{alertname="MesetaTroubleGrows",alertstate="firing"})', eval_time: 20m, exp_samples: [{labels: '{}', value: 1}]}
      - {expr: 'ALERTS{alertname="MesetaTroubleGrows"}', eval_time: 31m}

  - name: A missed scrape ends no alert, and restarts no wait.
    interval: 1m
    input_series:
      - {series: 'up{cluster="a",mesos_daemon="master",instance="m1"}', values: 1x14 0 1x10}
      - {series: 'mesos_master_elected{cluster="a",instance="m1"}', values: 1x14 stale 1x10}
      - {series: 'mesos_troubles{cluster="a",instance="m1"}', values: 1x14 stale 1x10}
      - {series: 'mesos_troubles_of_kind{cluster="a",instance="m1",severity="warning",kind="agent_unreachable"}', values: 1x14 stale 1x10}
      - {series: 'mesos_troubles_of_kind{cluster="a",instance="m1",severity="unknown",kind="agents_unreported"}', values: 1x14 stale 1x10}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="MesetaTrouble"}', value: 1}
          - {labels: '{alertname="MesetaStatusUnknown"}', value: 1}

  - name: A daemon that stops keeps its troubles, but revives none that had ended.
    interval: 30s
    input_series:
      - {series: 'up{cluster="a",instance="m1"}', values: 1x4 0x4}
      - {series: 'mesos_troubles_of_kind{cluster="a",instance="m1",severity="warning",kind="service_down"}', values: 1x3 stale}
      - {series: 'mesos_troubles_of_kind{cluster="a",instance="m1",severity="warning",kind="door_down"}', values: 1x4 stale}
    alert_rule_test:
      - eval_time: 3m
        alertname: MesetaTrouble
        exp_alerts:
          - exp_labels: {cluster: a, severity: warning, kind: door_down}
            exp_annotations:
              summary: Cluster a has the problem door_down.
              description: '`mesos status` says what it concerns, and what helps.'

  - name: A failover raises nothing. The leader of one cluster does not hide that another has none.
    interval: 1m
    input_series:
      - {series: 'up{cluster="a",mesos_daemon="master",instance="m1"}', values: 1 0 1x10}
      - {series: 'mesos_master_elected{cluster="a",instance="m1"}', values: 1 stale 1x10}
      - {series: 'up{cluster="b",mesos_daemon="master",instance="m2"}', values: 1x10}
      - {series: 'mesos_master_elected{cluster="b",instance="m2"}', values: 1 1 1 0x7}
      - {series: 'up{cluster="a",mesos_daemon="service",instance="s1"}', values: 1x10}
      - {series: 'marathon_leader{cluster="a",instance="s1"}', values: 1 0 1x10}
      - {series: 'up{cluster="b",mesos_daemon="service",instance="s2"}', values: 1x10}
      - {series: 'marathon_leader{cluster="b",instance="s2"}', values: 1 1 1 0x7}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[1h])', eval_time: 3m}
      - expr: count by (alertname, cluster, severity) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples:
          - {labels: '{alertname="MesetaNoLeader",cluster="b",severity="critical"}', value: 1}
          - {labels: '{alertname="MesetaNoServiceLeader",cluster="b",severity="critical"}', value: 1}

  - name: All daemons are down, so no metric is left.
    interval: 1m
    input_series:
      - {series: 'up{cluster="a",mesos_daemon="master",instance="m1"}', values: 0x10}
      - {series: 'up{cluster="a",mesos_daemon="service",instance="s1"}', values: 0x10}
      - {series: 'up{cluster="a",mesos_daemon="agent",instance="a1"}', values: 0x10}
      - {series: 'up{job="other"}', values: 0x10}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="MesetaNoLeader",severity="critical"}', value: 1}
          - {labels: '{alertname="MesetaNoServiceLeader",severity="critical"}', value: 1}
          - {labels: '{alertname="MesetaDaemonDown",severity="warning"}', value: 2}
          - {labels: '{alertname="MesetaAgentDown",severity="info"}', value: 1}

  - name: What stays unknown alerts.
    interval: 1m
    input_series:
      - {series: 'up{cluster="a",mesos_daemon="master",instance="m1"}', values: 1x20}
      - {series: 'mesos_master_elected{cluster="a",instance="m1"}', values: 1x20}
      - {series: 'mesos_troubles{cluster="a",instance="m1"}', values: 1x20}
      - {series: 'mesos_troubles_of_kind{cluster="a",instance="m1",severity="unknown",part="service",kind="service_unreported"}', values: 1x20}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 14m}
      - expr: count by (alertname, cluster, kind) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="MesetaStatusUnknown",cluster="a",kind="service_unreported"}', value: 1}

  - name: Two masters lead. A master and a service restart again and again, and another master twice.
    interval: 1m
    input_series:
      - {series: 'up{cluster="a",mesos_daemon="master",instance="m1"}', values: 1x10}
      - {series: 'mesos_master_elected{cluster="a",instance="m1"}', values: 1x10}
      - {series: 'mesos_master_elected{cluster="a",instance="m2"}', values: 1x10}
      - {series: 'mesos_master_uptime_seconds{instance="m1"}', values: 70 10 70 10 70 10 70 10 70 10 70}
      - {series: 'mesos_master_uptime_seconds{instance="m2"}', values: 70 10 70 10+60x7}
      - {series: 'marathon_uptime_seconds{instance="s1"}', values: 70 10 70 10 70 10 70 10 70 10 70}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="MesetaSeveralLeaders"}', value: 1}
          - {labels: '{alertname="MesetaDaemonRestarts",instance="m1"}', value: 1}
          - {labels: '{alertname="MesetaDaemonRestarts",instance="s1"}', value: 1}

  - name: The targets lack the labels.
    interval: 1m
    input_series:
      - {series: 'up{job="mesos",instance="m1"}', values: 1x10}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="MesetaNotScraped"}', value: 1}
