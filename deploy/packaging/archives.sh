#!/usr/bin/env bash
# Builds an archive for each platform, such as linux/amd64 (default: all), and a checksum file. The build is
# reproducible. make dist sets VERSION, SOURCE_DATE_EPOCH and LDFLAGS.
#
# An archive can be unpacked over a Nacos installation: it overwrites no configuration file.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
[ $# -gt 0 ] || set -- linux/amd64 linux/arm64 darwin/amd64 darwin/arm64 windows/amd64 windows/arm64
for tool in tar touch sha256sum; do
    if ! [[ $("$tool" --version 2>/dev/null) =~ GNU|coreutils ]]; then
        echo "make dist needs GNU $tool on the PATH. On macOS: brew install gnu-tar coreutils, and add their gnubin directories" >&2
        exit 1
    fi
done
if [[ $* == *windows* ]] && ! command -v zip >/dev/null; then
    echo "the archives for Windows need zip: install it, or name other platforms, as in SYSTEMS=linux/amd64" >&2
    exit 1
fi
out=$PWD/target/dist
stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT
mkdir -p "$out"
go run ./cmd/notices ./cmd/nactor ./cmd/nactor-bench >"$stage/NOTICES"

for system in "$@"; do
    os=${system%/*} tree=$stage/${system//\//-} name=nactor-$VERSION-${system//\//-}
    mkdir -p "$tree"/nacos/{bin,conf,target}
    program=nactor scripts='*.sh'
    [ "$os" != windows ] || program=nactor.exe scripts='*.cmd'
    GOOS=$os GOARCH=${system#*/} go build -ldflags "$LDFLAGS" -o "$tree/nacos/target/$program" ./cmd/nactor
    # The load generator, which works on Linux only.
    [ "$os" != linux ] || GOOS=$os GOARCH=${system#*/} go build -ldflags "$LDFLAGS" -o "$tree/nacos/target/" ./cmd/nactor-bench
    # shellcheck disable=SC2086 # a glob
    cp bin/$scripts "$tree/nacos/bin/"
    cp conf/application.properties "$tree/nacos/conf/application.properties.example"
    cp conf/cluster.conf.example "$tree/nacos/conf/"
    cp LICENSE "$stage/NOTICES" "$tree/nacos/target/"
    deploy/packaging/docs.sh "$tree/nacos"
    chmod -R u=rwX,go=rX "$tree" # regardless of the umask
    find "$tree" -exec touch -h -d "@$SOURCE_DATE_EPOCH" {} +
    if [ "$os" = windows ]; then
        rm -f "$out/$name.zip" # zip would add to it
        (cd "$tree" && find nacos | LC_ALL=C sort | TZ=UTC zip -q -X -@ "$out/$name.zip")
    else
        tar -C "$tree" --sort=name --owner=0 --group=0 --numeric-owner --format=ustar -cf - nacos | gzip -n9 >"$out/$name.tar.gz"
    fi
    rm -r "$tree"
done
# Include the archives of earlier runs for other platforms, but no other version and no rpm.
cd "$out"
shopt -s nullglob
sha256sum -- nactor-"$VERSION"-[a-z]*.{tar.gz,zip} | tee SHA256SUMS
