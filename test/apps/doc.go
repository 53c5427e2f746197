// Package apps runs real Spring Cloud Alibaba and Dubbo applications through deployments and server
// faults, and counts their failed calls and late configs. It needs the build tag full, a JDK and Maven.
// Its flags point it at other servers, or have it replace a real Nacos cluster; see CONTRIBUTING.md.
package apps
