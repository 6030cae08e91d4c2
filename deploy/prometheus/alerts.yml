# Alert rules for Kilocam; docs/how-to/monitoring.md explains them.
# They expect one scrape job for each installation, with "kilocam" in its name.
# critical: footage is being lost, or soon will be. warning: it can wait until the morning.
groups:
  - name: kilocam-recording
    rules:
      - alert: KilocamNoRecorder
        expr: |
          count by (job, namespace) (up{job=~".*kilocam.*"})
          unless count by (job, namespace) (kilocam_recorder_cameras)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: No recorder of {{ $labels.job }} reports.
          description: Probably nothing is recorded. Check that Kilocam runs, and read its log.
      - alert: KilocamMostCamerasDown
        expr: |
          sum by (job, namespace, instance) (kilocam_recorder_cameras_recording)
          < sum by (job, namespace, instance) (kilocam_recorder_cameras) / 2
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} records less than half of its cameras."
          description: Check the network between this machine and the cameras.
      - alert: KilocamCamerasDown
        expr: |
          sum by (job, namespace) (kilocam_recorder_cameras - kilocam_recorder_cameras_recording) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Cameras without footage: {{ $value }}."
          description: "`kilocam camera list` shows which, and why."
      - alert: KilocamDiskFailed
        expr: kilocam_recorder_disk_failed == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Disk {{ $labels.disk }} of {{ $labels.instance }} cannot be written.
          description: The log names the path and the cause. Mount or replace the disk.
      - alert: KilocamFootageDropped
        expr: increase(kilocam_recorder_dropped_pieces_total[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} lost footage that disk {{ $labels.disk }} did not take."
          description: "`kilocam doctor` measures the disk. Use a faster one, or more disks."
      - alert: KilocamRecorderOverloaded
        expr: avg_over_time(kilocam_recorder_lag_seconds[5m]) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.process }} of {{ $labels.instance }} reads its cameras late."
          description: Raise machine.recorders, or add a machine.
      - alert: KilocamRetentionShort
        expr: max by (job, namespace, instance) (kilocam_retention_short) == 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} deletes footage earlier than the rules say, or soon will."
          description: Add disk space, raise storage.max_size, or shorten the retention.

  - name: kilocam-machines
    rules:
      - alert: KilocamMachineAway
        expr: max by (job, namespace, machine) (kilocam_machine_away) == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Machine {{ $labels.machine }} is away.
          description: >-
            Other machines record its cameras, and its footage without a copy cannot be played.
            Start it, or run `kilocam machine remove {{ $labels.machine }}` if it is gone for good.
      - alert: KilocamCamerasWithoutMachine
        expr: max by (job, namespace) (kilocam_machine_unplaced_cameras) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Cameras that no machine can record: {{ $value }}."
          description: Start a recorder with the labels of these cameras, or resume a drained one.
      - alert: KilocamMachineProblem
        expr: max by (job, namespace, machine) (kilocam_machine_problems) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Machine {{ $labels.machine }} has a problem, such as a wrong clock.
          description: "`kilocam machine list` shows the cause and the remedy."
      - alert: KilocamFootageUnreachable
        expr: |
          max by (job, namespace, instance) (kilocam_footage_unreachable_machines) > 0
          unless on (job, namespace) kilocam_machine_away == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot read the footage of a machine that runs."
          description: Check the network to the port of machine.listen, 8001 by default.
      - alert: KilocamTargetDown
        expr: up{job=~".*kilocam.*"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer Prometheus."
          description: Check the machine, and its setting metrics.listen.
      - alert: KilocamProcessNotReady
        expr: kilocam_supervisor_ready == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.child }} of {{ $labels.instance }} does not work."
          description: Often the database is down. The log of this machine says what it waits for.
      - alert: KilocamProcessRestarts
        expr: increase(kilocam_supervisor_restarts_total[30m]) > 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.child }} of {{ $labels.instance }} is replaced again and again."
          description: The log of this machine says why. Check its memory, too.
      - alert: KilocamQueueDown
        expr: min by (job, namespace, instance) (kilocam_bus_connected) == 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has no connection to the queue."
          description: Recording continues, but analysis and fail-over wait. Check NATS.
      - alert: KilocamShardDown
        expr: min by (job, namespace, shard) (kilocam_shard_up) == 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "The database shard {{ $labels.shard }} cannot be used."
          description: Its tenants are recorded, but their events wait. Run `kilocam doctor`.
      - alert: KilocamShardFull
        expr: max by (job, namespace, shard) (kilocam_shard_size_bytes / kilocam_shard_max_bytes) > 0.9
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The database shard {{ $labels.shard }} is nearly full."
          description: Run `kilocam tenant move`, or raise its max_bytes.

  - name: kilocam-object-store
    rules:
      - alert: KilocamStoreDown
        expr: kilocam_store_up == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot use the object store."
          description: Footage stays on the disks meanwhile. The log names the cause.
      - alert: KilocamCopiesLate
        expr: kilocam_store_lag_seconds > 3600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Footage of {{ $labels.instance }} has waited over an hour for its copy.
          description: The object store is down, or slower than the cameras.
      - alert: KilocamFootageLostWithoutCopy
        expr: increase(kilocam_store_lost_files_total[30m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} deleted footage that had no copy yet."
          description: Its disk is full. Repair the object store, or add disk space.

  - name: kilocam-services
    rules:
      - alert: KilocamNoAnalysis
        expr: |
          sum by (job, namespace) (kilocam_recorder_cameras_recording) > 0
          unless count by (job, namespace) (kilocam_analyse_backlog_windows)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: No process of {{ $labels.job }} analyses footage.
          description: There are no events and no notifications. Read the log of the analysts.
      - alert: KilocamAnalysisLate
        expr: max by (job, namespace) (kilocam_analyse_lag_seconds) > 300
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Footage waits over five minutes for its analysis.
          description: Add analysts. Windows that wait for an hour are skipped.
      - alert: KilocamOutputLate
        expr: max by (job, namespace, stream) (kilocam_streams_behind_seconds) > 600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Events wait over ten minutes for output {{ $labels.stream }}.
          description: Check its receiver. The events are delivered when it is back.
      - alert: KilocamApiErrors
        expr: |
          sum by (job, namespace) (rate(kilocam_api_requests_total{status=~"5.."}[5m]))
          > 0.05 * sum by (job, namespace) (rate(kilocam_api_requests_total[5m]))
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: More than 5 % of the requests to the API fail.
          description: Read the log of the API servers, and check the database.
