#!/usr/bin/env bash
# Copies the manual into a directory, as DIR/docs and DIR/CHANGELOG.md. Error messages and help
# name its pages by their paths, so everything that ships the binary ships this too.
set -euo pipefail
mkdir -p "${1:?usage: deploy/packaging/docs.sh DIR}"
to=$(cd "$1" && pwd)
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
find CHANGELOG.md docs -type f ! -name '*.go' | while read -r file; do
    install -d "$to/$(dirname "$file")"
    install -m 644 "$file" "$to/$file"
done
