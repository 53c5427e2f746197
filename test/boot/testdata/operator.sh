# shellcheck shell=bash
# The vocabulary of the commands that tests run on a machine.

# unit LINE...: enables nacos.service with these lines in its [Service].
unit() {
    printf '%s\n' '[Service]' "$@" '[Install]' WantedBy=multi-user.target >/etc/systemd/system/nacos.service
    systemctl enable --quiet nacos
}

# program LINE...: enables supervisord, with these lines for its program nacos.
program() {
    printf '%s\n' '[program:nacos]' "$@" >/etc/supervisor/conf.d/nacos.conf
    ln -sf /lib/systemd/system/supervisor.service /etc/systemd/system/multi-user.target.wants
}

# script FILE LINE...: writes a shell script.
script() {
    printf '%s\n' '#!/bin/sh' "${@:2}" >"$1"
    chmod +x "$1"
}

# edit EXPRESSION: changes startup.sh with sed, and fails if that has no effect.
edit() {
    local file=/opt/nacos/bin/startup.sh before
    before=$(<$file)
    sed -i -E "$1" $file
    [ "$(<$file)" != "$before" ]
}

edit_mode() { edit 's/^export MODE=.*/export MODE="standalone"/'; }

# edit_foreground [exec]: the script waits for Java, or becomes it.
edit_foreground() { edit "s/nohup (.*) &$/${1:-} \1/"; }

# edit_option KEY: moves a setting from application.properties to Java's options.
edit_option() {
    local file=/opt/nacos/conf/application.properties
    edit "2i JAVA_OPT='-D$(grep "^$1=" $file)'"
    sed -i "/^$1=/d" $file
}
