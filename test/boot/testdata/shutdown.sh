#!/bin/bash
# Behaves like the shutdown.sh of Nacos: it signals the Java of its home, and does not wait.
home=$(cd "$(dirname "$0")/.." && pwd)
pkill -f "java .*$home/target/.* nacos[.]nacos" || exit 255
