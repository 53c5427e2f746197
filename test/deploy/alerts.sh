#!/usr/bin/env bash
# Evaluates deploy/monitoring/alerts.yaml with Prometheus's own tool.
# shellcheck source=test/deploy/lib.sh
. "$(dirname "$0")/lib.sh"
need promtool
promtool check rules deploy/monitoring/alerts.yaml
promtool test rules test/deploy/alerts.yaml
