# The test sets servers, registry, tenant, ip, the ports and any credentials as system properties.
spring:
  config.import: optional:nacos:${spring.application.name}.yaml
  mvc.servlet.load-on-startup: 1
  cloud:
    nacos:
      server-addr: ${servers}
      username: ${nacosUser:}
      password: ${nacosPassword:}
      config.namespace: ${tenant}
      discovery:
        namespace: ${tenant}
        ip: ${ip}
        graceful-shutdown-wait-time: 2000
    loadbalancer.cache.enabled: false # its 35 s would hide what the server does
server:
  port: ${webPort}
  shutdown: graceful
management:
  endpoints.web.exposure.include: serviceregistry
  endpoint.serviceregistry.access: unrestricted
dubbo:
  application:
    name: ${spring.application.name}-rpc
    qos-port: ${qosPort}
  registry:
    address: ${registry}
    timeout: 30000
  config-center:
    address: ${registry}
    timeout: 30000
  protocol:
    name: dubbo
    host: ${ip}
    port: ${rpcPort}
  metrics.enable-collector-sync: false
  provider.warmup: 1 # with equal weights, a few calls show which providers the consumer knows
  consumer.timeout: 8000
