#!/usr/bin/env bash
# Builds a deb and an rpm for this machine's architecture. make packages sets VERSION and SOURCE_DATE_EPOCH.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
export ARCH MAINTAINER VERSION
ARCH=$(go env GOARCH)
MAINTAINER=${MAINTAINER:-The Nactor project <nactor@localhost>}
rm -rf target/stage
make --no-print-directory install DESTDIR="$PWD/target/stage" PREFIX=/usr
install -D -m 644 deploy/packaging/files/nactor.service target/stage/usr/lib/systemd/system/nactor.service
mkdir -p target/dist
for kind in deb rpm; do
    go run github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.49.1 package --config deploy/packaging/nfpm.yaml --packager "$kind" --target target/dist
done
