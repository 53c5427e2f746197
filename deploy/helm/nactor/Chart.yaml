apiVersion: v2
name: nactor
description: Service discovery and configuration management; a drop-in replacement for Nacos servers
type: application
version: 0.10.0
appVersion: 0.10.0
kubeVersion: ">=1.21.0-0"
keywords: [nacos, service-discovery, configuration]
