name: Kilocam
slug: kilocam
description: Records your cameras, notices visitors, and answers questions with footage
# The workflow replaces these two.
image: localhost/kilocam
version: latest-home-assistant
arch: [aarch64, amd64]
# The image has tini.
init: false
# Kilocam stops its processes in order, the database last. Then the copy for backups is renewed.
timeout: 300
ingress: true
ingress_port: 8000
# Otherwise the Supervisor holds an imported video in memory.
ingress_stream: true
panel_admin: false
panel_icon: mdi:cctv
panel_title: Kilocam
services: ["mqtt:want"]
map:
  - { type: media, read_only: false }
  - { type: app_config, read_only: true }
video: true
tmpfs: true
ulimits:
  nofile: 65536
ports:
  8443/tcp: null
  8554/tcp: null
# Recording goes on during a backup, which takes a copy in place of the live data. The copy stays,
# because the Supervisor skips `backup_pre` while the add-on is stopped.
backup: hot
backup_pre: python /opt/kilocam/home_assistant.py backup
backup_exclude: ["*_kilocam/data", "*_kilocam/cache"]
options:
  mqtt: true
  pictures: true
  switches: false
schema:
  mqtt: bool
  pictures: bool
  switches: bool
  max_size: match(^\d+ ?[GT]i?B$)?
