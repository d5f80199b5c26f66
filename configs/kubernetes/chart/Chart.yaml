apiVersion: v2
name: troupe
description: A Troupe ensemble with observers, scheduler workers and backups
type: application
version: 0.9.0
appVersion: 0.9.0
kubeVersion: ">=1.27.0-0"
