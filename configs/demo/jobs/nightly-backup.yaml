name: nightly-backup
schedule: "0 3 * * *"
timezone: Europe/Berlin
tasks:
  - { name: dump, command: "sleep 1; echo 1.2 GiB" }
  - { name: upload, depends_on: dump, labels: ssd, command: "sleep 1; echo stored" }
