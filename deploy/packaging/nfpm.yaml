# The deb and rpm, built by make packages. The Makefile sets the variables; binaries and manual pages are in target/stage.
name: nactor
arch: ${ARCH}
platform: linux
version: ${VERSION}
section: net
maintainer: ${MAINTAINER}
description: |
  A drop-in replacement for the Nacos server.
  Service discovery and configuration management for existing Nacos clients.
license: Apache-2.0
contents:
  - src: target/stage/usr
    dst: /usr
    type: tree
  - src: conf/application.properties
    dst: /etc/nactor/application.properties
    type: config|noreplace
  - src: conf/cluster.conf.example
    dst: /etc/nactor/cluster.conf.example
  - src: deploy/packaging/files/nactor.default
    dst: /etc/default/nactor
    type: config|noreplace
scripts:
  postinstall: deploy/packaging/files/postinstall.sh
  preremove: deploy/packaging/files/preremove.sh
overrides:
  deb:
    depends: [passwd]
  rpm:
    depends: [shadow-utils]
