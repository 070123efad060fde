#!/bin/bash
# Runs Alertmanager with the configuration beside this script. `provision alert test` runs it too.
# Alertmanager logs a webhook's URL when delivery fails, so everything but the server's name is removed from URLs.
exec /usr/bin/prometheus-alertmanager --config.file="${0%/*}/alertmanager.yml" --log.level=warn "$@" \
  2> >(exec sed -uE 's#(https?://)([^/?@ "\\]*@)?([^/? "\\]+)[^ "\\]*#\1\3#g' >&2)
