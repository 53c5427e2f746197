# The deb and the rpm: make packages. The Makefile sets the variables; the programs and pages are in target/stage.
name: nactor
arch: ${ARCH}
platform: linux
version: ${VERSION}
section: net
maintainer: ${MAINTAINER}
description: |
  A server that takes the place of Nacos.
  Applications keep their Nacos clients: a registry of services and a store of configurations.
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
