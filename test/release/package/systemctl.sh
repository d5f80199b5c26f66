#!/bin/sh
# Stands in for systemctl where systemd cannot run. The service is active while the file $starts
# exists, which has one line for each start since the last stop.
starts=/run/troupe-test-starts

case "$*" in
  *try-restart*troupe-zookeeper*) exit ;;  # That service never runs here.
esac
for word in "$@"; do
  case $word in
    start) [ -e $starts ] || echo start >$starts ;;
    restart) echo restart >>$starts ;;
    try-restart) [ ! -e $starts ] || echo restart >>$starts ;;
    stop) rm -f $starts ;;
    is-active) [ -e $starts ] ;;
    daemon-reload) ;;
    *) continue ;;
  esac
  exit
done
# The other commands only read or change files.
exec /bin/systemctl --root=/ "$@"
