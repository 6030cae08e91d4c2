apiVersion: v2
name: kilocam
description: Records and analyses camera fleets. It uses your Postgres, NATS and object store.
type: application
version: 0.6.0-dev0
appVersion: "0.6.0.dev0"
kubeVersion: ">=1.28.0-0"
