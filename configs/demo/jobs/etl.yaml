# A graph with a fan-out. The parameters "outage" make the first two attempts of partner-export
# fail, so the run fails, and a rerun repairs it.
name: etl
schedule: "*/2 * * * *"
overlap: queue
tasks:
  - { name: orders, command: "sleep 1; echo 18342 rows" }
  - { name: customers, command: "sleep 0.6; echo 2210 rows" }
  - name: validate
    depends_on: [ orders, customers ]
    command: sleep 0.5; printf 'eu\nus\napac\n' > "$TROUPE_ITEMS_FILE"; echo valid
  - { name: transform, depends_on: validate, for_each: validate, command: 'sleep 2; echo "$TROUPE_ITEM done"' }
  - name: partner-export
    depends_on: validate
    max_attempts: 2
    command: |
      sleep 1
      if [ "$TROUPE_PARAMETERS" = outage ] && [ "$TROUPE_ATTEMPT" -le 2 ]; then
        echo "upload failed: 503 Service Unavailable" >&2
        exit 1
      fi
      echo uploaded
  - { name: load, depends_on: transform, command: "sleep 20; echo 20552 rows" }
  - { name: statistics, depends_on: transform, command: "sleep 1.5; echo refreshed" }
  - { name: report, depends_on: [ load, statistics ], command: "sleep 1; echo sent" }
  - { name: notify-partner, depends_on: partner-export, command: "echo notified" }
