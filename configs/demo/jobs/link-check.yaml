# A frequent job that fails now and then.
name: link-check
schedule: "@every 10s"
tasks:
  - name: check
    max_attempts: 1
    command: |
      sleep 1
      if [ $(($(date +%s) % 7)) = 0 ]; then echo "2 links are broken" >&2; exit 1; fi
      echo all links work
