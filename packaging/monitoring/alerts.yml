# SPDX-License-Identifier: Apache-2.0
#
# Alert rules for Prometheus; see docs/admin/monitoring.md. They need the labels `cluster` and `mesos_daemon`,
# as prometheus.yml sets them.
groups:
  - name: meseta-troubles
    rules:
      # One alert for each kind, with the kind's own severity. The daemons have waited already, so there is no `for`.
      # Each daemon counts, since no master may lead. The leader has the whole list, and thus the highest number.
      # A missed scrape ends all series of its target, so the last ones count for two more minutes then.
      # They only keep an alert that fires, since some of them had ended before.
      - alert: MesetaTrouble
        expr: >-
          max by (cluster, severity, part, kind) (mesos_troubles_of_kind{severity!="unknown"}
          or (last_over_time(mesos_troubles_of_kind{severity!="unknown"}[2m]) and on (job, instance) up == 0
          and on (cluster, severity, part, kind) ALERTS{alertname="MesetaTrouble"})) > 0
        annotations:
          summary: 'Cluster {{ $labels.cluster }} has the problem {{ $labels.kind }}{{ if gt $value 1.0 }} {{ $value }} times{{ end }}.'
          description: >-
            `mesos status` says what it concerns, and what helps.
            {{- with printf "topk(5, mesos_troubles_of_kind{cluster=%q,kind=%q})" $labels.cluster $labels.kind | query | sortByLabel "instance" }}
            Among those that report it:{{ range . }}
            {{ .Labels.mesos_daemon }} {{ .Labels.instance }}.{{ end }}{{ end }}

      # The alert above stays the same while its number rises, so a standing trouble would hide each later one of its kind.
      - alert: MesetaTroubleGrows
        expr: >-
          max by (cluster, severity, part, kind) (max_over_time(mesos_troubles_of_kind{severity!="unknown"}[2m]))
          > max by (cluster, severity, part, kind) (max_over_time(mesos_troubles_of_kind{severity!="unknown"}[2m] offset 10m))
        annotations:
          summary: 'Cluster {{ $labels.cluster }} has the problem {{ $labels.kind }} more often than before: {{ $value }} times.'
          description: '`mesos status` says what it concerns, and what helps.'

      # A standby never has the whole list, so only the leader counts.
      - alert: MesetaStatusUnknown
        expr: >-
          max by (cluster, part, kind) ((mesos_troubles_of_kind{severity="unknown"}
          or (last_over_time(mesos_troubles_of_kind{severity="unknown"}[2m]) and on (job, instance) up == 0))
          and on (job, instance) last_over_time(mesos_master_elected[2m]) == 1)
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'Cluster {{ $labels.cluster }} may have problems that nobody sees: {{ $labels.kind }}.'
          description: '`mesos status` says what is not known, and what helps.'

  # What a daemon cannot say of itself.
  - name: meseta-daemons
    rules:
      - alert: MesetaNoLeader
        expr: count by (cluster) (up{mesos_daemon="master"}) unless on (cluster) mesos_master_elected == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'No master of cluster {{ $labels.cluster }} leads and answers Prometheus.'
          description: Without a leader no task starts. Start a quorum of the masters. `mesos status` says which are down.

      - alert: MesetaNoServiceLeader
        expr: >-
          count by (cluster) (up{mesos_daemon="service"})
          unless on (cluster) marathon_leader == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'No mesos-marathon of cluster {{ $labels.cluster }} leads and answers Prometheus.'
          description: Without a leader no app is repaired, and no job starts. Start a quorum of the replicas of mesos-marathon. `mesos status` says which are down.

      - alert: MesetaSeveralLeaders
        expr: sum by (cluster) (mesos_master_elected) > 1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: '{{ $value }} masters of cluster {{ $labels.cluster }} lead.'
          description: >-
            Give all masters of a cluster the same --masters or --zk. If these are different clusters, give each its own label `cluster`.
            List each master only once.

      - alert: MesetaDaemonDown
        expr: up{mesos_daemon=~"master|service"} == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: 'The {{ $labels.mesos_daemon }} {{ $labels.instance }} of cluster {{ $labels.cluster }} does not answer Prometheus.'
          description: Start it. If it runs, Prometheus' page of targets has the cause, such as a wrong login or an old ca.pem.

      # Only the master knows whether an absence is planned. If it is not, MesetaTrouble fires too.
      - alert: MesetaAgentDown
        expr: up{mesos_daemon="agent"} == 0
        for: 5m
        labels:
          severity: info
        annotations:
          summary: 'The agent {{ or $labels.node $labels.instance }} of cluster {{ $labels.cluster }} does not answer Prometheus.'
          description: Start it, unless that is planned. If it runs, Prometheus' page of targets has the cause.

      # systemd starts a daemon again so quickly that it is seldom seen down. For agents, there is the trouble agent_flaps.
      - alert: MesetaDaemonRestarts
        expr: (resets(mesos_master_uptime_seconds[15m]) or resets(marathon_uptime_seconds[15m])) >= 5
        labels:
          severity: warning
        annotations:
          summary: 'The {{ $labels.mesos_daemon }} {{ $labels.instance }} of cluster {{ $labels.cluster }} restarts again and again.'
          description: Its log says why it ends.

      - alert: MesetaNotScraped
        expr: absent(up{mesos_daemon="master"})
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Prometheus knows no master, so it cannot tell that one is down.
          description: Give the targets the label `mesos_daemon`, as the example prometheus.yml does.
