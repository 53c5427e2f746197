#!/usr/bin/env bash
# Runs logrotate as root on the logs of an unprivileged server.
# shellcheck source=test/deploy/lib.sh
. "$(dirname "$0")/lib.sh"
need logrotate
isolate

home=$work/home
install -d -o nobody "$home"
install target/nactor "$work"
setpriv --reuid nobody --regid nogroup --clear-groups "$work/nactor" server -m standalone --home "$home" >"$work/server.out" 2>&1 &
eventually ready 127.0.0.1:8848

count=0
audited() { # makes a change, which must be the only line of the audit log
    count=$((count + 1))
    request -o /dev/null 127.0.0.1:8848/nacos/v1/console/namespaces -d "customNamespaceId=n$count&namespaceName=n$count"
    [[ $(tr '\0' '?' <"$home/logs/audit.log") =~ ^20[^$'\n']*namespaceName=n${count}[^$'\n']*$ ]]
}
audited
for directive in create 'create 0640 root root' nocreate copytruncate; do
    step "$directive"
    printf '%s {\n rotate 2\n compress\n missingok\n %s\n}\n' "$home/logs/*.log" "$directive" >"$work/logrotate.conf"
    logrotate --force --state "$work/state" "$work/logrotate.conf"
    audited
done
step rm -r logs
mv "$home/logs" "$work/removed" # atomic, unlike rm, while the server may be creating files
rm -r "$work/removed"
audited
