openapi: 3.1.0
info:
  title: Nactor
  version: '1'
  summary: HTTP API of a Nacos 2.0-compatible server for service discovery and configuration management.
  description: |
    The Nacos 2.0.3 naming and config APIs, the upgrade operations, and Nactor's extensions.

    Parameters may also come in a body of type `application/x-www-form-urlencoded` or `multipart/form-data`,
    unless the method is GET; the query string takes precedence. A trailing slash is accepted.
    `docs/compatibility.md` lists the differences from Nacos.

    While in 1.X mode some responses use the v1 data model, and a 1.X node
    (`--as-version 1.4.2`) responds like Nacos 1.4.2: those forms are among the schemas.

    A request without permission gets 403, with the reason in `message`. `docs/authentication.md` describes authentication and permissions.
    A token goes into the header `Authorization: Bearer …`, or a parameter or header named `accessToken`.
servers:
- url: http://localhost:8848/nacos
tags:
- name: instances
  description: Instance registration and discovery.
- name: services
  description: Service management.
- name: catalog
  description: Service listings for consoles.
- name: health
  description: Health checks.
- name: operator
  description: Switches, and the state of the nodes.
- name: upgrade
  description: The two data models and the upgrade from 1.X to 2.0.
- name: configurations
  description: Config management and change notifications.
- name: rollouts
  description: Publishing in steps, and proposals. See docs/safe-config-changes.md.
- name: accounts
  description: Users, roles and permissions. Users are also served under `/v1/auth`, as in Nacos.
- name: console
  description: Namespaces, and probes for load balancers.
- name: core
  description: The nodes and their actors.
- name: connections
  description: Connected 2.x clients.
- name: v2
  description: |
    The v2 API of Nacos 2.2 to 2.5. Responses are `{"code":0,"message":"success","data":…}`. On error,
    `code` gives the kind and `data` the details. A token may also come in the header `accessToken`.
- name: v3
  description: |
    The v3 API of Nacos 3, with the envelope of the v2 API. `/v3/console` and `/v3/auth` are also served on
    `nactor.http.console-port`, without `/nacos`.
- name: targets
  description: Prometheus service discovery.
- name: refused
  description: Nacos endpoints that are not supported, and why.
paths:
  /v1/ns/instance:
    post:
      operationId: registerInstance
      tags: [instances]
      summary: Registers or re-registers an instance.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/ip'}
      - {$ref: '#/components/parameters/port'}
      - {$ref: '#/components/parameters/clusterName'}
      - {$ref: '#/components/parameters/weight'}
      - {$ref: '#/components/parameters/enabled'}
      - {$ref: '#/components/parameters/healthy'}
      - {$ref: '#/components/parameters/ephemeral'}
      - {$ref: '#/components/parameters/metadata'}
      responses:
        '200':
          description: Success.
          content:
            text/plain:
              schema: {type: string}
              example: ok
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
    delete:
      operationId: deregisterInstance
      tags: [instances]
      summary: Removes an instance; succeeds if it does not exist.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/ip'}
      - {$ref: '#/components/parameters/port'}
      - {$ref: '#/components/parameters/clusterName'}
      - {$ref: '#/components/parameters/ephemeral'}
      responses:
        '200':
          description: Success.
          content:
            text/plain:
              schema: {type: string}
              example: ok
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
    put:
      operationId: updateInstance
      tags: [instances]
      summary: Overrides the weight, enabled flag and metadata of an instance.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/ip'}
      - {$ref: '#/components/parameters/port'}
      - {$ref: '#/components/parameters/clusterName'}
      - {$ref: '#/components/parameters/weight'}
      - {$ref: '#/components/parameters/enabled'}
      - {$ref: '#/components/parameters/healthy'}
      - {$ref: '#/components/parameters/ephemeral'}
      - {$ref: '#/components/parameters/metadata'}
      responses:
        '200':
          description: Success.
          content:
            text/plain:
              schema: {type: string}
              example: ok
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
    patch:
      operationId: patchInstance
      tags: [instances]
      summary: Updates the overrides of an instance; omitted fields are unchanged.
      description: If the instance is registered as online, `enabled=true` leaves the online state to its application.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/ip'}
      - {$ref: '#/components/parameters/port'}
      - {$ref: '#/components/parameters/clusterName'}
      - {$ref: '#/components/parameters/weight'}
      - {$ref: '#/components/parameters/enabled'}
      - name: healthy
        in: query
        description: Health, in the v1 data model; ignored in v2.
        schema: {type: boolean}
      - {$ref: '#/components/parameters/metadata'}
      - name: keepSeconds
        in: query
        description: Nactor only, with `enabled=false`. Keeps the override for this long even if the instance goes. Rejected in 1.x mode.
        schema: {type: integer, minimum: 1, maximum: 31536000}
      - name: wholeHost
        in: query
        description: Nactor only, with `keepSeconds`. Also keeps the service's other instances at this IP offline, including later ones, until one of them is brought online.
        schema: {type: boolean, default: false}
      responses:
        '200':
          description: Success.
          content:
            text/plain:
              schema: {type: string}
              example: ok
        '400': {$ref: '#/components/responses/Invalid'}
        '404': {$ref: '#/components/responses/NotFound'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
    get:
      operationId: showInstance
      tags: [instances]
      summary: Returns an instance.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/ip'}
      - {$ref: '#/components/parameters/port'}
      - {$ref: '#/components/parameters/clusterName'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/InstanceDetail'}
        '400': {$ref: '#/components/responses/Invalid'}
        '404': {$ref: '#/components/responses/NotFound'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/instance/override:
    delete:
      operationId: resetInstance
      tags: [instances]
      summary: Removes the override of an instance, if it has one. The instance need not be registered. Nactor only.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/ip'}
      - {$ref: '#/components/parameters/port'}
      - {$ref: '#/components/parameters/clusterName'}
      - name: offlineOnly
        in: query
        description: Only undoes that an operator took the instance offline, as `nactor instance undrain` does.
        schema: {type: boolean, default: false}
      responses:
        '200':
          description: Success.
          content:
            text/plain:
              schema: {type: string}
              example: ok
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/instance/list:
    get:
      operationId: listInstances
      tags: [instances]
      summary: Lists the instances of a service. The list is empty for an unknown service.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/clusters'}
      - {$ref: '#/components/parameters/healthyOnly'}
      - name: clientIP
        in: query
        description: Address for UDP pushes. Must be the client's own.
        schema: {type: string}
      - name: udpPort
        in: query
        description: Port for UDP pushes; 0 disables them.
        schema: {type: integer}
      - name: app
        in: query
        description: Name of the client, shown among the subscribers.
        schema: {type: string}
      - name: isCheck
        in: query
        description: A 1.X node returns an empty object if the service has instances.
        schema: {type: boolean, default: false}
      - name: env
        in: query
        description: Echoed by a 1.X node.
        schema: {type: string}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                oneOf:
                - {$ref: '#/components/schemas/InstanceList'}
                - {$ref: '#/components/schemas/InstanceListBy1X'}
                - {$ref: '#/components/schemas/InstanceList142'}
                - {$ref: '#/components/schemas/Nothing'}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/instance/beat:
    put:
      operationId: beat
      tags: [instances]
      summary: Sends a heartbeat.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - name: ip
        in: query
        description: Address of the instance, unless it is in `beat`.
        schema: {type: string}
        example: 10.0.0.5
      - name: port
        in: query
        description: Port of the instance, unless it is in `beat`.
        schema: {type: integer}
        example: 8080
      - {$ref: '#/components/parameters/clusterName'}
      - name: beat
        in: query
        description: The instance as JSON. If set, an unknown instance is registered.
        schema: {type: string}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Beat'}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/instance/metadata/batch:
    put:
      operationId: putMetadata
      tags: [instances]
      summary: Sets metadata on several instances.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/batchMetadata'}
      - {$ref: '#/components/parameters/instances'}
      - name: consistencyType
        in: query
        description: '`ephemeral` or `persist`. In 1.X mode, selects all instances of this kind; without it and `instances`, none is selected. Ignored otherwise.'
        schema: {type: string}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Updated'}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
    delete:
      operationId: removeMetadata
      tags: [instances]
      summary: Removes metadata from many instances.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/batchMetadata'}
      - {$ref: '#/components/parameters/instances'}
      - name: consistencyType
        in: query
        description: '`ephemeral` or `persist`. In 1.X mode, selects all instances of this kind; without it and `instances`, none is selected. Ignored otherwise.'
        schema: {type: string}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Updated'}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/instance/statuses:
    get:
      operationId: instanceStatuses
      tags: [instances]
      summary: Returns the health of each instance.
      parameters:
      - name: key
        in: query
        description: '`namespace##group@@name`.'
        required: true
        schema: {type: string}
        example: public##DEFAULT_GROUP@@orders
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ips:
                    type: array
                    items: {type: string, description: '`ip:port_healthy`'}
                required: [ips]
                additionalProperties: false
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/service:
    post:
      operationId: createService
      tags: [services]
      summary: Creates a service.
      parameters:
      - name: serviceName
        in: query
        description: The service, as `group@@name`, or as `name` together with `groupName`.
        required: true
        schema: {type: string}
        example: new
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/protectThreshold'}
      - {$ref: '#/components/parameters/metadata'}
      - {$ref: '#/components/parameters/selector'}
      responses:
        '200':
          description: Success.
          content:
            text/plain:
              schema: {type: string}
              example: ok
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
    delete:
      operationId: removeService
      tags: [services]
      summary: Deletes a service without instances.
      parameters:
      - name: serviceName
        in: query
        description: The service, as `group@@name`, or as `name` together with `groupName`.
        required: true
        schema: {type: string}
        example: empty
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      responses:
        '200':
          description: Success.
          content:
            text/plain:
              schema: {type: string}
              example: ok
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
    put:
      operationId: updateService
      tags: [services]
      summary: Replaces threshold, metadata and selector of a service.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/requiredThreshold'}
      - {$ref: '#/components/parameters/metadata'}
      - {$ref: '#/components/parameters/selector'}
      responses:
        '200':
          description: Success.
          content:
            text/plain:
              schema: {type: string}
              example: ok
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
    get:
      operationId: showService
      tags: [services]
      summary: Returns a service, or defaults if it is unknown.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Service'}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/service/list:
    get:
      operationId: listServices
      tags: [services]
      summary: Lists the services of a group.
      parameters:
      - {$ref: '#/components/parameters/pageNo'}
      - {$ref: '#/components/parameters/pageSize'}
      - name: groupName
        in: query
        description: The group; on a 1.X node `*` for all.
        schema: {type: string, default: DEFAULT_GROUP}
      - name: selector
        in: query
        description: 'In 1.X mode: JSON `{"type":"label","expression":"E"}`, where E is `INSTANCE.metadata.k = ''v''` or `SERVICE.metadata.k = ''v''`.'
        schema: {type: string}
      - {$ref: '#/components/parameters/namespaceId'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ServiceList'}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/service/names:
    get:
      operationId: searchServices
      tags: [services]
      summary: Searches services by name.
      parameters:
      - name: namespaceId
        in: query
        description: The namespace. Defaults to all.
        schema: {type: string}
      - {$ref: '#/components/parameters/expr'}
      - {$ref: '#/components/parameters/responsibleOnly'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ServiceNames'}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/service/selector/types:
    get:
      operationId: selectorTypes
      tags: [services]
      summary: Lists the types of selectors.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/service/subscribers:
    get:
      operationId: listSubscribers
      tags: [services]
      summary: Lists the subscribers of a service.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - name: pageNo
        in: query
        description: Page number, starting at 1.
        schema: {type: integer, default: 1}
      - name: pageSize
        in: query
        description: Page size.
        schema: {type: integer, default: 1000}
      - name: aggregation
        in: query
        description: Includes all nodes. If false, only this node.
        schema: {type: boolean, default: true}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Subscribers'}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/catalog/service:
    get:
      operationId: catalogService
      tags: [catalog]
      summary: Returns a service and its clusters.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/CatalogService'}
        '400': {$ref: '#/components/responses/Invalid'}
        '404': {$ref: '#/components/responses/NotFound'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/catalog/services:
    get:
      operationId: catalogServices
      tags: [catalog]
      summary: Lists the services of a namespace, optionally with their instances.
      parameters:
      - {$ref: '#/components/parameters/namespaceId'}
      - name: withInstances
        in: query
        description: Includes the instances. The response is then an array.
        schema: {type: boolean, default: false}
      - name: hasIpCount
        in: query
        description: Leaves out services without instances.
        schema: {type: boolean, default: false}
      - {$ref: '#/components/parameters/pageNo'}
      - {$ref: '#/components/parameters/pageSize'}
      - name: serviceNameParam
        in: query
        description: Part of the name.
        schema: {type: string}
      - name: groupNameParam
        in: query
        description: Part of the group.
        schema: {type: string}
      - name: instance
        in: query
        description: In 1.X mode only services with this `ip` or `ip:port`.
        schema: {type: string}
      - name: health
        in: query
        description: '`unhealthy`: only services with an unhealthy instance. `none`: only those that have instances, none of them healthy, online and with a weight.'
        schema: {type: string, enum: [unhealthy, none]}
      - name: worstFirst
        in: query
        description: 'Sorted by health: services without an available instance first, empty ones last.'
        schema: {type: boolean, default: false}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                oneOf:
                - {$ref: '#/components/schemas/CatalogServices'}
                - {$ref: '#/components/schemas/CatalogDetails'}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/catalog/instances:
    get:
      operationId: catalogInstances
      tags: [catalog]
      summary: Lists the instances of a service in one cluster, or in all if clusterName is empty.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/anyCluster'}
      - {$ref: '#/components/parameters/pageNo'}
      - {$ref: '#/components/parameters/pageSize'}
      - name: health
        in: query
        description: '`unhealthy`: only the unhealthy ones.'
        schema: {type: string, enum: [unhealthy]}
      - name: contains
        in: query
        description: 'Nactor only. Up to 16 words that must each occur in the `ip:port` or in a `key=value` of the metadata, in any letter case.'
        schema: {type: string}
      - name: withOverrides
        in: query
        description: Nactor only. Lists each instance with its override.
        schema: {type: boolean, default: false}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  list:
                    type: array
                    items:
                      oneOf:
                      - {$ref: '#/components/schemas/Instance'}
                      - {$ref: '#/components/schemas/InstanceBy1X'}
                      - {$ref: '#/components/schemas/InstanceWithOverride'}
                  count: {type: integer}
                  in1xMode: {type: boolean, description: With `withOverrides`. An edit changes the registration itself.}
                  kept:
                    type: array
                    description: With `withOverrides`. The drains that are kept while their instances are gone.
                    items: {$ref: '#/components/schemas/HostInstance'}
                required: [list, count]
                additionalProperties: false
        '400': {$ref: '#/components/responses/Invalid'}
        '404': {$ref: '#/components/responses/NotFound'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/catalog/rt/service:
    get:
      operationId: checkTimes
      tags: [catalog]
      summary: Returns health check round-trip times; -1 means unknown.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  clusters:
                    type: array
                    items:
                      type: object
                      properties:
                        name: {type: string}
                        checkRTBest: {type: integer}
                        checkRTWorst: {type: integer}
                        checkRTNormalized: {type: integer}
                      required: [name, checkRTBest, checkRTWorst, checkRTNormalized]
                      additionalProperties: false
                required: [clusters]
                additionalProperties: false
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/cluster:
    put:
      operationId: updateCluster
      tags: [health]
      summary: Configures the health check of a cluster.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/anyCluster'}
      - name: checkPort
        in: query
        description: Port to check.
        required: true
        schema: {type: integer, minimum: 0, maximum: 65535}
        example: 80
      - name: useInstancePort4Check
        in: query
        description: Checks the port of the instance instead.
        required: true
        schema: {type: boolean}
        example: true
      - name: healthChecker
        in: query
        description: 'JSON with a `type`: TCP, HTTP, MYSQL or NONE.'
        required: true
        schema: {type: string}
        example: '{"type":"TCP"}'
      - {$ref: '#/components/parameters/metadata'}
      responses:
        '200':
          description: Success.
          content:
            text/plain:
              schema: {type: string}
              example: ok
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/health:
    put:
      operationId: setHealth
      tags: [health]
      summary: Sets the health of a persistent instance in a cluster with the checker NONE.
      parameters:
      - name: serviceName
        in: query
        description: The service, as `group@@name`, or as `name` together with `groupName`.
        required: true
        schema: {type: string}
        example: unchecked
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/ip'}
      - {$ref: '#/components/parameters/port'}
      - {$ref: '#/components/parameters/clusterName'}
      - name: healthy
        in: query
        description: Health state. `valid` is an alias.
        required: true
        schema: {type: boolean}
        example: false
      responses:
        '200':
          description: Success.
          content:
            text/plain:
              schema: {type: string}
              example: ok
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/health/instance:
    put:
      operationId: setInstanceHealth
      tags: [health]
      summary: Sets the health of a persistent instance in a cluster with the checker NONE.
      parameters:
      - name: serviceName
        in: query
        description: The service, as `group@@name`, or as `name` together with `groupName`.
        required: true
        schema: {type: string}
        example: unchecked
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/ip'}
      - {$ref: '#/components/parameters/port'}
      - {$ref: '#/components/parameters/clusterName'}
      - name: healthy
        in: query
        description: Health state. `valid` is an alias.
        required: true
        schema: {type: boolean}
        example: false
      responses:
        '200':
          description: Success.
          content:
            text/plain:
              schema: {type: string}
              example: ok
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/health/server:
    get:
      operationId: healthServer
      tags: [health]
      summary: Checks that this node responds.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  msg: {type: string}
                required: [msg]
                additionalProperties: false
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/health/checkers:
    get:
      operationId: healthCheckers
      tags: [health]
      summary: Lists the available health checkers.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                additionalProperties: {$ref: '#/components/schemas/Checker'}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/operator/switches:
    get:
      operationId: showSwitches
      tags: [operator]
      summary: Returns all switches.
      description: Also served at `/v1/ns/ops`.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Switches'}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
    put:
      operationId: setSwitch
      tags: [operator]
      summary: Sets a switch on all nodes.
      description: Also served at `/v1/ns/ops`.
      parameters:
      - name: entry
        in: query
        description: Name of the switch.
        required: true
        schema: {type: string}
        example: check
      - name: value
        in: query
        description: Its value.
        required: true
        schema: {type: string}
        example: 'true'
      - name: debug
        in: query
        description: Only on this node, until it restarts.
        schema: {type: boolean, default: false}
      responses:
        '200':
          description: Success.
          content:
            text/plain:
              schema: {type: string}
              example: ok
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/operator/metrics:
    get:
      operationId: operatorMetrics
      tags: [operator]
      summary: Returns the status and counters of this node.
      description: Also served at `/v1/ns/ops`.
      parameters:
      - name: onlyStatus
        in: query
        description: Only the state.
        schema: {type: boolean, default: true}
        example: false
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/OperatorMetrics'}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/operator/servers:
    get:
      operationId: operatorServers
      tags: [operator]
      summary: Lists the nodes.
      description: Also served at `/v1/ns/ops`.
      parameters:
      - name: healthy
        in: query
        description: Only those that are up.
        schema: {type: boolean, default: false}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  servers:
                    type: array
                    items: {$ref: '#/components/schemas/Member'}
                required: [servers]
                additionalProperties: false
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/operator/cluster/state:
    get:
      operationId: clusterState
      tags: [operator]
      summary: Returns this node's role in the store.
      description: Also served at `/v1/ns/ops`.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ip: {type: string}
                  voteFor: {type: string}
                  term: {type: integer}
                  leaderDueMs: {type: integer}
                  heartbeatDueMs: {type: integer}
                  state: {type: string}
                required: [ip, term, leaderDueMs, heartbeatDueMs, state]
                additionalProperties: false
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/operator/push/state:
    get:
      operationId: pushState
      tags: [operator]
      summary: Returns UDP push statistics.
      description: Also served at `/v1/ns/ops`.
      parameters:
      - name: detail
        in: query
        description: Includes push latency.
        schema: {type: boolean, default: false}
        example: true
      - name: reset
        in: query
        description: Resets the counters afterwards.
        schema: {type: boolean, default: false}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  succeed: {type: integer}
                  total: {type: integer}
                  ratio: {type: number}
                  detail:
                    type: object
                    properties:
                      avgPushCost: {type: integer}
                      maxPushCost: {type: integer}
                    required: [avgPushCost, maxPushCost]
                    additionalProperties: false
                  reset: {type: boolean}
                required: [succeed, total, ratio, reset]
                additionalProperties: false
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/operator/distro/server:
    get:
      operationId: responsibleForService
      tags: [operator]
      summary: Returns the node that owns a service.
      description: Also served at `/v1/ns/ops`.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  responsibleServer: {type: string}
                required: [responsibleServer]
                additionalProperties: false
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/operator/distro/status:
    get:
      operationId: distroStatus
      tags: [operator]
      summary: Lists the nodes. Available only on a 1.X node.
      description: Also served at `/v1/ns/ops`.
      parameters:
      - name: action
        in: query
        description: Any value other than `view` returns an empty response.
        schema: {type: string, default: view}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  status:
                    type: array
                    items: {$ref: '#/components/schemas/Member'}
                additionalProperties: false
        '400': {$ref: '#/components/responses/Invalid'}
        '501': {$ref: '#/components/responses/NotImplemented'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/operator/distro/client:
    get:
      operationId: responsibleForClient
      tags: [operator]
      summary: Returns this node, because clients have no owner. Not available on a 1.X node.
      description: Also served at `/v1/ns/ops`.
      parameters:
      - name: ip
        in: query
        description: Address of the client.
        required: true
        schema: {type: string}
        example: 10.0.0.5
      - name: port
        in: query
        description: Its port.
        required: true
        schema: {type: integer}
        example: 8080
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  responsibleServer: {type: string}
                required: [responsibleServer]
                additionalProperties: false
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '501': {$ref: '#/components/responses/NotImplemented'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/operator/log:
    put:
      operationId: setLogLevel
      tags: [operator]
      summary: Sets the level of a log on this node, until it restarts.
      description: Also served at `/v1/ns/ops`.
      parameters:
      - name: logName
        in: query
        description: naming-server, naming-raft or naming-push; others are ignored.
        required: true
        schema: {type: string}
        example: naming-server
      - name: logLevel
        in: query
        description: The level.
        required: true
        schema: {type: string, enum: [ALL, TRACE, DEBUG, INFO, WARN, ERROR, 'OFF']}
        example: INFO
      responses:
        '200':
          description: Success.
          content:
            text/plain:
              schema: {type: string}
              example: ok
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/ops/switches:
    get:
      operationId: showSwitchesAlias
      tags: [operator]
      summary: Returns all switches.
      description: Also served at `/v1/ns/operator`.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Switches'}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
    put:
      operationId: setSwitchAlias
      tags: [operator]
      summary: Sets a switch on all nodes.
      description: Also served at `/v1/ns/operator`.
      parameters:
      - name: entry
        in: query
        description: Name of the switch.
        required: true
        schema: {type: string}
        example: check
      - name: value
        in: query
        description: Its value.
        required: true
        schema: {type: string}
        example: 'true'
      - name: debug
        in: query
        description: Only on this node, until it restarts.
        schema: {type: boolean, default: false}
      responses:
        '200':
          description: Success.
          content:
            text/plain:
              schema: {type: string}
              example: ok
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/ops/metrics:
    get:
      operationId: operatorMetricsAlias
      tags: [operator]
      summary: Returns the status and counters of this node.
      description: Also served at `/v1/ns/operator`.
      parameters:
      - name: onlyStatus
        in: query
        description: Only the state.
        schema: {type: boolean, default: true}
        example: false
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/OperatorMetrics'}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/ops/servers:
    get:
      operationId: operatorServersAlias
      tags: [operator]
      summary: Lists the nodes.
      description: Also served at `/v1/ns/operator`.
      parameters:
      - name: healthy
        in: query
        description: Only those that are up.
        schema: {type: boolean, default: false}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  servers:
                    type: array
                    items: {$ref: '#/components/schemas/Member'}
                required: [servers]
                additionalProperties: false
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/ops/cluster/state:
    get:
      operationId: clusterStateAlias
      tags: [operator]
      summary: Returns this node's role in the store.
      description: Also served at `/v1/ns/operator`.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ip: {type: string}
                  voteFor: {type: string}
                  term: {type: integer}
                  leaderDueMs: {type: integer}
                  heartbeatDueMs: {type: integer}
                  state: {type: string}
                required: [ip, term, leaderDueMs, heartbeatDueMs, state]
                additionalProperties: false
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/ops/push/state:
    get:
      operationId: pushStateAlias
      tags: [operator]
      summary: Returns UDP push statistics.
      description: Also served at `/v1/ns/operator`.
      parameters:
      - name: detail
        in: query
        description: Includes push latency.
        schema: {type: boolean, default: false}
        example: true
      - name: reset
        in: query
        description: Resets the counters afterwards.
        schema: {type: boolean, default: false}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  succeed: {type: integer}
                  total: {type: integer}
                  ratio: {type: number}
                  detail:
                    type: object
                    properties:
                      avgPushCost: {type: integer}
                      maxPushCost: {type: integer}
                    required: [avgPushCost, maxPushCost]
                    additionalProperties: false
                  reset: {type: boolean}
                required: [succeed, total, ratio, reset]
                additionalProperties: false
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/ops/distro/server:
    get:
      operationId: responsibleForServiceAlias
      tags: [operator]
      summary: Returns the node that owns a service.
      description: Also served at `/v1/ns/operator`.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  responsibleServer: {type: string}
                required: [responsibleServer]
                additionalProperties: false
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/ops/distro/status:
    get:
      operationId: distroStatusAlias
      tags: [operator]
      summary: Lists the nodes. Available only on a 1.X node.
      description: Also served at `/v1/ns/operator`.
      parameters:
      - name: action
        in: query
        description: Any value other than `view` returns an empty response.
        schema: {type: string, default: view}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  status:
                    type: array
                    items: {$ref: '#/components/schemas/Member'}
                additionalProperties: false
        '400': {$ref: '#/components/responses/Invalid'}
        '501': {$ref: '#/components/responses/NotImplemented'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/ops/distro/client:
    get:
      operationId: responsibleForClientAlias
      tags: [operator]
      summary: Returns this node, because clients have no owner. Not available on a 1.X node.
      description: Also served at `/v1/ns/operator`.
      parameters:
      - name: ip
        in: query
        description: Address of the client.
        required: true
        schema: {type: string}
        example: 10.0.0.5
      - name: port
        in: query
        description: Its port.
        required: true
        schema: {type: integer}
        example: 8080
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  responsibleServer: {type: string}
                required: [responsibleServer]
                additionalProperties: false
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '501': {$ref: '#/components/responses/NotImplemented'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/ops/log:
    put:
      operationId: setLogLevelAlias
      tags: [operator]
      summary: Sets the level of a log on this node, until it restarts.
      description: Also served at `/v1/ns/operator`.
      parameters:
      - name: logName
        in: query
        description: naming-server, naming-raft or naming-push; others are ignored.
        required: true
        schema: {type: string}
        example: naming-server
      - name: logLevel
        in: query
        description: The level.
        required: true
        schema: {type: string, enum: [ALL, TRACE, DEBUG, INFO, WARN, ERROR, 'OFF']}
        example: INFO
      responses:
        '200':
          description: Success.
          content:
            text/plain:
              schema: {type: string}
              example: ok
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/upgrade/ops/metrics:
    get:
      operationId: upgradeMetrics
      tags: [upgrade]
      summary: Returns this node's counts for both data models, as text or JSON.
      parameters:
      - name: json
        in: query
        description: As JSON.
        schema: {type: boolean, default: false}
      responses:
        '200':
          description: The numbers.
          content:
            text/plain:
              schema: {type: string}
              example: 'upgraded                       = true

                '
            application/json:
              schema: {$ref: '#/components/schemas/UpgradeMetrics'}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/upgrade/ops/explain:
    get:
      operationId: explainUpgrade
      tags: [upgrade]
      summary: Explains the state of the upgrade.
      description: With authentication on, `loss.twins` has only the services that the caller's token may read.
      parameters:
      - {$ref: '#/components/parameters/twinsLimit'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Explanation'}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/upgrade/ops/accept-loss:
    put:
      operationId: acceptLoss
      tags: [upgrade]
      summary: Lets the next switch to 2.0 hide the instances that block it now.
      description: Returns what was accepted. Instances that appear later block the switch again.
      parameters:
      - name: all
        in: query
        description: Also accept those that appear later.
        schema: {type: boolean, default: false}
      - {$ref: '#/components/parameters/twinsLimit'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Loss'}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/upgrade/ops/lead:
    put:
      operationId: setLead
      tags: [upgrade]
      summary: Makes either the Java nodes or Nactor the authority for naming data.
      description: >-
        It responds once the other side has been made equal to that one, also if the Java nodes lead already.
        If filling the Java nodes takes over 30 s, it responds with 503 and goes on copying: repeat the request at the same node.
        If Nactor leads already, `by=nactor` merges its configs with the embedded storage of a Java node that has returned.
      parameters:
      - name: by
        in: query
        required: true
        description: java or nactor
        schema: {type: string}
        example: nactor
      - name: services
        in: query
        description: >-
          With `by=java`, a JSON array of `namespace@@group@@name`: this node copies only these services from the Java nodes.
          An empty array stands for those whose instances differ. It fails unless the Java nodes lead already.
        schema: {type: string}
      responses:
        '200':
          description: Success.
          content:
            text/plain:
              schema: {type: string}
              example: ok
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/upgrade/ops/service:
    post:
      operationId: createServiceIn
      tags: [upgrade]
      summary: Creates a service.
      description: Acts on the data model that `ver` selects; see docs/upgrade-reference.md.
      parameters:
      - {$ref: '#/components/parameters/ver'}
      - name: serviceName
        in: query
        description: The service, as `group@@name`, or as `name` together with `groupName`.
        required: true
        schema: {type: string}
        example: new
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/protectThreshold'}
      - {$ref: '#/components/parameters/metadata'}
      - {$ref: '#/components/parameters/selector'}
      responses:
        '200':
          description: Success.
          content:
            text/plain:
              schema: {type: string}
              example: ok
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
    delete:
      operationId: removeServiceIn
      tags: [upgrade]
      summary: Deletes a service without instances.
      description: Acts on the data model that `ver` selects; see docs/upgrade-reference.md.
      parameters:
      - {$ref: '#/components/parameters/ver'}
      - name: serviceName
        in: query
        description: The service, as `group@@name`, or as `name` together with `groupName`.
        required: true
        schema: {type: string}
        example: empty
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      responses:
        '200':
          description: Success.
          content:
            text/plain:
              schema: {type: string}
              example: ok
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
    put:
      operationId: updateServiceIn
      tags: [upgrade]
      summary: Replaces threshold, metadata and selector of a service.
      description: Acts on the data model that `ver` selects; see docs/upgrade-reference.md.
      parameters:
      - {$ref: '#/components/parameters/ver'}
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/requiredThreshold'}
      - {$ref: '#/components/parameters/metadata'}
      - {$ref: '#/components/parameters/selector'}
      responses:
        '200':
          description: Success.
          content:
            text/plain:
              schema: {type: string}
              example: ok
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
    get:
      operationId: showServiceIn
      tags: [upgrade]
      summary: Returns a service.
      description: Acts on the data model that `ver` selects; see docs/upgrade-reference.md.
      parameters:
      - {$ref: '#/components/parameters/ver'}
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Service'}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/upgrade/ops/service/list:
    get:
      operationId: listServicesIn
      tags: [upgrade]
      summary: Lists the services of a group.
      description: Acts on the data model that `ver` selects; see docs/upgrade-reference.md.
      parameters:
      - {$ref: '#/components/parameters/ver'}
      - {$ref: '#/components/parameters/pageNo'}
      - {$ref: '#/components/parameters/pageSize'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ServiceList'}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/upgrade/ops/service/names:
    get:
      operationId: searchServicesIn
      tags: [upgrade]
      summary: Searches services by name. The v1 data model returns names without groups.
      description: Acts on the data model that `ver` selects; see docs/upgrade-reference.md.
      parameters:
      - {$ref: '#/components/parameters/ver'}
      - name: namespaceId
        in: query
        description: The namespace. Defaults to all.
        schema: {type: string}
      - {$ref: '#/components/parameters/expr'}
      - {$ref: '#/components/parameters/responsibleOnly'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ServiceNames'}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/upgrade/ops/instance:
    post:
      operationId: registerInstanceIn
      tags: [upgrade]
      summary: Registers an instance.
      description: Acts on the data model that `ver` selects; see docs/upgrade-reference.md.
      parameters:
      - {$ref: '#/components/parameters/ver'}
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/ip'}
      - {$ref: '#/components/parameters/port'}
      - {$ref: '#/components/parameters/clusterName'}
      - {$ref: '#/components/parameters/weight'}
      - {$ref: '#/components/parameters/enabled'}
      - {$ref: '#/components/parameters/healthy'}
      - {$ref: '#/components/parameters/ephemeral'}
      - {$ref: '#/components/parameters/metadata'}
      responses:
        '200':
          description: Success.
          content:
            text/plain:
              schema: {type: string}
              example: ok
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
    delete:
      operationId: deregisterInstanceIn
      tags: [upgrade]
      summary: Removes an instance.
      description: Acts on the data model that `ver` selects; see docs/upgrade-reference.md.
      parameters:
      - {$ref: '#/components/parameters/ver'}
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/ip'}
      - {$ref: '#/components/parameters/port'}
      - {$ref: '#/components/parameters/clusterName'}
      - {$ref: '#/components/parameters/ephemeral'}
      responses:
        '200':
          description: Success.
          content:
            text/plain:
              schema: {type: string}
              example: ok
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
    put:
      operationId: updateInstanceIn
      tags: [upgrade]
      summary: Changes weight, enabled and metadata of an instance.
      description: Acts on the data model that `ver` selects; see docs/upgrade-reference.md.
      parameters:
      - {$ref: '#/components/parameters/ver'}
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/ip'}
      - {$ref: '#/components/parameters/port'}
      - {$ref: '#/components/parameters/clusterName'}
      - {$ref: '#/components/parameters/weight'}
      - {$ref: '#/components/parameters/enabled'}
      - {$ref: '#/components/parameters/healthy'}
      - {$ref: '#/components/parameters/ephemeral'}
      - {$ref: '#/components/parameters/metadata'}
      responses:
        '200':
          description: Success.
          content:
            text/plain:
              schema: {type: string}
              example: ok
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
    get:
      operationId: showInstanceIn
      tags: [upgrade]
      summary: Returns an instance.
      description: Acts on the data model that `ver` selects; see docs/upgrade-reference.md.
      parameters:
      - {$ref: '#/components/parameters/ver'}
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/ip'}
      - {$ref: '#/components/parameters/port'}
      - {$ref: '#/components/parameters/clusterName'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/InstanceDetail'}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/upgrade/ops/instance/list:
    get:
      operationId: listInstancesIn
      tags: [upgrade]
      summary: Lists the instances of a service.
      description: Acts on the data model that `ver` selects; see docs/upgrade-reference.md.
      parameters:
      - {$ref: '#/components/parameters/ver'}
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/clusters'}
      - {$ref: '#/components/parameters/healthyOnly'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/InstanceListOfOps'}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/raft/vote:
    post:
      operationId: raftVote
      tags: [refused]
      summary: Nacos's legacy raft API. Rejected, as in Nacos 1.4 and later.
      responses:
        '500': {$ref: '#/components/responses/Refused'}
  /v1/ns/raft/beat:
    post:
      operationId: raftBeat
      tags: [refused]
      summary: Nacos's legacy raft API. Rejected, as in Nacos 1.4 and later.
      responses:
        '500': {$ref: '#/components/responses/Refused'}
  /v1/ns/raft/peer:
    get:
      operationId: raftPeer
      tags: [refused]
      summary: Nacos's legacy raft API. Rejected, as in Nacos 1.4 and later.
      responses:
        '500': {$ref: '#/components/responses/Refused'}
  /v1/ns/raft/datum:
    get:
      operationId: raftDatum
      tags: [refused]
      summary: Nacos's legacy raft API. Rejected, as in Nacos 1.4 and later.
      responses:
        '500': {$ref: '#/components/responses/Refused'}
    post:
      operationId: raftPublish
      tags: [refused]
      summary: Nacos's legacy raft API. Rejected, as in Nacos 1.4 and later.
      responses:
        '500': {$ref: '#/components/responses/Refused'}
    delete:
      operationId: raftDelete
      tags: [refused]
      summary: Nacos's legacy raft API. Rejected, as in Nacos 1.4 and later.
      responses:
        '500': {$ref: '#/components/responses/Refused'}
  /v1/ns/raft/datum/reload:
    put:
      operationId: raftReload
      tags: [refused]
      summary: Nacos's legacy raft API. Rejected, as in Nacos 1.4 and later.
      responses:
        '500': {$ref: '#/components/responses/Refused'}
  /v1/ns/raft/datum/commit:
    post:
      operationId: raftCommit
      tags: [refused]
      summary: Nacos's legacy raft API. Rejected, as in Nacos 1.4 and later.
      responses:
        '500': {$ref: '#/components/responses/Refused'}
    delete:
      operationId: raftUncommit
      tags: [refused]
      summary: Nacos's legacy raft API. Rejected, as in Nacos 1.4 and later.
      responses:
        '500': {$ref: '#/components/responses/Refused'}
  /v1/ns/raft/state:
    get:
      operationId: raftState
      tags: [refused]
      summary: Nacos's legacy raft API. Rejected, as in Nacos 1.4 and later.
      responses:
        '500': {$ref: '#/components/responses/Refused'}
  /v1/ns/raft/leader:
    get:
      operationId: raftLeader
      tags: [refused]
      summary: Nacos's legacy raft API. Rejected, as in Nacos 1.4 and later.
      responses:
        '500': {$ref: '#/components/responses/Refused'}
  /v1/ns/raft/listeners:
    get:
      operationId: raftListeners
      tags: [refused]
      summary: Nacos's legacy raft API. Rejected, as in Nacos 1.4 and later.
      responses:
        '500': {$ref: '#/components/responses/Refused'}
  /v1/ns/distro/datum:
    get:
      operationId: distroDatum
      tags: [refused]
      summary: Nacos's server-to-server API, only for the Java nodes of this cluster.
      responses:
        '501': {$ref: '#/components/responses/NotImplemented'}
    put:
      operationId: distroSync
      tags: [refused]
      summary: Nacos's server-to-server API, only for the Java nodes of this cluster.
      responses:
        '501': {$ref: '#/components/responses/NotImplemented'}
  /v1/ns/distro/datums:
    get:
      operationId: distroDatums
      tags: [refused]
      summary: Nacos's server-to-server API, only for the Java nodes of this cluster.
      responses:
        '501': {$ref: '#/components/responses/NotImplemented'}
  /v1/ns/distro/checksum:
    put:
      operationId: distroChecksum
      tags: [refused]
      summary: Nacos's server-to-server API, only for the Java nodes of this cluster.
      responses:
        '501': {$ref: '#/components/responses/NotImplemented'}
  /v1/ns/service/status:
    post:
      operationId: serviceStatus
      tags: [refused]
      summary: Nacos's server-to-server API, only for the Java nodes of this cluster.
      responses:
        '501': {$ref: '#/components/responses/NotImplemented'}
  /v1/ns/service/checksum:
    put:
      operationId: serviceChecksum
      tags: [refused]
      summary: Nacos's server-to-server API.
      responses:
        '501': {$ref: '#/components/responses/NotImplemented'}
  /v1/ns/operator/server/status:
    get:
      operationId: serverStatus
      tags: [refused]
      summary: Nacos's server-to-server API, only for the Java nodes of this cluster.
      responses:
        '501': {$ref: '#/components/responses/NotImplemented'}
  /v1/ns/ops/server/status:
    get:
      operationId: serverStatusAlias
      tags: [refused]
      summary: Nacos's server-to-server API, only for the Java nodes of this cluster.
      responses:
        '501': {$ref: '#/components/responses/NotImplemented'}
  /v1/core/cluster/report:
    post:
      operationId: reportMember
      tags: [refused]
      summary: Member report (JSON body) from another server implementation. The sender is not a member; an invalid report returns code 400.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                oneOf:
                - {$ref: '#/components/schemas/StringResult'}
                - {$ref: '#/components/schemas/Failure'}
  /v1/core/cluster/switch/lookup:
    post:
      operationId: switchLookup
      tags: [refused]
      summary: Switching the member lookup is not supported.
      responses:
        '200':
          description: HTTP 200 with code 500 and a message that names the alternative.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Failure'}
  /v1/core/ops/raft:
    post:
      operationId: commandRaft
      tags: [core]
      summary: Moves the raft leader. Other raft commands are not supported.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/RaftCommand'}
            example: {command: transferLeader, value: '10.0.0.1:7848'}
      responses:
        '200':
          description: Code 200 once the node leads, or code 500 with the reason.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {type: 'null'}}}
  /v1/auth/users/login:
    post:
      operationId: signIn
      tags: [accounts]
      summary: Logs in and returns an access token.
      description: With authentication off, `nacos`/`nacos` gets a token without permissions, unless it is an account or the request has the header `Nactor-Account-Required`.
      parameters:
      - name: username
        in: query
        description: User name.
        required: true
        schema: {type: string}
        example: nacos
      - name: password
        in: query
        description: 'The password.'
        required: true
        schema: {type: string}
        example: correct horse
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Session'}
        '403':
          description: Wrong user name or password, or too many failed attempts.
          content:
            text/plain:
              schema: {type: string}
              example: unknown user!
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/auth/oidc/login:
    post:
      operationId: beginOIDCLogin
      tags: [accounts]
      summary: Begins an OpenID Connect login. The OIDC routes return 501 unless a provider is configured.
      parameters:
      - name: baseUrl
        in: query
        description: URL of the console in the browser. Required unless nactor.auth.oidc.external-url is set, which overrides it.
        schema: {type: string}
        example: http://127.0.0.1:8848/nacos/
      - {name: port, in: query, description: The callback leads to this port of 127.0.0.1 instead of the console., schema: {type: integer}}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  url: {type: string, description: The provider's page to open in a browser.}
                  state: {type: string, description: Accept only a callback with this state.}
                  verifier: {type: string, description: The secret that redeems the code.}
                  baseUrl: {type: string, description: The console to which the browser returns.}
        '400': {$ref: '#/components/responses/Invalid'}
        '501': {$ref: '#/components/responses/NotImplemented'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/auth/oidc/callback:
    get:
      operationId: relayOIDCCallback
      tags: [accounts]
      summary: Passes the provider's response on to the client that began the login.
      parameters:
      - {name: state, in: query, description: The state of the login., required: true, schema: {type: string}, example: x7Kq}
      - {name: code, in: query, description: The authorization code., schema: {type: string}}
      - {name: error, in: query, description: Why the provider rejected the login., schema: {type: string}}
      - {name: error_description, in: query, description: The same in words., schema: {type: string}}
      responses:
        '302':
          description: A redirect to the console or to nactor login, with state, code and error.
        '400': {$ref: '#/components/responses/Invalid'}
        '501': {$ref: '#/components/responses/NotImplemented'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/auth/oidc/token:
    post:
      operationId: finishOIDCLogin
      tags: [accounts]
      summary: Redeems the code of an OpenID Connect login, updates the user's roles and returns an access token.
      parameters:
      - name: baseUrl
        in: query
        description: URL of the console in the browser. Required unless nactor.auth.oidc.external-url is set, which overrides it.
        schema: {type: string}
        example: http://127.0.0.1:8848/nacos/
      - {name: code, in: query, description: The authorization code., required: true, schema: {type: string}, example: Splx}
      - {name: verifier, in: query, description: The secret of the login., required: true, schema: {type: string}, example: dBjf}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Session'}
        '403':
          description: The code has expired or was already used, or the ID token is invalid.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Refusal'}
        '400': {$ref: '#/components/responses/Invalid'}
        '501': {$ref: '#/components/responses/NotImplemented'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/auth/oidc/logout:
    get:
      operationId: oidcLogout
      tags: [accounts]
      summary: Returns the provider's page that ends its session.
      parameters:
      - name: baseUrl
        in: query
        description: URL of the console in the browser. Required unless nactor.auth.oidc.external-url is set, which overrides it.
        schema: {type: string}
        example: http://127.0.0.1:8848/nacos/
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  url: {type: string, description: Empty if the provider has no such page.}
        '400': {$ref: '#/components/responses/Invalid'}
        '501': {$ref: '#/components/responses/NotImplemented'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/auth/users/admin:
    post:
      operationId: makeFirstAdministrator
      tags: [accounts]
      summary: Creates the first administrator.
      parameters:
      - name: username
        in: query
        description: User name. Defaults to nacos.
        schema: {type: string}
      - name: password
        in: query
        description: 'The password.'
        required: true
        schema: {type: string}
        example: correct horse
      - name: code
        in: query
        description: Printed in this node's log while there is no administrator.
        required: true
        schema: {type: string}
        example: 2K7T…
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Said'}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/auth/users:
    get:
      operationId: listUsers
      tags: [accounts]
      summary: Lists users.
      parameters:
      - name: pageNo
        in: query
        description: 'Page number, starting at 1.'
        required: true
        schema: {type: integer}
        example: 1
      - name: pageSize
        in: query
        description: Page size.
        required: true
        schema: {type: integer}
        example: 10
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Users'}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
    post:
      operationId: createUser
      tags: [accounts]
      summary: Creates a user.
      parameters:
      - name: username
        in: query
        description: User name.
        required: true
        schema: {type: string}
        example: writer
      - name: password
        in: query
        description: 'The password.'
        required: true
        schema: {type: string}
        example: writer1
      - name: admin
        in: query
        description: 'Makes the user an administrator.'
        schema: {type: boolean}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Said'}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
    put:
      operationId: setPassword
      tags: [accounts]
      summary: Changes a password. Administrators can change anyone's, and users their own with a token issued since the last change.
      parameters:
      - name: username
        in: query
        description: User name.
        required: true
        schema: {type: string}
        example: reader
      - name: newPassword
        in: query
        description: 'The new password.'
        required: true
        schema: {type: string}
        example: reader2
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Said'}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
    delete:
      operationId: removeUser
      tags: [accounts]
      summary: Removes a user with its tokens and roles; succeeds if it does not exist.
      parameters:
      - name: username
        in: query
        description: User name.
        required: true
        schema: {type: string}
        example: reader
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Said'}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/auth/users/search:
    get:
      operationId: searchUsers
      tags: [accounts]
      summary: Searches user names by substring.
      parameters:
      - name: username
        in: query
        description: User name.
        required: true
        schema: {type: string}
        example: reader
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: array, items: {type: string}}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/auth/accounts:
    post:
      operationId: createAccount
      tags: [accounts]
      summary: Creates a user, and a role of its own with the given permissions. On an error it creates nothing.
      parameters:
      - name: username
        in: query
        description: User name.
        required: true
        schema: {type: string}
        example: orders
      - name: password
        in: query
        description: The password.
        required: true
        schema: {type: string}
        example: orders1
      - name: permissions
        in: query
        description: A JSON array of up to 100 permissions.
        required: true
        schema: {type: string}
        example: '[{"resource":"dev:*:naming/*","action":"rw"}]'
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Said'}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/auth/tokens:
    delete:
      operationId: revokeTokens
      tags: [accounts]
      summary: Ends all tokens of a user. The password stays valid.
      parameters:
      - name: username
        in: query
        description: User name.
        required: true
        schema: {type: string}
        example: reader
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Said'}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/auth/roles:
    get:
      operationId: listRoles
      tags: [accounts]
      summary: Lists role assignments.
      parameters:
      - name: pageNo
        in: query
        description: 'Page number, starting at 1.'
        required: true
        schema: {type: integer}
        example: 1
      - name: pageSize
        in: query
        description: Page size.
        required: true
        schema: {type: integer}
        example: 10
      - name: username
        in: query
        description: 'Roles of this user only.'
        schema: {type: string}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Roles'}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
    post:
      operationId: addRole
      tags: [accounts]
      summary: Assigns a role to a user.
      parameters:
      - name: role
        in: query
        description: 'The role.'
        required: true
        schema: {type: string}
        example: R_READ
      - name: username
        in: query
        description: User name.
        required: true
        schema: {type: string}
        example: reader
      - {name: admin, in: query, description: 'Nactor only: must be true to assign ROLE_ADMIN.', schema: {type: boolean}}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Said'}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
    delete:
      operationId: removeRole
      tags: [accounts]
      summary: Revokes a role from a user.
      parameters:
      - name: role
        in: query
        description: 'The role.'
        required: true
        schema: {type: string}
        example: R_READ
      - name: username
        in: query
        description: User name. If omitted, the role is revoked from all users.
        schema: {type: string}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Said'}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/auth/roles/search:
    get:
      operationId: searchRoles
      tags: [accounts]
      summary: Searches roles by substring.
      parameters:
      - name: role
        in: query
        description: 'The role.'
        required: true
        schema: {type: string}
        example: R_READ
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: array, items: {type: string}}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/auth/refusals:
    get:
      operationId: listRefusals
      tags: [accounts]
      summary: Lists the callers that this node denied in the last ten minutes, newest first.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  code: {type: integer}
                  message: {type: 'null'}
                  data:
                    type: array
                    items:
                      type: object
                      properties:
                        username: {type: string, description: Empty for an unauthenticated caller.}
                        address: {type: string}
                        request: {type: string, description: The most recent one.}
                        reason: {type: string}
                        count: {type: integer, description: Number of denials since the first.}
                        last: {type: integer, description: Unix ms.}
                      required: [username, address, request, reason, count, last]
                      additionalProperties: false
                required: [code, data]
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/auth/permissions:
    get:
      operationId: listPermissions
      tags: [accounts]
      summary: Lists permissions.
      description: With `role`, `resource` and `action` instead of a page, `data` says whether the role has that permission.
      parameters:
      - name: pageNo
        in: query
        description: 'Page number, starting at 1.'
        required: true
        schema: {type: integer}
        example: 1
      - name: pageSize
        in: query
        description: Page size.
        required: true
        schema: {type: integer}
        example: 10
      - name: role
        in: query
        description: 'Permissions of this role only.'
        schema: {type: string}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Permissions'}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
    post:
      operationId: addPermission
      tags: [accounts]
      summary: Grants a permission to a role.
      parameters:
      - name: role
        in: query
        description: 'The role.'
        required: true
        schema: {type: string}
        example: R_READ
      - name: resource
        in: query
        description: '`namespace:group:naming/service`, where `*` is a wildcard. The public namespace may be left empty.'
        required: true
        schema: {type: string}
        example: ':*:*'
      - name: action
        in: query
        description: '`r`, `w` or `rw`.'
        required: true
        schema: {type: string}
        example: r
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Said'}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
    delete:
      operationId: removePermission
      tags: [accounts]
      summary: Revokes a permission; succeeds if it does not exist.
      parameters:
      - name: role
        in: query
        description: 'The role.'
        required: true
        schema: {type: string}
        example: R_READ
      - name: resource
        in: query
        description: '`namespace:group:naming/service`, where `*` is a wildcard. The public namespace may be left empty.'
        required: true
        schema: {type: string}
        example: ':*:*'
      - name: action
        in: query
        description: '`r`, `w` or `rw`.'
        required: true
        schema: {type: string}
        example: r
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Said'}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/cs/configs:
    get:
      operationId: getConfig
      tags: [configurations]
      summary: Returns the content of a config, as served to the caller.
      description: |
        Returns the beta release for the caller's address, else the gray release for its tag, else the config itself.

        Some parameters select another operation: `search=accurate` or `search=blur` (where `*` is a wildcard) lists
        the configs of a namespace, and dataId and group may be empty; `show=all` returns a config with its metadata,
        and `decrypted` if the server has decrypted it;
        `beta=true` returns its beta release; `export=true` or `exportV2=true` returns an archive of the matching
        configs, or of those listed in `ids`.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/group'}
      - {$ref: '#/components/parameters/tenant'}
      - name: search
        in: query
        description: '`accurate` or `blur` lists configs instead.'
        schema: {type: string}
      - name: pageNo
        in: query
        description: Page number, starting at 1.
        schema: {type: integer, minimum: 1}
      - name: pageSize
        in: query
        description: Page size.
        schema: {type: integer, minimum: 1, maximum: 1000}
      - name: appName
        in: query
        description: Only those of this application.
        schema: {type: string}
      - name: config_tags
        in: query
        description: Only configs with one of these comma-separated tags.
        schema: {type: string}
      - name: config_detail
        in: query
        description: Content pattern for a search; `*` is a wildcard.
        schema: {type: string}
      - name: sortBy
        in: query
        description: 'Nactor only. Sorts a search by `dataId`, `modified` or `author`; a leading `-` reverses the order.'
        schema: {type: string}
      - name: withContent
        in: query
        description: 'Nactor only. With `false`, the results of a search have an empty `content`.'
        schema: {type: boolean, default: true}
      - name: withStatus
        in: query
        description: 'Nactor only. Adds `lastModified`, `srcUser`, `srcIp` and `hasGrayRelease` to the results of a search, and lists in `grayOnly` the matching configs that have only gray releases.'
        schema: {type: boolean, default: false}
      - name: show
        in: query
        description: '`all` returns the config with all its metadata. With the header `Nactor-Directory`, `direct` is true if a client other than `nactor config apply` has published the content.'
        schema: {type: string}
      - name: beta
        in: query
        description: '`true` returns the beta release.'
        schema: {type: string}
      - name: export
        in: query
        description: '`true` exports an archive.'
        schema: {type: string}
      - name: exportV2
        in: query
        description: '`true` exports an archive with more metadata.'
        schema: {type: string}
      - name: ids
        in: query
        description: Comma-separated ids of the configs to export; may be empty.
        schema: {type: string}
      - name: tag
        in: query
        description: Returns the gray release for this tag, with no fallback. The `Vipserver-Tag` header selects it only if it exists.
        schema: {type: string, maxLength: 16}
      responses:
        '200':
          description: The content, with its checksum in `Content-MD5`, its type in `Config-Type` and, if encrypted, its data key in `Encrypted-Data-Key`.
          content:
            text/plain:
              schema: {type: string}
              example: 'a: 1'
            text/html:
              schema: {type: string}
            application/json:
              schema: {type: object}
            application/xml: {}
            application/octet-stream: {}
        '400': {$ref: '#/components/responses/Invalid'}
        '404':
          description: Not found.
          content:
            text/plain:
              schema: {type: string}
              example: config data not exist
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
    post:
      operationId: publishConfig
      tags: [configurations]
      summary: Publishes a configuration.
      description: |
        The `betaIps` header publishes a gray release for those addresses, and `tag` one for clients with that tag.
        Omitted fields are unchanged. Content is limited to 10 MiB. With the `casMd5` header, the config is published
        only if its current content has that MD5.
        Nactor only: with the header `Nactor-Cas-Modified: A,B`, the config must exist with the `modifyTime` A, and its beta release
        must have the `lastModified` B, which is 0 if there is none.
        The header `Nactor-Directory` marks the version as published by `nactor config apply`, also if the content is unchanged.

        `import=true` publishes the configs of the archive in the form field `file` to the namespace `namespace`.
        `unrecognizedData` lists the files that cannot be imported (`itemName`, `reason`). `clone=true` copies the configs
        listed in the body, `[{"cfgId":"1"}]`, to `tenant`; `dataId` and `group` rename them. A config that a clone overwrites keeps its tags.

        Nactor only: to write exactly what a `preview` showed, send the `fingerprint` of each of its items: in the entries of a clone's body,
        or in `fingerprints` for an import. If a source, a target or a target's beta release has changed since, nothing is written, and the
        error ends with `server md5 may have changed`. Such a write keeps the details for which the source has no value, and its
        `succCount` counts only the configs that it creates or changes.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/group'}
      - {$ref: '#/components/parameters/tenant'}
      - name: import
        in: query
        description: '`true` imports configs from an archive.'
        schema: {type: string}
      - name: clone
        in: query
        description: '`true` clones configs.'
        schema: {type: string}
      - name: policy
        in: query
        description: 'Policy for existing configs: `ABORT` (changes nothing), `SKIP` or `OVERWRITE`.'
        schema: {type: string, default: ABORT}
      - name: preview
        in: query
        description: 'Dry run for `import` or `clone`: `data.items` reports whether each config `exists`, and its `fingerprint`. If the caller may read the config, the item also says whether it stays the `same`, has the `sameContent` and `hasGrayRelease`, and lists the `details` that change (`name`, `old`, `new`). Content that differs has `oldMd5` and `newMd5` and, for an import, the archive''s `content`. `data.missingIds` lists the sources of a clone that do not exist. New content that is invalid has `syntaxError`, with `format`, `line` and `reason`, or `unchecked` if the node lacks the memory.'
        schema: {type: boolean, default: false}
      - name: fingerprints
        in: query
        description: The fingerprints of an import's preview, in its order and comma-separated. Send a long list as a form field.
        schema: {type: string}
      - name: namespace
        in: query
        description: Target namespace of an import.
        schema: {type: string}
      - name: content
        in: query
        description: The content.
        required: true
        schema: {type: string}
        example: 'a: 1'
      - name: tag
        in: query
        description: Publishes a gray release for clients with this tag.
        schema: {type: string, maxLength: 16}
      - name: type
        in: query
        description: '`properties`, `xml`, `json`, `text`, `html`, `yaml`, `toml` or `unset`. Any other value means text.'
        schema: {type: string, default: text}
      - name: appName
        in: query
        description: The application that it is for.
        schema: {type: string, maxLength: 128}
      - name: config_tags
        in: query
        description: Up to five comma-separated search tags.
        schema: {type: string}
      - name: desc
        in: query
        description: What it is for.
        schema: {type: string, maxLength: 128}
      - name: use
        in: query
        description: Stored and returned unchanged.
        schema: {type: string, maxLength: 32}
      - name: effect
        in: query
        description: Stored and returned unchanged.
        schema: {type: string, maxLength: 32}
      - name: schema
        in: query
        description: Stored and returned unchanged.
        schema: {type: string, maxLength: 32768}
      - name: encryptedDataKey
        in: query
        description: Data key that clients need to decrypt encrypted content. Unchanged content keeps its key.
        schema: {type: string, maxLength: 1024}
      responses:
        '200':
          description: The config is published and visible on this node.
          content:
            application/json:
              schema:
                oneOf:
                - {type: boolean}
                - {type: object}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
    delete:
      operationId: removeConfig
      tags: [configurations]
      summary: Deletes a config and its gray releases; succeeds if it does not exist.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/group'}
      - {$ref: '#/components/parameters/tenant'}
      - name: tag
        in: query
        description: Deletes only the gray release for this tag.
        schema: {type: string, maxLength: 16}
      - name: beta
        in: query
        description: '`true`: removes only the beta release.'
        schema: {type: string}
      - name: delType
        in: query
        description: '`ids` deletes the configs listed in `ids`, and needs no other parameter.'
        schema: {type: string}
      - name: ids
        in: query
        description: Comma-separated config ids.
        schema: {type: string}
      responses:
        '200':
          description: Deleted.
          content:
            application/json:
              schema:
                oneOf:
                - {type: boolean}
                - {type: object}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/cs/configs/catalog:
    get:
      operationId: describeConfig
      tags: [configurations]
      summary: Returns the metadata of a config, without its content.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/group'}
      - {$ref: '#/components/parameters/tenant'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, data]}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/cs/configs/check:
    post:
      operationId: checkConfig
      tags: [configurations]
      summary: Validates YAML, JSON, XML, properties or TOML content and locates errors. Stores nothing.
      parameters:
      - name: type
        in: query
        description: Config type. Other types are checked only for conflict markers.
        required: true
        schema: {type: string}
        example: yaml
      - {name: dataId, in: query, description: 'Its extension decides if the type is `text`.', schema: {type: string}}
      - name: content
        in: query
        description: The content.
        required: true
        schema: {type: string}
        example: 'a: 1: 2'
      - name: format
        in: query
        description: Also returns the content pretty-printed, if it is JSON.
        schema: {type: boolean, default: false}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  code: {type: integer}
                  message: {type: 'null'}
                  data:
                    type: object
                    properties:
                      right: {type: boolean}
                      line: {type: integer, description: 'Position of the error, starting at 1. Omitted if unknown.'}
                      reason: {type: string}
                      formatted: {type: string}
                    required: [right]
                    additionalProperties: false
                required: [code, data]
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/cs/rollouts:
    get:
      operationId: listRollouts
      tags: [rollouts]
      summary: Lists the rollouts and proposals that the caller may read, newest first.
      parameters:
      - {name: tenant, in: query, description: 'Only this namespace; empty or `public` is the public one.', schema: {type: string}}
      - {name: group, in: query, description: Only this group., schema: {type: string}}
      - {name: dataId, in: query, description: Only this data ID., schema: {type: string}}
      - {name: open, in: query, description: Only those that have not ended., schema: {type: boolean, default: false}}
      responses:
        '200': {$ref: '#/components/responses/Rollouts'}
        '400': {$ref: '#/components/responses/Invalid'}
        '503': {$ref: '#/components/responses/Unavailable'}
    post:
      operationId: startRollout
      tags: [rollouts]
      summary: Starts a rollout of new content for an existing config.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/group'}
      - {$ref: '#/components/parameters/tenant'}
      - {name: content, in: query, description: The new content., required: true, schema: {type: string}, example: 'pool: 20'}
      - {$ref: '#/components/parameters/baseMd5'}
      - {$ref: '#/components/parameters/forceSyntax'}
      - {$ref: '#/components/parameters/rolloutComment'}
      - {$ref: '#/components/parameters/rolloutSteps'}
      - {$ref: '#/components/parameters/rolloutBake'}
      - {$ref: '#/components/parameters/rolloutTolerance'}
      - {$ref: '#/components/parameters/healthPath'}
      - {$ref: '#/components/parameters/healthPort'}
      - {$ref: '#/components/parameters/rolloutService'}
      - {$ref: '#/components/parameters/rolloutQuery'}
      - {$ref: '#/components/parameters/rolloutDryRun'}
      responses:
        '200': {$ref: '#/components/responses/RolloutOrPreview'}
        '400': {$ref: '#/components/responses/Invalid'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/cs/rollouts/detail:
    get:
      operationId: showRollout
      tags: [rollouts]
      summary: Returns a rollout or proposal, with its content and the one that it replaces, as long as the history has them.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/group'}
      - {$ref: '#/components/parameters/tenant'}
      - {$ref: '#/components/parameters/rolloutId'}
      responses:
        '200': {$ref: '#/components/responses/Rollout'}
        '400': {$ref: '#/components/responses/Invalid'}
        '404': {$ref: '#/components/responses/NoRollout'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/cs/rollouts/propose:
    post:
      operationId: proposeConfig
      tags: [rollouts]
      summary: Proposes content of at most 256 KiB. It needs only read permission.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/group'}
      - {$ref: '#/components/parameters/tenant'}
      - {name: content, in: query, description: The new content., required: true, schema: {type: string}, example: 'pool: 20'}
      - {$ref: '#/components/parameters/baseMd5'}
      - {$ref: '#/components/parameters/forceSyntax'}
      - {name: comment, in: query, description: The reason., required: true, schema: {type: string, maxLength: 500}, example: A larger pool}
      responses:
        '200': {$ref: '#/components/responses/Rollout'}
        '400': {$ref: '#/components/responses/Invalid'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/cs/rollouts/approve:
    post:
      operationId: approveProposal
      tags: [rollouts]
      summary: Publishes a proposal or, given any part of a plan, rolls it out. An outdated one needs `baseMd5`.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/group'}
      - {$ref: '#/components/parameters/tenant'}
      - {$ref: '#/components/parameters/rolloutId'}
      - {$ref: '#/components/parameters/baseMd5'}
      - {$ref: '#/components/parameters/forceSyntax'}
      - {$ref: '#/components/parameters/rolloutSteps'}
      - {$ref: '#/components/parameters/rolloutBake'}
      - {$ref: '#/components/parameters/rolloutTolerance'}
      - {$ref: '#/components/parameters/healthPath'}
      - {$ref: '#/components/parameters/healthPort'}
      - {$ref: '#/components/parameters/rolloutService'}
      - {$ref: '#/components/parameters/rolloutQuery'}
      - {$ref: '#/components/parameters/rolloutDryRun'}
      responses:
        '200': {$ref: '#/components/responses/RolloutOrPreview'}
        '400': {$ref: '#/components/responses/Invalid'}
        '404': {$ref: '#/components/responses/NoRollout'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/cs/rollouts/reject:
    post:
      operationId: rejectProposal
      tags: [rollouts]
      summary: Rejects a proposal. Its author needs no write permission.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/group'}
      - {$ref: '#/components/parameters/tenant'}
      - {$ref: '#/components/parameters/rolloutId'}
      - {$ref: '#/components/parameters/rolloutComment'}
      responses:
        '200': {$ref: '#/components/responses/Rollout'}
        '400': {$ref: '#/components/responses/Invalid'}
        '404': {$ref: '#/components/responses/NoRollout'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/cs/rollouts/pause:
    post:
      operationId: pauseRollout
      tags: [rollouts]
      summary: Keeps a rollout at its step. It can still roll back.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/group'}
      - {$ref: '#/components/parameters/tenant'}
      - {$ref: '#/components/parameters/rolloutId'}
      - {$ref: '#/components/parameters/rolloutComment'}
      responses:
        '200': {$ref: '#/components/responses/Rollout'}
        '400': {$ref: '#/components/responses/Invalid'}
        '404': {$ref: '#/components/responses/NoRollout'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/cs/rollouts/continue:
    post:
      operationId: continueRollout
      tags: [rollouts]
      summary: Continues a paused rollout, or ends a manual step.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/group'}
      - {$ref: '#/components/parameters/tenant'}
      - {$ref: '#/components/parameters/rolloutId'}
      - {$ref: '#/components/parameters/rolloutComment'}
      responses:
        '200': {$ref: '#/components/responses/Rollout'}
        '400': {$ref: '#/components/responses/Invalid'}
        '404': {$ref: '#/components/responses/NoRollout'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/cs/rollouts/finish:
    post:
      operationId: finishRollout
      tags: [rollouts]
      summary: Skips the remaining steps, and publishes to everyone.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/group'}
      - {$ref: '#/components/parameters/tenant'}
      - {$ref: '#/components/parameters/rolloutId'}
      - {$ref: '#/components/parameters/rolloutComment'}
      responses:
        '200': {$ref: '#/components/responses/Rollout'}
        '400': {$ref: '#/components/responses/Invalid'}
        '404': {$ref: '#/components/responses/NoRollout'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/cs/rollouts/abort:
    post:
      operationId: abortRollout
      tags: [rollouts]
      summary: Withdraws the new content.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/group'}
      - {$ref: '#/components/parameters/tenant'}
      - {$ref: '#/components/parameters/rolloutId'}
      - {$ref: '#/components/parameters/rolloutComment'}
      responses:
        '200': {$ref: '#/components/responses/Rollout'}
        '400': {$ref: '#/components/responses/Invalid'}
        '404': {$ref: '#/components/responses/NoRollout'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/cs/configs/releases/promote:
    post:
      operationId: promoteRelease
      tags: [rollouts]
      summary: Publishes a gray release to everyone, and stops it. An outdated one needs `baseMd5`.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/group'}
      - {$ref: '#/components/parameters/tenant'}
      - {name: tag, in: query, description: 'A tag release, instead of the beta release.', schema: {type: string}}
      - {name: md5, in: query, description: The MD5 that the gray release must have., schema: {type: string}}
      - {$ref: '#/components/parameters/baseMd5'}
      responses:
        '200': {$ref: '#/components/responses/Promoted'}
        '400': {$ref: '#/components/responses/Invalid'}
        '404': {$ref: '#/components/responses/NoRollout'}
        '409': {$ref: '#/components/responses/Conflict'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/cs/configs/releases:
    get:
      operationId: listReleases
      tags: [configurations]
      summary: Lists the gray releases (beta and tag) of a config.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/group'}
      - {$ref: '#/components/parameters/tenant'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  code: {type: integer}
                  message: {type: 'null'}
                  data:
                    type: array
                    items:
                      type: object
                      properties:
                        tag: {type: string, description: Empty for the beta release.}
                        betaIps: {type: string}
                        type: {type: string}
                        md5: {type: string}
                        content: {type: string}
                        encryptedDataKey: {type: string}
                        lastModified: {type: integer}
                        outdated: {type: boolean, description: 'The config was published after it began, and differs.'}
                        rollout: {type: string, description: The ID of the rollout that it belongs to.}
                      required: [tag, betaIps, type, md5, content, lastModified]
                      additionalProperties: false
                required: [code, data]
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/cs/configs/listener:
    get:
      operationId: configListeners
      tags: [configurations]
      summary: Lists the listeners of a config on this node, by address, with the checksum that each has.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/group'}
      - {$ref: '#/components/parameters/tenant'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ConfigListeners'}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
    post:
      operationId: listenToConfigs
      tags: [configurations]
      summary: Reports which of a client's configs have changed (long poll).
      description: |
        With the `Long-Pulling-Timeout` header (ms), responds on the first change or at the timeout. With
        `Long-Pulling-Timeout-No-Hangup`, responds immediately. Without either, the result is in the header
        `Probe-Modify-Response-New`.
      parameters:
      - name: Listening-Configs
        in: query
        description: |
          One record per config: data id, group, the client's checksum and an optional namespace,
          separated by 0x02 and terminated by 0x01.
        required: true
        schema: {type: string}
        example: "app.yaml\x02DEFAULT_GROUP\x02\x01"
      responses:
        '200':
          description: The changed configs, in the same format without checksums. Empty if none changed.
          content:
            text/plain:
              schema: {type: string}
              example: app.yaml%02DEFAULT_GROUP%01
        '400': {$ref: '#/components/responses/Invalid'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/cs/listener:
    get:
      operationId: listenedConfigs
      tags: [configurations]
      summary: Lists the configs that clients at an address listen to on this node.
      parameters:
      - name: ip
        in: query
        description: The address.
        required: true
        schema: {type: string}
        example: 10.0.0.5
      - name: all
        in: query
        description: Includes all namespaces, not only `tenant`.
        schema: {type: boolean, default: false}
      - {$ref: '#/components/parameters/tenant'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ConfigListeners'}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/cs/history:
    get:
      operationId: configHistory
      tags: [configurations]
      summary: Returns the history of a config and its gray releases, or one entry with its content.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/group'}
      - {$ref: '#/components/parameters/tenant'}
      - name: search
        in: query
        description: '`accurate` lists all entries, newest first.'
        schema: {type: string}
        example: accurate
      - name: nid
        in: query
        description: The id of an entry.
        schema: {type: integer}
      - name: pageNo
        in: query
        description: Page number, starting at 1.
        schema: {type: integer, minimum: 1, default: 1}
      - name: pageSize
        in: query
        description: Page size.
        schema: {type: integer, minimum: 1, maximum: 500, default: 100}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/cs/history/previous:
    get:
      operationId: previousConfig
      tags: [configurations]
      summary: Returns the previous version of a config, or nothing if there is none.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/group'}
      - {$ref: '#/components/parameters/tenant'}
      - name: id
        in: query
        description: The id of the configuration.
        required: true
        schema: {type: integer}
        example: 1
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/cs/history/deleted:
    get:
      operationId: listDeletedConfigs
      tags: [configurations]
      summary: Lists the deleted configs that have a history, each with its latest entry.
      parameters:
      - {$ref: '#/components/parameters/tenant'}
      - {name: group, in: query, description: 'Group, with * as a wildcard.', schema: {type: string}}
      - {name: dataId, in: query, description: 'Data ID, with * as a wildcard.', schema: {type: string}}
      - {name: pageNo, in: query, description: 'Page number, starting at 1.', schema: {type: integer, default: 1}}
      - {name: pageSize, in: query, description: 'Page size.', schema: {type: integer, default: 20}}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  totalCount: {type: integer}
                  pageItems: {type: array, items: {type: object}}
                required: [totalCount, pageItems]
                additionalProperties: false
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/cs/history/configs:
    get:
      operationId: namespaceConfigs
      tags: [configurations]
      summary: Lists the configs of a namespace, without their content.
      parameters:
      - {name: tenant, in: query, required: true, schema: {type: string}, example: public, description: The namespace.}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: array, items: {type: object}}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/cs/ops/localCache:
    post:
      operationId: syncConfigs
      tags: [configurations]
      summary: Responds once this node serves every acknowledged change. With a database, all nodes read it again.
      responses:
        '200':
          description: Success.
          content:
            text/plain:
              schema: {type: string}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/cs/ops/log:
    put:
      operationId: setConfigLogLevel
      tags: [configurations]
      summary: Sets the level of a log on this node, until it restarts.
      parameters:
      - {name: logName, in: query, required: true, schema: {type: string}, example: core, description: Unknown names are ignored.}
      - {name: logLevel, in: query, required: true, schema: {type: string}, example: INFO, description: The level.}
      responses:
        '200':
          description: Success.
          content:
            text/plain:
              schema: {type: string}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/cs/capacity:
    get:
      operationId: configCapacity
      tags: [configurations]
      summary: Returns the config quota and usage of a group in the public namespace, or of another namespace.
      parameters:
      - name: group
        in: query
        description: The group. Empty for the whole server.
        schema: {type: string}
        example: DEFAULT_GROUP
      - {$ref: '#/components/parameters/tenant'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, data]}
        '400':
          description: Neither a group nor a namespace was specified.
          content:
            application/json:
              schema: {type: object}
            text/plain:
              schema: {type: string}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
    post:
      operationId: setConfigCapacity
      tags: [configurations]
      summary: Sets the config quota. Existing configs are kept.
      parameters:
      - name: group
        in: query
        description: The group. Empty for the whole server.
        schema: {type: string}
        example: DEFAULT_GROUP
      - {$ref: '#/components/parameters/tenant'}
      - name: quota
        in: query
        description: Maximum number of configs.
        schema: {type: integer, minimum: 0}
        example: 500
      - name: maxSize
        in: query
        description: Maximum content size in bytes.
        schema: {type: integer, minimum: 0}
      - name: maxAggrCount
        in: query
        description: Stored and returned unchanged.
        schema: {type: integer, minimum: 0}
      - name: maxAggrSize
        in: query
        description: Stored and returned unchanged.
        schema: {type: integer, minimum: 0}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, data]}
        '400':
          description: No group or namespace, or no limit, was specified.
          content:
            application/json:
              schema: {type: object}
            text/plain:
              schema: {type: string}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/cs/health:
    get:
      operationId: configHealth
      tags: [configurations]
      summary: Reports whether configs are writable. They stay readable while the database is down.
      responses:
        '200':
          description: '`UP`, or `DOWN:` followed by what is down.'
          content:
            text/plain:
              schema: {type: string}
              example: UP
  /v1/cs/communication/dataChange:
    get:
      operationId: configChanged
      tags: [configurations]
      summary: Notifies this node that another server changed a config in the shared database.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/group'}
      - {$ref: '#/components/parameters/tenant'}
      responses:
        '200':
          description: The config is reloaded.
          content:
            application/json:
              schema: {type: boolean}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/console/namespaces:
    get:
      operationId: listNamespaces
      tags: [console]
      summary: Lists namespaces, returns one, or checks whether an id is in use.
      parameters:
      - name: show
        in: query
        description: '`all` returns the namespace given by namespaceId.'
        schema: {type: string}
      - name: namespaceId
        in: query
        description: Namespace id, for `show=all`.
        schema: {type: string}
      - name: checkNamespaceIdExist
        in: query
        description: Only checks whether customNamespaceId is in use.
        schema: {type: boolean, default: false}
      - name: customNamespaceId
        in: query
        description: The id to look for.
        schema: {type: string}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                oneOf:
                - {$ref: '#/components/schemas/Namespaces'}
                - {$ref: '#/components/schemas/Namespace'}
                - {type: boolean}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
    post:
      operationId: createNamespace
      tags: [console]
      summary: 'Creates a namespace. `false`: the id is malformed or taken.'
      parameters:
      - name: customNamespaceId
        in: query
        description: Namespace id. Generated if empty.
        required: true
        schema: {type: string}
        example: dev
      - name: namespaceName
        in: query
        description: Its name.
        required: true
        schema: {type: string, maxLength: 256}
        example: Dev
      - name: namespaceDesc
        in: query
        description: What it is for.
        schema: {type: string, maxLength: 256}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: boolean}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
    put:
      operationId: updateNamespace
      tags: [console]
      summary: Changes name and description of a namespace.
      parameters:
      - name: namespace
        in: query
        description: Its id.
        required: true
        schema: {type: string}
        example: dev
      - name: namespaceShowName
        in: query
        description: Its name.
        required: true
        schema: {type: string, maxLength: 256}
        example: Dev
      - name: namespaceDesc
        in: query
        description: What it is for.
        schema: {type: string, maxLength: 256}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: boolean}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
    delete:
      operationId: removeNamespace
      tags: [console]
      summary: Deletes a namespace. Its services are kept.
      parameters:
      - name: namespaceId
        in: query
        description: Its id.
        required: true
        schema: {type: string}
        example: dev
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: boolean}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/console/health/liveness:
    get:
      operationId: liveness
      tags: [console]
      summary: Liveness probe.
      responses:
        '200':
          description: Alive.
          content:
            text/plain:
              schema: {type: string}
              example: OK
  /v1/console/health/readiness:
    get:
      operationId: readiness
      tags: [console]
      summary: Readiness probe.
      responses:
        '200':
          description: Ready.
          content:
            text/plain:
              schema: {type: string}
              example: OK
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/console/server/state:
    get:
      operationId: serverState
      tags: [console]
      summary: Returns the version and mode.
      parameters:
        - {name: checks, in: query, schema: {type: boolean}, description: 'Nactor only: adds the results that `nactor doctor` needs.'}
        - {name: unsupported, in: query, schema: {type: boolean}, description: 'With `checks`: adds what works only in Nacos, for administrators.'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  version: {type: string}
                  standalone_mode: {type: string, enum: [standalone, cluster]}
                  function_mode: {type: [string, 'null'], description: 'Enabled function: `naming`, `config`, or null for both.'}
                  auth_enabled: {type: string, enum: ['true', 'false'], description: Whether authentication is enabled.}
                  auth_admin_request: {type: string, enum: ['true', 'false'], description: Whether the first administrator has yet to be created.}
                  startup_mode: {type: string, enum: [standalone, cluster]}
                  server_port: {type: string}
                  auth_system_type: {type: string, enum: [nacos, ldap, oidc]}
                  login_page_enabled: {type: string, enum: ['true', 'false']}
                  console_ui_enabled: {type: string, enum: ['true', 'false']}
                  maxContent: {type: string, description: Maximum size of a config's content in bytes.}
                  token_valid: {type: string, enum: ['true', 'false'], description: 'With `checks`: whether the request has a valid token.'}
                  default_password: {type: string, enum: ['true', 'false', unknown], description: 'With `checks`: whether the user `nacos` has the default password.'}
                  default_token_key: {type: string, enum: ['true', 'false', unknown], description: 'With `checks`: whether the default token key of Nacos is accepted.'}
                  overloads:
                    type: array
                    description: 'With `checks`: the current overloads of this node. Omitted if there are none.'
                    items:
                      type: object
                      properties:
                        resource: {type: string, enum: [cpu, memory]}
                        since: {type: string, format: date-time}
                        rejected: {type: integer, description: Requests and connections.}
                        heaviest: {$ref: '#/components/schemas/HeaviestClients'}
                      required: [resource, since, rejected]
                  webhook_warnings: {type: array, items: {type: string}, description: 'With `checks`, for administrators or with authentication off: namespace filters that match nothing.'}
                  unsupported: {$ref: '#/components/schemas/Findings'}
                  context_path: {type: string, description: 'In a cluster, if it is not `/nacos`.'}
                  bridge: {type: string, description: Id of this server's bridge to a remote server. Omitted if there is none.}
                required: [version, standalone_mode, function_mode, auth_enabled, auth_admin_request]
                additionalProperties: false
  /v1/console/server/announcement:
    get:
      operationId: consoleAnnouncement
      tags: [console]
      summary: Returns an empty announcement, for Nacos's console.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object}
  /v1/console/server/guide:
    get:
      operationId: consoleGuide
      tags: [console]
      summary: Returns an empty guide, for Nacos's console.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object}
  /v1/console/troubles:
    get:
      operationId: showTroubles
      tags: [console]
      summary: Reports problems that need attention, for the services that the caller may read.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  code: {type: integer}
                  message: {type: 'null'}
                  data:
                    type: object
                    properties:
                      serviceCount: {type: integer, description: Services with an unhealthy instance or no available one.}
                      withoutHealthyCount: {type: integer, description: Services with instances but no available one.}
                      unhealthyInstanceCount: {type: integer}
                      uncheckedInstanceCount: {type: integer, description: Instances whose health is not checked. Absent if there are none.}
                      services:
                        type: array
                        description: The worst 20 of them.
                        items: {$ref: '#/components/schemas/ServiceHealth'}
                      savesChanges: {type: boolean, description: False if this node cannot persist changes because its database is unreachable or its disk is full. See its log for the reason.}
                      withoutConsumersCount: {type: integer, description: Those of withoutHealthyCount that have no outage.}
                      outageCount: {type: integer}
                      outages: {type: array, description: The latest 20 services with an outage., items: {$ref: '#/components/schemas/ServiceHealth'}}
                      outagesByNamespace: {type: object, additionalProperties: {type: integer}}
                      pausedRollouts: {$ref: '#/components/schemas/WaitingRollouts'}
                      proposals: {$ref: '#/components/schemas/WaitingRollouts'}
                      offlineHosts:
                        type: object
                        description: Hosts with an offline instance.
                        properties:
                          count: {type: integer}
                          ips: {type: array, items: {type: string}, description: The first 20.}
                      nodeConditions:
                        type: array
                        items:
                          type: object
                          properties:
                            node: {type: string}
                            kind: {type: string, description: 'cpu or memory for an overload, database-restoring, database-vanished, or certificate if one expires within 14 days.'}
                            since: {type: string, description: RFC 3339.}
                            expires: {type: string, description: When the certificate expires. RFC 3339.}
                      missingNodes: {type: array, items: {type: string}, description: Live nodes whose consumers may be missing from the outages.}
                    required: [serviceCount, withoutHealthyCount, unhealthyInstanceCount, services, savesChanges]
                    additionalProperties: false
                required: [code, data]
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/console/access:
    get:
      operationId: showAccess
      tags: [console]
      summary: Reports what the caller may do.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  code: {type: integer}
                  message: {type: 'null'}
                  data:
                    type: object
                    properties:
                      admin: {type: boolean}
                      permissions:
                        type: array
                        items:
                          type: object
                          properties:
                            resource: {type: string}
                            action: {type: string}
                      home: {type: string, description: The node's home. For administrators only.}
                      database: {type: boolean, description: Configs are stored in an external database.}
                      mcp: {type: boolean, description: There are MCP servers that the caller may list.}
                      https: {type: boolean, description: The HTTP port has TLS.}
                      grpcTls: {type: boolean, description: The gRPC port has TLS.}
                      installations:
                        type: object
                        description: How the nodes of a cluster are installed, by node ID, if they have reported it. For administrators only.
                        additionalProperties:
                          type: object
                          properties:
                            home: {type: string}
                            scripts: {type: boolean, description: The home has a bin/startup.sh that needs no options to restart the node.}
                    required: [admin, permissions, database]
                    additionalProperties: false
                required: [code, data]
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/console/changes:
    get:
      operationId: listChanges
      tags: [console]
      summary: Lists the latest 1,000 changes and 100 failed ones of each node since its start, newest first.
      parameters:
      - {name: search, in: query, description: 'Part of the user, address or request.', schema: {type: string}}
      - {name: pageNo, in: query, description: 'Page number, starting at 1.', schema: {type: integer, default: 1}}
      - {name: pageSize, in: query, description: 'Page size.', schema: {type: integer, default: 50}}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  code: {type: integer}
                  message: {type: 'null'}
                  data:
                    type: object
                    properties:
                      count: {type: integer}
                      changes:
                        type: array
                        items:
                          type: object
                          properties:
                            time: {type: integer, description: Unix ms.}
                            node: {type: string}
                            username: {type: string}
                            address: {type: string}
                            request: {type: string}
                            target:
                              type: object
                              properties:
                                kind: {type: string, enum: [service, config]}
                                namespaceId: {type: string}
                                group: {type: string}
                                name: {type: string}
                            status: {type: integer, description: HTTP status.}
                          required: [time, node, username, address, request, status]
                          additionalProperties: false
                      missingNodes: {type: array, items: {type: string}, description: Nodes that did not respond.}
                    required: [count, changes, missingNodes]
                    additionalProperties: false
                required: [code, data]
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/console/events:
    get:
      operationId: listEvents
      tags: [console]
      summary: Lists the events of all nodes that the caller may read, newest first. See docs/events.md.
      parameters:
      - {name: since, in: query, description: 'Earliest time, in RFC 3339 or Unix ms.', schema: {type: string}}
      - {name: until, in: query, description: 'The events are before this time.', schema: {type: string}}
      - {name: namespaceId, in: query, description: 'Namespace ID, or public. Default: all.', schema: {type: string}}
      - {name: group, in: query, description: 'Group. Default: all.', schema: {type: string}}
      - {name: service, in: query, description: 'Service name, without its group.', schema: {type: string}}
      - {name: dataId, in: query, description: 'Config. With service, the events of both.', schema: {type: string}}
      - {name: ip, in: query, description: 'Address of an instance, a caller, a subscriber or a node.', schema: {type: string}}
      - {name: user, in: query, description: 'Who made the change.', schema: {type: string}}
      - {name: partial, in: query, description: 'group, service, dataId and user match any part of a name, and an incomplete ip any part of an address.', schema: {type: boolean, default: false}}
      - {name: fold, in: query, description: 'An import, clone or restore is one event of kind bulk.change. Ignored with after, service or dataId.', schema: {type: boolean, default: false}}
      - {name: kind, in: query, description: 'Comma-separated kinds, or their parts before the dot.', schema: {type: string}}
      - {name: limit, in: query, description: 'Page size, at most 1000.', schema: {type: integer, default: 100}}
      - {name: cursor, in: query, description: 'next of a response: lists older events.', schema: {type: string}}
      - {name: after, in: query, description: 'follow of a response: lists the events stored since, oldest first.', schema: {type: string}}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  events:
                    type: array
                    items:
                      type: object
                      description: Fields that are empty or 0 are omitted. Later releases may add kinds, causes and fields.
                      properties:
                        seq: {type: integer, description: Position in the store of its node.}
                        time: {type: string, description: RFC 3339.}
                        id: {type: string, description: Shared by the copies of one fact on several nodes.}
                        node: {type: string, description: The node that recorded it.}
                        kind: {type: string}
                        namespace: {type: string}
                        namespaceName: {type: string, description: 'The current name, if the namespace was created.'}
                        group: {type: string}
                        service: {type: string}
                        dataId: {type: string}
                        ip: {type: string, description: Of the instance.}
                        port: {type: integer}
                        cluster: {type: string}
                        persistent: {type: boolean}
                        cause: {type: string}
                        user: {type: string}
                        source: {type: string, description: IP address of the caller.}
                        operator: {type: boolean, description: The request that changed the instance is in the audit log.}
                        availability: {type: string, enum: [lost, gained], description: The service lost its last available instance or gained its first.}
                        reason: {type: string}
                        lastHeartbeat: {type: string, description: RFC 3339.}
                        connection: {type: string, description: Connection ID.}
                        changed: {type: array, items: {type: string, enum: [weight, metadata]}}
                        weight: {type: number}
                        previousWeight: {type: number}
                        drained: {type: boolean, description: A drain keeps the new instance offline.}
                        md5: {type: string}
                        previousMd5: {type: string}
                        gray: {type: string, description: beta or tag/NAME.}
                        subscribers: {type: integer}
                        delivered: {type: integer}
                        slowest: {type: string}
                        slowestMs: {type: integer}
                        undelivered: {type: array, items: {type: string}, description: At most 20 addresses.}
                        member: {type: string, description: The node concerned.}
                        version: {type: string}
                        dataModel: {type: string}
                        heaviest: {$ref: '#/components/schemas/HeaviestClients'}
                        op: {type: string}
                        request: {type: string, description: As in the audit log.}
                        status: {type: integer, description: HTTP status.}
                        params: {type: object, additionalProperties: {type: string}}
                        of: {type: string, description: The kind of the omitted events.}
                        count: {type: integer}
                        omitted: {type: integer, description: Earlier events about the same subject that were not kept.}
                        since: {type: string, description: 'When a bulk.change began, in RFC 3339. Its count is that of its configs.'}
                        others: {type: integer, description: The other changes of a bulk.change.}
                      required: [seq, time, id, node, kind]
                  next: {type: string, description: Absent on the last page.}
                  follow: {type: string}
                  more: {type: boolean, description: There are more events after follow already.}
                  missingNodes: {type: array, items: {type: string}, description: Nodes that did not respond.}
                required: [events, follow, more, missingNodes]
                additionalProperties: false
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/catalog/health/services:
    get:
      operationId: listServiceHealth
      tags: [console]
      summary: Lists services with their health, including removed ones with an outage. It also takes the filters of /v1/ns/catalog/services.
      parameters:
      - {name: outage, in: query, description: 'Only the services with an outage.', schema: {type: boolean, default: false}}
      - {$ref: '#/components/parameters/namespaceId'}
      - {name: pageNo, in: query, description: 'Page number, starting at 1.', schema: {type: integer, default: 1}}
      - {name: pageSize, in: query, description: 'Page size.', schema: {type: integer, default: 20}}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  code: {type: integer}
                  message: {type: 'null'}
                  data:
                    type: object
                    properties:
                      count: {type: integer}
                      services: {type: array, items: {$ref: '#/components/schemas/ServiceHealth'}}
                    required: [count, services]
                    additionalProperties: false
                required: [code, data]
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/catalog/health/service:
    get:
      operationId: showServiceHealth
      tags: [console]
      summary: Returns the health of a service, and why its instances are unhealthy or not checked.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  code: {type: integer}
                  message: {type: 'null'}
                  data:
                    type: object
                    description: The fields of ServiceHealth, and these.
                    properties:
                      unhealthyInstances: {type: array, items: {$ref: '#/components/schemas/InstanceHealth'}}
                      uncheckedInstances: {type: array, items: {$ref: '#/components/schemas/InstanceHealth'}}
                    required: [unhealthyInstances, uncheckedInstances]
                required: [code, data]
        '400': {$ref: '#/components/responses/Invalid'}
        '404': {$ref: '#/components/responses/NotFound'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/console/figures:
    get:
      operationId: showFigures
      tags: [console]
      summary: Returns this node's activity over the last hour, sampled every 20 seconds and now.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  code: {type: integer}
                  message: {type: 'null'}
                  data:
                    type: array
                    items:
                      type: object
                      properties:
                        at: {type: integer, description: Unix ms.}
                        services: {type: number}
                        instances: {type: number}
                        configurations: {type: number}
                        subscribers: {type: number}
                        connections: {type: number, description: Clients of 2.x that are connected.}
                        requests: {type: number, description: 'Cumulative since startup, like the following fields.'}
                        beats: {type: number}
                        pushes: {type: number}
                        pushSeconds: {type: number}
                        cpuSeconds: {type: number}
                        starting: {type: boolean, description: The node may not have had all data yet.}
                      required: [at, services, instances, configurations, subscribers, connections, requests, beats, pushes, pushSeconds, cpuSeconds]
                      additionalProperties: false
                required: [code, data]
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/console/figures/cluster:
    get:
      operationId: showClusterFigures
      tags: [console]
      summary: Returns the activity of all nodes over the last hour, every 20 seconds and now.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  code: {type: integer}
                  message: {type: 'null'}
                  data:
                    type: object
                    properties:
                      figures:
                        type: array
                        items:
                          type: object
                          properties:
                            at: {type: integer, description: Unix ms.}
                            services: {type: number}
                            instances: {type: number}
                            configurations: {type: number}
                            subscribers: {type: number, description: Subscriptions. Only the last figures count that of a 1.x client once; the others count it on each node.}
                            connections: {type: number, description: Clients of 2.x that are connected.}
                            requestsPerSecond: {type: number}
                            beatsPerSecond: {type: number}
                            pushesPerSecond: {type: number}
                            pushMillis: {type: number, description: Average time until a push is acknowledged.}
                            cpuCores: {type: number}
                          additionalProperties: false
                      missingNodes: {type: array, items: {type: string}, description: Nodes whose clients and load are not included.}
                      filtered: {type: boolean, description: 'The caller may not read everything. Services, instances and configurations then count what it may read, and are 0 in all but the last figures. Subscribers are 0.'}
                      subscribersEstimated: {type: boolean, description: A node has too many subscriptions of 1.x clients to compare them all.}
                    required: [figures, missingNodes]
                required: [code, data]
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/console/namespaces/usage:
    get:
      operationId: listNamespaceUsage
      tags: [console]
      summary: Counts the services and configs that the caller may read, in each namespace that has any.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  code: {type: integer}
                  message: {type: 'null'}
                  data:
                    type: array
                    items:
                      type: object
                      properties:
                        namespace: {type: string, description: Empty for `public`.}
                        serviceCount: {type: integer}
                        configCount: {type: integer}
                      required: [namespace, serviceCount, configCount]
                      additionalProperties: false
                required: [code, data]
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/console/search:
    get:
      operationId: search
      tags: [console]
      summary: Finds the MCP servers, services, configs and instances that the caller may read, in all namespaces. The shortest matches come first.
      parameters:
      - name: text
        in: query
        required: true
        description: Part of a name, a data ID or an instance's `ip:port`, in any letter case.
        schema: {type: string}
        example: orders
      - name: limit
        in: query
        description: The most results of each kind.
        schema: {type: integer, default: 20, minimum: 1, maximum: 500}
      - {name: namespaceId, in: query, description: 'Only this namespace, such as `public`.', schema: {type: string}}
      responses:
        '200': {$ref: '#/components/responses/SearchResults'}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
    post:
      operationId: searchByForm
      tags: [console]
      summary: The same search, for a text in a form, which no proxy logs.
      parameters:
      - {name: text, in: query, required: true, description: As with GET., schema: {type: string}, example: orders}
      - {name: limit, in: query, description: As with GET., schema: {type: integer, default: 20, minimum: 1, maximum: 500}}
      - {name: namespaceId, in: query, description: 'Only this namespace, such as `public`.', schema: {type: string}}
      responses:
        '200': {$ref: '#/components/responses/SearchResults'}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/console/clients:
    get:
      operationId: showClients
      tags: [console]
      summary: Lists publishers and subscribers on all nodes by address, limited to services that the caller may read.
      parameters:
      - name: ip
        in: query
        description: Part of the address.
        schema: {type: string}
      - name: offline
        in: query
        description: Only clients with an offline instance.
        schema: {type: boolean, default: false}
      - name: pageNo
        in: query
        description: Page number, starting at 1.
        schema: {type: integer, default: 1}
      - name: pageSize
        in: query
        description: Page size.
        schema: {type: integer, default: 50, maximum: 1000}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  code: {type: integer}
                  message: {type: 'null'}
                  data:
                    type: object
                    properties:
                      incomplete: {type: boolean, description: 'A node did not respond, or returned only a part of its clients.'}
                      count: {type: integer}
                      clients:
                        type: array
                        items:
                          type: object
                          properties:
                            ip: {type: string}
                            registered: {type: integer, description: Instances.}
                            offline: {type: integer, description: 'Offline instances, including drained ones that are not running.'}
                            subscribed: {type: integer, description: Services.}
                            agent: {type: string}
                            app: {type: string}
                          required: [ip, registered, subscribed, agent, app]
                          additionalProperties: false
                    required: [count, clients]
                    additionalProperties: false
                required: [code, data]
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/console/search/content:
    post:
      operationId: searchContent
      tags: [console]
      summary: Finds a text in the configs and gray releases that the caller may read, in all namespaces. Stores nothing.
      parameters:
      - name: text
        in: query
        required: true
        description: Part of a line; A to Z match in either case. Send it as a form, so that no proxy logs it.
        schema: {type: string}
        example: redis-01
      - {name: limit, in: query, description: The most results., schema: {type: integer, default: 100, minimum: 1, maximum: 500}}
      - {name: namespaceId, in: query, description: 'Only this namespace, such as `public`.', schema: {type: string}}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  code: {type: integer}
                  message: {type: 'null'}
                  data:
                    type: object
                    properties:
                      results:
                        type: array
                        items:
                          type: object
                          properties:
                            namespace: {type: string}
                            group: {type: string}
                            name: {type: string, description: The data ID.}
                            gray: {type: string, description: '`beta` or `tag/NAME`, for a gray release.'}
                            line: {type: integer, description: The number of the first matching line.}
                            text: {type: string, description: That line with up to 80 bytes on each side of the match.}
                            lines: {type: integer, description: How many lines match.}
                          required: [namespace, group, name, line, text, lines]
                          additionalProperties: false
                      total: {type: integer, description: Configs and gray releases that the caller may read.}
                      searched: {type: integer}
                      encrypted: {type: integer, description: Skipped.}
                      unreadable: {type: integer, description: Skipped.}
                      stopped: {type: string, enum: [limit, time], description: Why the search ended early. Omitted if it did not.}
                    required: [results, total, searched, encrypted, unreadable]
                    additionalProperties: false
                required: [code, data]
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/ns/catalog/host:
    get:
      operationId: showHost
      tags: [console]
      summary: Lists the instances of a host in the services that the caller may read. To drain it, patch each with `enabled=false`.
      parameters:
      - {name: address, in: query, required: true, description: 'An IP address, or `ip:port`.', schema: {type: string}, example: 10.0.0.5}
      - {name: namespaceId, in: query, description: Only in this namespace. The default is all., schema: {type: string}}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  code: {type: integer}
                  message: {type: 'null'}
                  data:
                    type: object
                    properties:
                      instances:
                        type: array
                        items: {$ref: '#/components/schemas/HostInstance'}
                      absent:
                        type: array
                        description: Overrides whose instances have gone.
                        items: {$ref: '#/components/schemas/HostInstance'}
                      in1xMode: {type: boolean, description: Registering again undoes an override.}
                      filtered: {type: boolean, description: The caller may not read everything.}
                      staleNodes: {type: array, items: {type: string}, description: Nodes that may serve discovery without seeing a drain. Omitted if there are none.}
                      downNodes: {type: array, items: {type: string}, description: Nodes that are dead or behind a partition. Omitted if there are none.}
                      canKeep: {type: boolean, description: A drain can have `keepSeconds`.}
                      cannotKeep: {type: string, description: Why it cannot.}
                      coversNewPorts: {type: boolean, description: All nodes honor `wholeHost`.}
                    required: [instances, in1xMode, filtered]
                    additionalProperties: false
                required: [code, data]
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/console/client:
    get:
      operationId: showClient
      tags: [console]
      summary: Returns the registrations, subscriptions and config listeners of the client at an address, limited to what the caller may read.
      parameters:
      - name: ip
        in: query
        description: The address.
        required: true
        schema: {type: string}
        example: 10.0.0.5
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  code: {type: integer}
                  message: {type: 'null'}
                  data:
                    type: object
                    properties:
                      incomplete: {type: boolean, description: 'A node did not respond, or returned only a part of its clients.'}
                      registered:
                        type: array
                        items: {$ref: '#/components/schemas/ClientInstance'}
                      absent:
                        type: array
                        description: Offline overrides whose instances have gone.
                        items: {$ref: '#/components/schemas/ClientInstance'}
                      subscribed:
                        type: array
                        items:
                          type: object
                          properties:
                            namespace: {type: string}
                            group: {type: string}
                            serviceName: {type: string}
                          required: [namespace, group, serviceName]
                          additionalProperties: false
                      listens:
                        type: array
                        items:
                          type: object
                          properties:
                            tenant: {type: string}
                            group: {type: string}
                            dataId: {type: string}
                            latest: {type: boolean, description: Whether the client has the current content.}
                          required: [tenant, group, dataId, latest]
                          additionalProperties: false
                    required: [registered, subscribed, listens]
                    additionalProperties: false
                required: [code, data]
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/core/cluster/nodes:
    get:
      operationId: clusterNodes
      tags: [core]
      summary: Lists the nodes.
      parameters:
      - name: keyword
        in: query
        description: Address prefix.
        schema: {type: string}
      - name: state
        in: query
        description: Only those in this state.
        schema: {type: string}
      - name: checks
        in: query
        description: 'Nactor only: the responding node probes the ports of the others, and lists the unreachable ones in its `extendInfo.brokenLinks`.'
        schema: {type: boolean}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  code: {type: integer}
                  message: {type: [string, 'null']}
                  data:
                    type: array
                    items: {$ref: '#/components/schemas/Member'}
                required: [code, message, data]
                additionalProperties: false
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/core/cluster/simple/nodes:
    get:
      operationId: clusterSimpleNodes
      tags: [core]
      summary: Lists the addresses of the nodes that are up.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  code: {type: integer}
                  message: {type: [string, 'null']}
                  data:
                    type: array
                    items: {type: string}
                required: [code, message, data]
                additionalProperties: false
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/core/cluster/self:
    get:
      operationId: clusterSelf
      tags: [core]
      summary: Returns this node.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  code: {type: integer}
                  message: {type: [string, 'null']}
                  data: {$ref: '#/components/schemas/Member'}
                required: [code, message, data]
                additionalProperties: false
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/core/cluster/health:
    get:
      operationId: clusterHealth
      tags: [core]
      summary: Returns the state of this node.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/StringResult'}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/core/cluster/store:
    get:
      operationId: clusterStore
      tags: [core]
      summary: 'Returns this node''s progress in creating the cluster store: none, claimed or made. Queried by nodes that start alongside Java nodes.'
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                required: [code, message, data]
                properties:
                  code: {type: integer}
                  message: {type: [string, 'null']}
                  data:
                    type: object
                    required: [store]
                    properties:
                      store: {type: string}
  /v1/core/cluster/server/leave:
    post:
      operationId: removeMembers
      tags: [core]
      summary: Permanently removes dead nodes, so that the cluster stops waiting for them.
      description: Removes all of the nodes or none. A live node is rejected. A removed node cannot rejoin with its data.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: array
              minItems: 1
              items: {type: string, description: 'The node''s ip:port, or its id.'}
            example: ['10.0.0.2:8848']
      responses:
        '200':
          description: The nodes were removed.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/StringResult'}
        '400': {$ref: '#/components/responses/Invalid'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/core/ops/actors:
    get:
      operationId: listActors
      tags: [core]
      summary: The actors of the cluster, active or passivated.
      parameters:
      - name: kind
        in: query
        description: 'Of this kind: `service`, `client` or `upgrade`.'
        schema: {type: string}
      - name: state
        in: query
        description: In this state.
        schema: {type: string, enum: [active, passivated]}
      - name: node
        in: query
        description: On the node with this address.
        schema: {type: string}
      - name: name
        in: query
        description: Substring of the identity.
        schema: {type: string}
      - name: sort
        in: query
        description: The greatest first, instead of by identity. It adds `rate` and `instances`, and takes a second.
        schema: {type: string, enum: [rate, mailbox, restarts, instances]}
      - {name: summary, in: query, description: Adds `nodes` and takes a second., schema: {type: boolean, default: false}}
      - name: pageNo
        in: query
        description: Page number, starting at 1.
        schema: {type: integer, default: 1}
      - name: pageSize
        in: query
        description: Page size.
        schema: {type: integer, default: 50, maximum: 1000}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  code: {type: integer}
                  message: {type: [string, 'null']}
                  data:
                    type: object
                    properties:
                      count: {type: integer}
                      sort: {type: string, description: As requested.}
                      actors:
                        type: array
                        items: {$ref: '#/components/schemas/Actor'}
                      incomplete:
                        type: array
                        description: The nodes that did not respond within 2 s, or are too old to sort. Omitted if there are none.
                        items:
                          type: object
                          properties:
                            node: {type: string}
                            reason: {type: string}
                      nodes:
                        type: array
                        description: All actors of each node that responds, whatever the filters select.
                        items:
                          type: object
                          properties:
                            node: {type: string}
                            grains: {type: integer}
                            activeGrains: {type: integer}
                            clients: {type: integer}
                            rate: {type: integer, description: Messages per second.}
                            coordinator: {type: boolean}
                    required: [count, actors]
                    additionalProperties: false
                required: [code, message, data]
                additionalProperties: false
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/core/ops/actors/detail:
    get:
      operationId: actorDetail
      tags: [core]
      summary: One actor and its state. Does not activate it.
      parameters:
      - name: identity
        in: query
        description: '`namespace@@group@@name` for a service, the connection id for a client, `cluster` for the upgrade coordinator.'
        required: true
        schema: {type: string}
        example: public@@DEFAULT_GROUP@@orders
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  code: {type: integer}
                  message: {type: [string, 'null']}
                  data: {$ref: '#/components/schemas/ActorDetail'}
                required: [code, message, data]
                additionalProperties: false
        '400': {$ref: '#/components/responses/Invalid'}
        '404': {$ref: '#/components/responses/NotFound'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/core/ops/bridge:
    get:
      operationId: showBridge
      tags: [core]
      summary: Returns the status of the bridge to another Nacos server.
      description: A bridge keeps this server and a remote one in sync; see docs/migration.md. One node leads it and knows whether it is connected.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  code: {type: integer}
                  message: {type: [string, 'null']}
                  data: {$ref: '#/components/schemas/Bridge'}
                required: [code, message, data]
                additionalProperties: false
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
    put:
      operationId: setBridge
      tags: [core]
      summary: Starts or updates a bridge to another Nacos server.
      description: The remote server must be reachable. With `preview`, nothing changes and the response describes what would be done.
      parameters:
      - name: preview
        in: query
        schema: {type: boolean, default: false}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/BridgeSettings'}
            example: {to: 'http://old-nacos:8848', namespaces: [public]}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  code: {type: integer}
                  message: {type: [string, 'null']}
                  data:
                    oneOf:
                    - {type: string}
                    - {$ref: '#/components/schemas/BridgePreview'}
                required: [code, message, data]
                additionalProperties: false
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
    delete:
      operationId: stopBridge
      tags: [core]
      summary: Stops the bridge.
      description: Syncs everything one last time. Unless forced, it is rejected while instances, configs or gray releases exist only on a reachable remote server. Mirrored instances are removed from both sides.
      parameters:
      - name: force
        in: query
        schema: {type: boolean, default: false}
      - name: report
        in: query
        description: Returns what still differs, and whether the bridge has stopped, instead of `ok` or an error.
        schema: {type: boolean, default: false}
      - name: namespaces
        in: query
        description: Comma-separated namespaces that the remote server may not reveal.
        schema: {type: string}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  code: {type: integer}
                  message: {type: [string, 'null']}
                  data:
                    oneOf:
                    - {type: string}
                    - type: object
                      properties:
                        stopped: {type: boolean}
                        problem: {type: string, description: Why the two sides could not be compared.}
                        report: {$ref: '#/components/schemas/BridgeReport'}
                        unmoved: {$ref: '#/components/schemas/Previewed'}
                      required: [stopped]
                      additionalProperties: false
                required: [code, message, data]
                additionalProperties: false
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/core/ops/bridge/verify:
    post:
      operationId: verifyBridge
      tags: [core]
      summary: Compares this server with the remote server of a bridge.
      description: It changes nothing without `syncFirst`. Without `to`, the remote server is that of the running bridge.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                to: {type: string}
                user: {type: string}
                password: {type: string}
                grpcTls: {type: boolean}
                also: {type: array, items: {type: string}, description: Namespaces that the remote server may not reveal.}
                selectedOnly: {type: boolean, description: Skips what the bridge's filters exclude.}
                syncFirst: {type: boolean, description: Has the running bridge sync everything before the comparison.}
            example: {also: [dev]}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  code: {type: integer}
                  message: {type: [string, 'null']}
                  data: {$ref: '#/components/schemas/BridgeReport'}
                required: [code, message, data]
                additionalProperties: false
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/core/ops/contents/age:
    get:
      operationId: contentsAge
      tags: [core]
      summary: Reports how stale this node's data may be.
      description: The data is an empty object while the node is ready and has a leader, or is standalone.
      responses:
        '200':
          description: The response.
          content:
            application/json:
              schema:
                type: object
                properties:
                  code: {type: integer}
                  message: {type: [string, 'null']}
                  data:
                    type: object
                    properties:
                      stale: {type: string, description: Why the node may lack changes.}
                      lastChange: {type: string, description: 'The time of its newest change, RFC 3339; absent if it has no data.'}
                      unapplied: {type: integer, description: Writes in its raft log that it does not know to be committed.}
                    additionalProperties: false
                required: [code, message, data]
                additionalProperties: false
  /v1/core/ops/contents:
    get:
      operationId: listContents
      tags: [core]
      summary: Exports the server's data in backup format.
      description: Returns the next page of objects of a kind, sorted by id. Repeat with the last id until the page is empty. Users include their password hashes.
      parameters:
      - name: kind
        in: query
        description: Object kind.
        required: true
        schema: {type: string, enum: [namespaces, users, permissions, switches, configurations, limits, services, history]}
        example: namespaces
      - name: after
        in: query
        description: Returns objects after this id.
        schema: {type: string}
      - name: listing
        in: query
        description: A random id, the same for all pages of one listing and new for each listing. It makes a long listing faster, because the node then keeps the sorted ids between pages.
        schema: {type: string}
      - name: stale
        in: query
        description: Lets a node that is not ready return what it has, which may lack changes, if it has no leader and knows no node that serves with one. Otherwise, or without data, it responds with 503.
        schema: {type: boolean, default: false}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  code: {type: integer}
                  message: {type: [string, 'null']}
                  data:
                    type: array
                    items: {$ref: '#/components/schemas/Content'}
                required: [code, message, data]
                additionalProperties: false
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
    post:
      operationId: putContent
      tags: [core]
      summary: Restores one object from a backup.
      description: An existing object with different content is kept unless overwriting is requested. Nothing is deleted. The request is idempotent.
      parameters:
      - name: overwrite
        in: query
        description: Replaces an object whose content differs.
        schema: {type: boolean, default: false}
      - name: dryRun
        in: query
        description: 'Dry run: writes nothing and reports what would be done.'
        schema: {type: boolean, default: false}
      - name: withHistory
        in: query
        description: The history will be restored too, so creating a config adds no entry to an empty history.
        schema: {type: boolean, default: false}
      - name: import
        in: query
        description: The object comes from another running server, not from a backup; see docs/migration.md.
        schema: {type: boolean, default: false}
      - name: last
        in: query
        description: This is the last config, so the response waits until the other nodes serve all of them; see docs/consistency.md.
        schema: {type: boolean, default: false}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Content'}
            example: {namespace: {id: dev, name: Development}}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  code: {type: integer}
                  message: {type: [string, 'null']}
                  data:
                    type: object
                    properties:
                      outcome: {type: string, enum: [created, updated], description: What was done. Omitted if nothing was.}
                      differs:
                        type: array
                        description: What differs on this server and was left unchanged.
                        items: {type: string}
                      note: {type: string, description: Something to know that is not a conflict.}
                    additionalProperties: false
                required: [code, message, data]
                additionalProperties: false
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/core/ops/idInfo:
    get:
      operationId: idInfo
      tags: [core]
      summary: Lists id generators. Always empty.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  code: {type: integer}
                  message: {type: [string, 'null']}
                  data:
                    type: object
                    additionalProperties: {type: object}
                required: [code, message, data]
                additionalProperties: false
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/core/ops/debug:
    get:
      operationId: showDebugReport
      tags: [core]
      summary: This node's settings and the ends of its logs, without secrets, for `nactor debug`.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  code: {type: integer}
                  message: {type: [string, 'null']}
                  data:
                    type: object
                    properties:
                      files: {type: object, additionalProperties: {type: string}, description: Text by file name.}
                      missing: {type: array, items: {type: string}, description: What could not be read.}
                    required: [files, missing]
                    additionalProperties: false
                required: [code, message, data]
                additionalProperties: false
        '400': {$ref: '#/components/responses/Invalid'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/core/ops/webhooks/test:
    post:
      operationId: testWebhooks
      tags: [core]
      summary: Sends a test message from this node to each webhook, at most once in 5 s.
      responses:
        '200':
          description: The result of each target.
          content:
            application/json:
              schema:
                type: object
                properties:
                  code: {type: integer}
                  message: {type: [string, 'null']}
                  data:
                    type: array
                    items:
                      type: object
                      properties:
                        target: {type: string}
                        format: {type: string, enum: [json, slack, dingtalk, feishu, wecom]}
                        error: {type: string, description: Absent if the message was accepted.}
                        warning: {type: string, description: Names the entries of its namespace filter that match nothing.}
                      required: [target, format]
                      additionalProperties: false
                required: [code, message, data]
                additionalProperties: false
        '400': {$ref: '#/components/responses/Invalid'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /debug/pprof/{profile}:
    get:
      operationId: showProfile
      tags: [core]
      summary: A runtime profile for `go tool pprof`. It is also served without the context path.
      parameters:
      - name: profile
        in: path
        description: '`profile` is the CPU profile. While one is being recorded, another gets 503.'
        required: true
        schema: {type: string, enum: [profile, allocs, goroutine, heap, threadcreate]}
        example: threadcreate
      - name: seconds
        in: query
        description: Duration of the CPU profile.
        schema: {type: integer, default: 30, minimum: 1, maximum: 120}
      - name: debug
        in: query
        description: 1 or 2 for text, except for the CPU profile.
        schema: {type: integer, default: 0}
      - name: gc
        in: query
        description: 1 to collect garbage first.
        schema: {type: integer, default: 0}
      responses:
        '200':
          description: Success.
          content:
            application/octet-stream:
              schema: {type: string, format: binary}
            text/plain:
              schema: {type: string}
        '404':
          description: There is no such profile.
          content:
            text/plain:
              schema: {type: string}
        '400': {$ref: '#/components/responses/Invalid'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v1/core/ops/log:
    put:
      operationId: setCoreLogLevel
      tags: [core]
      summary: Sets the level of nacos.log on this node, until it restarts.
      parameters:
      - name: logName
        in: query
        description: core; others are ignored.
        required: true
        schema: {type: string}
        example: core
      - name: logLevel
        in: query
        description: The level.
        required: true
        schema: {type: string, enum: [ALL, TRACE, DEBUG, INFO, WARN, ERROR, 'OFF']}
        example: INFO
      responses:
        '200':
          description: Success.
          content:
            text/plain:
              schema: {type: string}
              example: '200'
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v2/core/loader/current:
    get:
      operationId: listClients
      tags: [connections]
      summary: The 2.x clients that are connected to this node, by connection id.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                additionalProperties: {$ref: '#/components/schemas/Connection'}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v2/core/loader/cluster:
    get:
      operationId: clusterLoad
      tags: [connections]
      summary: How many 2.x clients each node has.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  detail:
                    type: array
                    items:
                      type: object
                      properties:
                        address: {type: string}
                        metric:
                          type: object
                          additionalProperties: {type: string}
                      required: [address, metric]
                      additionalProperties: false
                  memberCount: {type: integer}
                  metricsCount: {type: integer}
                  completed: {type: boolean}
                  max: {type: integer}
                  min: {type: integer}
                  avg: {type: integer}
                  threshold: {type: number}
                  total: {type: integer}
                required: [detail, memberCount, metricsCount, completed, max, min, avg, threshold, total]
                additionalProperties: false
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v2/core/loader/reloadCurrent:
    get:
      operationId: reloadClients
      tags: [connections]
      summary: Redirects 2.x clients to another node until the given number remain.
      parameters:
      - name: count
        in: query
        description: Number of clients to keep.
        required: true
        schema: {type: integer}
        example: 100
      - name: address
        in: query
        description: Address of another node, to redirect its clients instead.
        schema: {type: string}
      - {name: closeHttp, in: query, description: Also closes this node's HTTP connections after their current requests., schema: {type: boolean, default: false}}
      - name: redirectAddress
        in: query
        description: HTTP `ip:port` of the target node in this cluster. If omitted, clients pick any node that they know.
        schema: {type: string}
        example: 10.0.0.2:8848
      responses:
        '200':
          description: Success.
          content:
            text/plain:
              schema: {type: string}
              example: success
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v2/core/loader/reloadClient:
    get:
      operationId: reloadClient
      tags: [connections]
      summary: Redirects one 2.x client to another node.
      parameters:
      - name: connectionId
        in: query
        description: Connection id, as listed by `current`. An unknown id is ignored.
        required: true
        schema: {type: string}
        example: 1700000000000_10.0.0.9_40000
      - name: redirectAddress
        in: query
        description: HTTP `ip:port` of the target node in this cluster. If omitted, clients pick any node that they know.
        schema: {type: string}
        example: 10.0.0.2:8848
      responses:
        '200':
          description: Success.
          content:
            text/plain:
              schema: {type: string}
              example: success
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v2/core/loader/smartReloadCluster:
    get:
      operationId: spreadClients
      tags: [connections]
      summary: Rebalances 2.x clients across the ready nodes.
      parameters:
      - name: loaderFactor
        in: query
        description: Fraction by which some node must deviate from the average for any client to be moved.
        schema: {type: number, default: 0.1}
      responses:
        '200':
          description: Success.
          content:
            text/plain:
              schema: {type: string}
              example: Ok
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /actuator/health:
    get:
      operationId: health
      tags: [core]
      summary: Readiness probe in Spring Boot format.
      responses:
        '200':
          description: Ready.
          content:
            application/json:
              schema:
                type: object
                properties:
                  status: {type: string}
                  components:
                    type: object
                    description: Present only while the database is unavailable.
                required: [status]
                additionalProperties: false
        '503':
          description: Not ready.
          content:
            application/json:
              schema:
                type: object
                properties:
                  status: {type: string}
                required: [status]
                additionalProperties: false
  /actuator/prometheus:
    get:
      operationId: prometheus
      tags: [core]
      summary: Metrics for Prometheus.
      responses:
        '200':
          description: The metrics.
          content:
            text/plain:
              schema: {type: string}
  /v1/openapi.yaml:
    get:
      operationId: openapi
      tags: [core]
      summary: This document.
      responses:
        '200':
          description: The document.
          content:
            application/yaml:
              schema: {type: string}
  /v2/ns/instance:
    post:
      operationId: registerInstanceV2
      tags: [v2]
      summary: Registers or re-registers an instance.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/ip'}
      - {$ref: '#/components/parameters/port'}
      - {$ref: '#/components/parameters/clusterName'}
      - {$ref: '#/components/parameters/weight'}
      - {$ref: '#/components/parameters/enabled'}
      - {$ref: '#/components/parameters/healthy'}
      - {$ref: '#/components/parameters/ephemeral'}
      - {$ref: '#/components/parameters/metadata'}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
    delete:
      operationId: deregisterInstanceV2
      tags: [v2]
      summary: Removes an instance; succeeds if it does not exist.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/ip'}
      - {$ref: '#/components/parameters/port'}
      - {$ref: '#/components/parameters/clusterName'}
      - {$ref: '#/components/parameters/ephemeral'}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
    put:
      operationId: updateInstanceV2
      tags: [v2]
      summary: 'Overrides the weight, enabled flag and metadata of an instance.'
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/ip'}
      - {$ref: '#/components/parameters/port'}
      - {$ref: '#/components/parameters/clusterName'}
      - {$ref: '#/components/parameters/weight'}
      - {$ref: '#/components/parameters/enabled'}
      - {$ref: '#/components/parameters/healthy'}
      - {$ref: '#/components/parameters/ephemeral'}
      - {$ref: '#/components/parameters/metadata'}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
    patch:
      operationId: patchInstanceV2
      tags: [v2]
      summary: Updates the overrides of an instance; omitted fields are unchanged.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/ip'}
      - {$ref: '#/components/parameters/port'}
      - {$ref: '#/components/parameters/clusterName'}
      - {$ref: '#/components/parameters/weight'}
      - {$ref: '#/components/parameters/enabled'}
      - {$ref: '#/components/parameters/metadata'}
      responses:
        '200':
          description: Success.
          content:
            text/plain:
              schema: {type: string}
              example: ok
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
    get:
      operationId: showInstanceV2
      tags: [v2]
      summary: Returns an instance.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/ip'}
      - {$ref: '#/components/parameters/port'}
      - {$ref: '#/components/parameters/clusterName'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                required: [code, message, data]
                properties:
                  code: {type: integer}
                  message: {type: string}
                  data: {type: object, properties: {serviceName: {type: string}, ip: {type: string}, port: {type: integer}, clusterName: {type: string}, weight: {type: number}, healthy: {type: boolean}, instanceId: {type: string}, metadata: {$ref: '#/components/schemas/Metadata'}}}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
  /v2/ns/instance/list:
    get:
      operationId: listInstancesV2
      tags: [v2]
      summary: Lists the instances of a service. The list is empty for an unknown service.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - name: clusterName
        in: query
        description: Comma-separated clusters. Defaults to all.
        schema: {type: string}
      - {$ref: '#/components/parameters/healthyOnly'}
      - name: ip
        in: query
        description: Address for UDP pushes. Must be the client's own.
        schema: {type: string}
      - name: port
        in: query
        description: Port for UDP pushes; 0 disables them.
        schema: {type: integer}
      - name: app
        in: query
        description: 'Name of the client, shown among the subscribers.'
        schema: {type: string}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                required: [code, message, data]
                properties:
                  code: {type: integer}
                  message: {type: string}
                  data: {$ref: '#/components/schemas/InstanceList'}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
  /v2/ns/instance/beat:
    put:
      operationId: beatV2
      tags: [v2]
      summary: Sends a heartbeat.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - name: ip
        in: query
        description: 'Address of the instance, unless it is in `beat`.'
        schema: {type: string}
        example: 10.0.0.5
      - name: port
        in: query
        description: 'Port of the instance, unless it is in `beat`.'
        schema: {type: integer}
        example: 8080
      - {$ref: '#/components/parameters/clusterName'}
      - name: beat
        in: query
        description: The instance as JSON. If set, an unknown instance is registered.
        schema: {type: string}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Beat'}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
  /v2/ns/instance/metadata/batch:
    put:
      operationId: putMetadataV2
      tags: [v2]
      summary: Sets metadata on several instances.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/batchMetadata'}
      - {$ref: '#/components/parameters/instances'}
      - name: consistencyType
        in: query
        description: '`ephemeral` or `persist`. Without `instances`, selects the instances of this kind; otherwise all.'
        schema: {type: string}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                required: [code, message, data]
                properties:
                  code: {type: integer}
                  message: {type: string}
                  data: {$ref: '#/components/schemas/Updated'}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
    delete:
      operationId: removeMetadataV2
      tags: [v2]
      summary: Removes metadata from many instances.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/batchMetadata'}
      - {$ref: '#/components/parameters/instances'}
      - name: consistencyType
        in: query
        description: '`ephemeral` or `persist`. Without `instances`, selects the instances of this kind; otherwise all.'
        schema: {type: string}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                required: [code, message, data]
                properties:
                  code: {type: integer}
                  message: {type: string}
                  data: {$ref: '#/components/schemas/Updated'}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
  /v2/ns/instance/statuses/{key}:
    get:
      operationId: instanceStatusesV2
      tags: [v2]
      summary: Returns the health of each instance.
      parameters:
      - name: key
        in: path
        description: '`namespace##group@@name`, or `group@@name` of the public namespace.'
        required: true
        schema: {type: string}
        example: 'public##DEFAULT_GROUP@@orders'
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, properties: {ips: {type: array, items: {type: string}}}}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
  /v2/ns/service:
    post:
      operationId: createServiceV2
      tags: [v2]
      summary: Creates a service.
      parameters:
      - name: serviceName
        in: query
        description: The service, as `group@@name`, or as `name` together with `groupName`.
        required: true
        schema: {type: string}
        example: new
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/protectThreshold'}
      - {$ref: '#/components/parameters/metadata'}
      - {$ref: '#/components/parameters/selector'}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
    put:
      operationId: updateServiceV2
      tags: [v2]
      summary: Replaces the settings of a service. Omitted fields are reset to their defaults.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/protectThreshold'}
      - {$ref: '#/components/parameters/metadata'}
      - {$ref: '#/components/parameters/selector'}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
    delete:
      operationId: removeServiceV2
      tags: [v2]
      summary: Deletes a service without instances.
      parameters:
      - name: serviceName
        in: query
        description: The service, as `group@@name`, or as `name` together with `groupName`.
        required: true
        schema: {type: string}
        example: empty
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
    get:
      operationId: showServiceV2
      tags: [v2]
      summary: Returns the settings of a service and its clusters.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                required: [code, message, data]
                properties:
                  code: {type: integer}
                  message: {type: string}
                  data: {type: object, properties: {namespace: {type: string}, serviceName: {type: string}, groupName: {type: string}, clusterMap: {type: object}, metadata: {$ref: '#/components/schemas/Metadata'}, protectThreshold: {type: number}, selector: {$ref: '#/components/schemas/Selector'}, ephemeral: {type: boolean}}}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
  /v2/ns/service/list:
    get:
      operationId: listServicesV2
      tags: [v2]
      summary: Names of the services of a group.
      parameters:
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - name: pageNo
        in: query
        description: Page number, starting at 1.
        schema: {type: integer, minimum: 1, default: 1}
      - name: pageSize
        in: query
        description: Page size.
        schema: {type: integer, minimum: 1, maximum: 1000, default: 20}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                required: [code, message, data]
                properties:
                  code: {type: integer}
                  message: {type: string}
                  data: {type: object, properties: {count: {type: integer}, services: {type: array, items: {type: string}}}}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
  /v2/ns/catalog/instances:
    get:
      operationId: catalogInstancesV2
      tags: [v2]
      summary: 'The instances of a service with their real health, page by page.'
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/pageNo'}
      - {$ref: '#/components/parameters/pageSize'}
      - {$ref: '#/components/parameters/healthyOnly'}
      - name: enabledOnly
        in: query
        description: Leaves out disabled instances.
        schema: {type: boolean, default: false}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                required: [code, message, data]
                properties:
                  code: {type: integer}
                  message: {type: string}
                  data: {type: object, properties: {count: {type: integer}, instances: {type: array, items: {$ref: '#/components/schemas/Instance'}}}}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
  /v2/ns/health:
    put:
      operationId: setHealthV2
      tags: [v2]
      summary: Sets the health of a persistent instance in a cluster with the checker NONE.
      parameters:
      - name: serviceName
        in: query
        description: The service, as `group@@name`, or as `name` together with `groupName`.
        required: true
        schema: {type: string}
        example: unchecked
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/ip'}
      - {$ref: '#/components/parameters/port'}
      - {$ref: '#/components/parameters/clusterName'}
      - name: healthy
        in: query
        description: The health.
        required: true
        schema: {type: boolean}
        example: false
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
  /v2/ns/health/instance:
    put:
      operationId: setInstanceHealthV2
      tags: [v2]
      summary: Sets the health of a persistent instance in a cluster with the checker NONE.
      parameters:
      - name: serviceName
        in: query
        description: The service, as `group@@name`, or as `name` together with `groupName`.
        required: true
        schema: {type: string}
        example: unchecked
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/ip'}
      - {$ref: '#/components/parameters/port'}
      - {$ref: '#/components/parameters/clusterName'}
      - name: healthy
        in: query
        description: The health.
        required: true
        schema: {type: boolean}
        example: false
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
  /v2/ns/client/list:
    get:
      operationId: listClientsV2
      tags: [v2]
      summary: Lists the ids of clients that publish instances or subscribe on this node. An id is a connection id or `ip:port#ephemeral`.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                required: [code, message, data]
                properties:
                  code: {type: integer}
                  message: {type: string}
                  data: {type: array, items: {type: string}}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
  /v2/ns/client:
    get:
      operationId: showClientV2
      tags: [v2]
      summary: Returns a client.
      parameters:
      - name: clientId
        in: query
        description: Client id, as listed by `client/list`.
        required: true
        schema: {type: string}
        example: '10.0.0.5:8080#true'
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                required: [code, message, data]
                properties:
                  code: {type: integer}
                  message: {type: string}
                  data: {type: object, properties: {clientId: {type: string}, ephemeral: {type: boolean}, lastUpdatedTime: {type: integer}, clientType: {type: string, enum: [connection, ipPort]}, clientIp: {type: string}, clientPort: {type: string}, connectType: {type: string}, appName: {type: string}, version: {type: string}}}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
  /v2/ns/client/publish/list:
    get:
      operationId: listPublishedV2
      tags: [v2]
      summary: The instances that a client publishes.
      parameters:
      - name: clientId
        in: query
        description: Client id, as listed by `client/list`.
        required: true
        schema: {type: string}
        example: '10.0.0.5:8080#true'
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                required: [code, message, data]
                properties:
                  code: {type: integer}
                  message: {type: string}
                  data: {type: array, items: {type: object, properties: {namespace: {type: string}, group: {type: string}, serviceName: {type: string}, registeredInstance: {type: object, properties: {ip: {type: string}, port: {type: integer}, cluster: {type: string}}}}}}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
  /v2/ns/client/subscribe/list:
    get:
      operationId: listSubscribedV2
      tags: [v2]
      summary: Lists a client's subscriptions on this node.
      parameters:
      - name: clientId
        in: query
        description: Client id, as listed by `client/list`.
        required: true
        schema: {type: string}
        example: '10.0.0.5:8080#true'
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                required: [code, message, data]
                properties:
                  code: {type: integer}
                  message: {type: string}
                  data: {type: array, items: {type: object, properties: {namespace: {type: string}, group: {type: string}, serviceName: {type: string}, subscriberInfo: {type: object, properties: {app: {type: string}, agent: {type: string}, addr: {type: string}}}}}}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
  /v2/ns/client/service/publisher/list:
    get:
      operationId: listPublishersV2
      tags: [v2]
      summary: Lists the publishers of a service.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - name: ip
        in: query
        description: Only clients at this address.
        schema: {type: string}
      - name: port
        in: query
        description: Only clients at this port.
        schema: {type: integer}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                required: [code, message, data]
                properties:
                  code: {type: integer}
                  message: {type: string}
                  data: {type: array, items: {type: object, properties: {ip: {type: string}, port: {type: integer}, cluster: {type: string}, clientId: {type: string}}}}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
  /v2/ns/client/service/subscriber/list:
    get:
      operationId: listSubscribersV2
      tags: [v2]
      summary: Lists the subscribers of a service on all nodes.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - name: ip
        in: query
        description: Only clients at this address.
        schema: {type: string}
      - name: port
        in: query
        description: Only clients at this port.
        schema: {type: integer}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                required: [code, message, data]
                properties:
                  code: {type: integer}
                  message: {type: string}
                  data: {type: array, items: {type: object, properties: {clientId: {type: string}, ip: {type: string}, port: {type: integer}}}}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
  /v2/ns/operator/switches:
    get:
      operationId: showSwitchesV2
      tags: [v2]
      summary: Returns all switches.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                required: [code, message, data]
                properties:
                  code: {type: integer}
                  message: {type: string}
                  data: {$ref: '#/components/schemas/Switches'}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
    put:
      operationId: setSwitchV2
      tags: [v2]
      summary: Sets a switch on all nodes.
      parameters:
      - name: entry
        in: query
        description: Name of the switch.
        required: true
        schema: {type: string}
        example: check
      - name: value
        in: query
        description: Its value.
        required: true
        schema: {type: string}
        example: 'true'
      - name: debug
        in: query
        description: 'Only on this node, until it restarts.'
        schema: {type: boolean, default: false}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
  /v2/ns/operator/metrics:
    get:
      operationId: operatorMetricsV2
      tags: [v2]
      summary: Returns the status and counters of this node.
      parameters:
      - name: onlyStatus
        in: query
        description: Leaves out the counts.
        schema: {type: boolean, default: true}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                required: [code, message, data]
                properties:
                  code: {type: integer}
                  message: {type: string}
                  data: {type: object, required: [status], properties: {status: {type: string}}, additionalProperties: {type: number}}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
  /v2/ns/ops/switches:
    get:
      operationId: showSwitchesV2Alias
      tags: [v2]
      summary: Returns all switches.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                required: [code, message, data]
                properties:
                  code: {type: integer}
                  message: {type: string}
                  data: {$ref: '#/components/schemas/Switches'}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
    put:
      operationId: setSwitchV2Alias
      tags: [v2]
      summary: Sets a switch on all nodes.
      parameters:
      - name: entry
        in: query
        description: Name of the switch.
        required: true
        schema: {type: string}
        example: check
      - name: value
        in: query
        description: Its value.
        required: true
        schema: {type: string}
        example: 'true'
      - name: debug
        in: query
        description: 'Only on this node, until it restarts.'
        schema: {type: boolean, default: false}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
  /v2/ns/ops/metrics:
    get:
      operationId: operatorMetricsV2Alias
      tags: [v2]
      summary: Returns the status and counters of this node.
      parameters:
      - name: onlyStatus
        in: query
        description: Leaves out the counts.
        schema: {type: boolean, default: true}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                required: [code, message, data]
                properties:
                  code: {type: integer}
                  message: {type: string}
                  data: {type: object, required: [status], properties: {status: {type: string}}, additionalProperties: {type: number}}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
  /v2/cs/config:
    get:
      operationId: getConfigV2
      tags: [v2]
      summary: Returns the content of a config, as served to the caller.
      description: 'The headers are those of `/v1/cs/configs`.'
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/group'}
      - name: namespaceId
        in: query
        description: 'The id of the namespace; empty or `public` is the public one.'
        schema: {type: string, maxLength: 128}
      - name: tag
        in: query
        description: Returns the gray release for this tag, with no fallback.
        schema: {type: string, maxLength: 16}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                required: [code, message, data]
                properties:
                  code: {type: integer}
                  message: {type: string}
                  data: {type: string}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
    post:
      operationId: publishConfigV2
      tags: [v2]
      summary: Publishes a configuration.
      description: 'The headers `betaIps` and `casMd5` mean what they mean at `/v1/cs/configs`.'
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/group'}
      - name: namespaceId
        in: query
        description: 'The id of the namespace; empty or `public` is the public one.'
        schema: {type: string, maxLength: 128}
      - name: content
        in: query
        description: The content.
        required: true
        schema: {type: string}
        example: 'a: 1'
      - name: tag
        in: query
        description: Publishes a gray release for clients with this tag.
        schema: {type: string, maxLength: 16}
      - name: type
        in: query
        description: '`properties`, `xml`, `json`, `text`, `html`, `yaml`.'
        schema: {type: string}
      - name: configTags
        in: query
        description: Comma-separated search tags.
        schema: {type: string}
      - name: appName
        in: query
        description: The application that it is for.
        schema: {type: string}
      - name: desc
        in: query
        description: Description of the config.
        schema: {type: string}
      - name: use
        in: query
        description: What it is for.
        schema: {type: string}
      - name: effect
        in: query
        description: Effect of the config.
        schema: {type: string}
      - name: schema
        in: query
        description: Schema of the config.
        schema: {type: string}
      - name: srcUser
        in: query
        description: Author recorded in the history while authentication is off.
        schema: {type: string}
      - name: encryptedDataKey
        in: query
        description: Data key of encrypted content.
        schema: {type: string}
      responses:
        '200': {$ref: '#/components/responses/TrueV2'}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
    delete:
      operationId: removeConfigV2
      tags: [v2]
      summary: Deletes a config and its gray releases, or one gray release.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/group'}
      - name: namespaceId
        in: query
        description: 'The id of the namespace; empty or `public` is the public one.'
        schema: {type: string, maxLength: 128}
      - name: tag
        in: query
        description: Only the gray release for this tag.
        schema: {type: string, maxLength: 16}
      responses:
        '200': {$ref: '#/components/responses/TrueV2'}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
  /v2/cs/config/searchDetail:
    get:
      operationId: searchConfigsV2
      tags: [v2]
      summary: Lists configs with their content.
      parameters:
      - name: dataId
        in: query
        description: The name; may be empty.
        required: true
        schema: {type: string}
        example: app.yaml
      - name: group
        in: query
        description: The group; may be empty.
        required: true
        schema: {type: string}
        example: DEFAULT_GROUP
      - name: namespaceId
        in: query
        description: 'The id of the namespace; empty or `public` is the public one.'
        schema: {type: string, maxLength: 128}
      - {$ref: '#/components/parameters/pageNo'}
      - {$ref: '#/components/parameters/pageSize'}
      - name: config_detail
        in: query
        description: Content pattern for a search; `*` is a wildcard.
        schema: {type: string}
      - name: search
        in: query
        description: '`blur`, where `*` is a wildcard in names, or `accurate`.'
        schema: {type: string, default: blur}
      - name: appName
        in: query
        description: Only those of this application.
        schema: {type: string}
      - name: config_tags
        in: query
        description: Only configs with one of these comma-separated tags.
        schema: {type: string}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, properties: {totalCount: {type: integer}, pageNumber: {type: integer}, pagesAvailable: {type: integer}, pageItems: {type: array, items: {type: object}}}}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
  /v2/cs/history/list:
    get:
      operationId: configHistoryV2
      tags: [v2]
      summary: 'The history of a configuration, the newest entry first.'
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/group'}
      - name: namespaceId
        in: query
        description: 'The id of the namespace; empty or `public` is the public one.'
        schema: {type: string, maxLength: 128}
      - name: pageNo
        in: query
        description: Page number, starting at 1.
        schema: {type: integer, minimum: 1, default: 1}
      - name: pageSize
        in: query
        description: Page size.
        schema: {type: integer, minimum: 1, maximum: 500, default: 100}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                required: [code, message, data]
                properties:
                  code: {type: integer}
                  message: {type: string}
                  data: {type: object, properties: {totalCount: {type: integer}, pageNumber: {type: integer}, pagesAvailable: {type: integer}, pageItems: {type: array, items: {type: object}}}}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
  /v2/cs/history:
    get:
      operationId: pastConfigV2
      tags: [v2]
      summary: Returns a history entry with its content, or `null` if there is none.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/group'}
      - name: namespaceId
        in: query
        description: 'The id of the namespace; empty or `public` is the public one.'
        schema: {type: string, maxLength: 128}
      - name: nid
        in: query
        description: The id of the entry.
        required: true
        schema: {type: integer}
        example: 1
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                required: [code, message, data]
                properties:
                  code: {type: integer}
                  message: {type: string}
                  data: {type: [object, 'null']}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
  /v2/cs/history/detail:
    get:
      operationId: configChangeV2
      tags: [v2]
      summary: Returns a history entry with the content before and after the change.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/group'}
      - name: namespaceId
        in: query
        description: 'The id of the namespace; empty or `public` is the public one.'
        schema: {type: string, maxLength: 128}
      - name: nid
        in: query
        description: The id of the entry.
        required: true
        schema: {type: integer}
        example: 1
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                required: [code, message, data]
                properties:
                  code: {type: integer}
                  message: {type: string}
                  data: {type: [object, 'null']}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
  /v2/cs/history/previous:
    get:
      operationId: previousConfigV2
      tags: [v2]
      summary: Returns the previous version of a config, or `null` if there is none.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/group'}
      - name: namespaceId
        in: query
        description: 'The id of the namespace; empty or `public` is the public one.'
        schema: {type: string, maxLength: 128}
      - name: id
        in: query
        description: The id of the configuration.
        required: true
        schema: {type: integer}
        example: 1
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                required: [code, message, data]
                properties:
                  code: {type: integer}
                  message: {type: string}
                  data: {type: [object, 'null']}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
  /v2/cs/history/configs:
    get:
      operationId: listConfigsV2
      tags: [v2]
      summary: Lists the configs of a namespace, without their content.
      parameters:
      - name: namespaceId
        in: query
        description: 'The id of the namespace; empty or `public` is the public one.'
        required: true
        schema: {type: string}
        example: public
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                required: [code, message, data]
                properties:
                  code: {type: integer}
                  message: {type: string}
                  data: {type: array, items: {type: object}}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
  /v2/console/health/liveness:
    get:
      operationId: livenessV2
      tags: [v2]
      summary: Liveness probe.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                required: [code, message, data]
                properties:
                  code: {type: integer}
                  message: {type: string}
                  data: {type: string}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
  /v2/console/health/readiness:
    get:
      operationId: readinessV2
      tags: [v2]
      summary: Readiness probe.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                required: [code, message, data]
                properties:
                  code: {type: integer}
                  message: {type: string}
                  data: {type: string}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
  /v2/console/namespace/list:
    get:
      operationId: listNamespacesV2
      tags: [v2]
      summary: Lists the namespaces in which the caller has any permission.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                required: [code, message, data]
                properties:
                  code: {type: integer}
                  message: {type: string}
                  data: {type: array, items: {$ref: '#/components/schemas/Namespace'}}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
  /v2/console/namespace:
    get:
      operationId: showNamespaceV2
      tags: [v2]
      summary: Returns a namespace.
      parameters:
      - name: namespaceId
        in: query
        description: 'Its id; empty or `public` is the public one.'
        required: true
        schema: {type: string}
        example: public
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                required: [code, message, data]
                properties:
                  code: {type: integer}
                  message: {type: string}
                  data: {$ref: '#/components/schemas/Namespace'}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
    post:
      operationId: createNamespaceV2
      tags: [v2]
      summary: Creates a namespace.
      parameters:
      - name: namespaceId
        in: query
        description: Namespace id. Generated if empty.
        required: true
        schema: {type: string}
        example: dev
      - name: namespaceName
        in: query
        description: Its name.
        required: true
        schema: {type: string, maxLength: 256}
        example: Dev
      - name: namespaceDesc
        in: query
        description: What it is for.
        schema: {type: string, maxLength: 256}
      responses:
        '200': {$ref: '#/components/responses/TrueV2'}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
    put:
      operationId: updateNamespaceV2
      tags: [v2]
      summary: Changes the name and description of a namespace.
      parameters:
      - name: namespaceId
        in: query
        description: Its id.
        required: true
        schema: {type: string}
        example: dev
      - name: namespaceName
        in: query
        description: Its name.
        required: true
        schema: {type: string, maxLength: 256}
        example: Dev
      - name: namespaceDesc
        in: query
        description: What it is for.
        schema: {type: string, maxLength: 256}
      responses:
        '200': {$ref: '#/components/responses/TrueV2'}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
    delete:
      operationId: removeNamespaceV2
      tags: [v2]
      summary: Deletes a namespace. Its contents are kept.
      parameters:
      - name: namespaceId
        in: query
        description: Its id.
        required: true
        schema: {type: string}
        example: dev
      responses:
        '200': {$ref: '#/components/responses/TrueV2'}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
  /v2/core/cluster/node/self:
    get:
      operationId: clusterSelfV2
      tags: [v2]
      summary: Returns this node.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                required: [code, message, data]
                properties:
                  code: {type: integer}
                  message: {type: string}
                  data: {$ref: '#/components/schemas/Member'}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
  /v2/core/cluster/node/self/health:
    get:
      operationId: clusterHealthV2
      tags: [v2]
      summary: Returns the state of this node.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                required: [code, message, data]
                properties:
                  code: {type: integer}
                  message: {type: string}
                  data: {type: string}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
  /v2/core/cluster/node/list:
    get:
      operationId: clusterNodesV2
      tags: [v2]
      summary: Lists the nodes.
      parameters:
      - name: address
        in: query
        description: Address prefix.
        schema: {type: string}
      - name: state
        in: query
        description: Only those in this state.
        schema: {type: string}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema:
                type: object
                required: [code, message, data]
                properties:
                  code: {type: integer}
                  message: {type: string}
                  data: {type: array, items: {$ref: '#/components/schemas/Member'}}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
    put:
      operationId: updateNodesV2
      tags: [refused]
      summary: Updating nodes is not supported.
      responses:
        '200':
          description: HTTP 200 with code 500 and a message that names the alternative.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Failure'}
  /v2/core/ops/ids:
    get:
      operationId: listIDsV2
      tags: [v2]
      summary: Lists id generators. Always empty.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
  /v2/core/ops/log:
    put:
      operationId: setCoreLogLevelV2
      tags: [v2]
      summary: Sets a log level until the node restarts.
      requestBody:
        content:
          application/json:
            schema: {type: object}
            example: {logName: core, logLevel: INFO}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object}
        '400': {$ref: '#/components/responses/FaultV2'}
        '404': {$ref: '#/components/responses/FaultV2'}
        '500': {$ref: '#/components/responses/FaultV2'}
        '503': {$ref: '#/components/responses/FaultV2'}
  /v2/core/ops/raft:
    post:
      operationId: raftCommandV2
      tags: [v2]
      summary: Moves the raft leader. Other raft commands are not supported.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/RaftCommand'}
            example: {command: transferLeader, value: '10.0.0.1:7848'}
      responses:
        '200':
          description: Code 200 once the node leads, or code 500 with the reason.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {type: 'null'}}}
  /v2/core/cluster/lookup:
    put:
      operationId: switchLookupV2
      tags: [refused]
      summary: Switching the member lookup is not supported.
      responses:
        '200':
          description: HTTP 200 with code 500 and a message that names the alternative.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Failure'}
  /v2/core/cluster/nodes:
    delete:
      operationId: removeNodesV2
      tags: [refused]
      summary: '`/v1/core/cluster/server/leave` removes dead nodes.'
      responses:
        '200':
          description: HTTP 200 with code 500 and a message that names the alternative.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Failure'}
  /prometheus:
    get:
      operationId: listTargets
      tags: [targets]
      summary: 'All instances, as Prometheus discovers targets over HTTP (`http_sd_configs`).'
      description: >-
        Each target has its instance's metadata as labels, and also `__meta_nacos_namespace`, `__meta_nacos_group`, `__meta_nacos_service`,
        `__meta_clusterName`, `__meta_nacos_healthy` and `__meta_nacos_enabled`. The last two are `true` or `false`.
        With authentication enabled, lists only instances that the caller may read. Authenticate with `basic_auth` or a token.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: array, items: {type: object, properties: {targets: {type: array, items: {type: string}}, labels: {$ref: '#/components/schemas/Metadata'}}}}
        '400': {$ref: '#/components/responses/Invalid'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /prometheus/namespaceId/{namespaceId}:
    get:
      operationId: listTargetsOfNamespace
      tags: [targets]
      summary: Lists the Prometheus targets of one namespace.
      parameters:
      - name: namespaceId
        in: path
        description: The id of the namespace.
        required: true
        schema: {type: string}
        example: public
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: array, items: {type: object, properties: {targets: {type: array, items: {type: string}}, labels: {$ref: '#/components/schemas/Metadata'}}}}
        '400': {$ref: '#/components/responses/Invalid'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /prometheus/namespaceId/{namespaceId}/service/{service}:
    get:
      operationId: listTargetsOfService
      tags: [targets]
      summary: Lists the Prometheus targets of the services with one name, in any group.
      parameters:
      - name: namespaceId
        in: path
        description: The id of the namespace.
        required: true
        schema: {type: string}
        example: public
      - name: service
        in: path
        description: 'The name of the service, without its group.'
        required: true
        schema: {type: string}
        example: orders
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: array, items: {type: object, properties: {targets: {type: array, items: {type: string}}, labels: {$ref: '#/components/schemas/Metadata'}}}}
        '400': {$ref: '#/components/responses/Invalid'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v3/client/cs/config:
    get:
      operationId: v3GetClientCsConfig
      tags: [v3]
      summary: Returns the content that applies to the caller; code 20004 if there is none.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/configGroup'}
      - {$ref: '#/components/parameters/namespaceId'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {oneOf: [{type: object, properties: {content: {type: string}, contentType: {type: string}, md5: {type: string}, lastModified: {type: integer}, encryptedDataKey: {type: string}, beta: {type: boolean}}}, {type: 'null'}]}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/client/ns/instance:
    post:
      operationId: v3PostClientNsInstance
      tags: [v3]
      summary: Registers an instance, or keeps it alive; code 21003 means that it must register again.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/ip'}
      - {$ref: '#/components/parameters/port'}
      - {$ref: '#/components/parameters/clusterName'}
      - {$ref: '#/components/parameters/weight'}
      - {$ref: '#/components/parameters/enabled'}
      - {$ref: '#/components/parameters/healthy'}
      - {$ref: '#/components/parameters/ephemeral'}
      - {$ref: '#/components/parameters/metadata'}
      - {name: heartBeat, in: query, description: Only a heartbeat., schema: {type: boolean}}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {oneOf: [{type: string}, {type: 'null'}]}}}
        default: {$ref: '#/components/responses/FaultV3'}
    delete:
      operationId: v3DeleteClientNsInstance
      tags: [v3]
      summary: Removes an instance; succeeds if it does not exist.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/ip'}
      - {$ref: '#/components/parameters/port'}
      - {$ref: '#/components/parameters/clusterName'}
      - {$ref: '#/components/parameters/ephemeral'}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/client/ns/instance/list:
    get:
      operationId: v3GetClientNsInstanceList
      tags: [v3]
      summary: Lists the enabled instances, healthy or not.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {name: clusterName, in: query, description: 'Clusters, separated by commas; by default all.', schema: {type: string}}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {type: array, items: {$ref: '#/components/schemas/Instance'}}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/auth/user/admin:
    post:
      operationId: v3PostAuthUserAdmin
      tags: [v3]
      summary: Creates the first administrator, given the code in this node's log; code 409 if there is one.
      parameters:
      - {name: username, in: query, description: User name. Defaults to nacos., schema: {type: string}}
      - {name: password, in: query, description: The password., required: true, schema: {type: string}, example: correct horse}
      - {name: code, in: query, description: Printed in this node's log while there is no administrator., required: true, schema: {type: string}, example: 2K7T…}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {oneOf: [{type: object, properties: {username: {type: string}, password: {type: string}}}, {type: 'null'}]}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/auth/user:
    post:
      operationId: v3PostAuthUser
      tags: [v3]
      summary: Creates a user.
      parameters:
      - {name: username, in: query, description: User name., required: true, schema: {type: string}, example: writer}
      - {name: password, in: query, description: The password., required: true, schema: {type: string}, example: writer1}
      - {name: admin, in: query, description: Makes the user an administrator., schema: {type: boolean}}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        default: {$ref: '#/components/responses/FaultV3'}
    put:
      operationId: v3PutAuthUser
      tags: [v3]
      summary: Changes a password. Users can change their own, administrators anyone's.
      parameters:
      - {name: username, in: query, description: User name., required: true, schema: {type: string}, example: reader}
      - {name: newPassword, in: query, description: The new password., required: true, schema: {type: string}, example: reader2}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        default: {$ref: '#/components/responses/FaultV3'}
    delete:
      operationId: v3DeleteAuthUser
      tags: [v3]
      summary: Removes a user and its roles; succeeds if it does not exist.
      parameters:
      - {name: username, in: query, description: User name., required: true, schema: {type: string}, example: reader}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/auth/user/list:
    get:
      operationId: v3GetAuthUserList
      tags: [v3]
      summary: Lists users.
      parameters:
      - {name: pageNo, in: query, description: 'Page number, starting at 1.', required: true, schema: {type: integer}, example: 1}
      - {name: pageSize, in: query, description: Page size., required: true, schema: {type: integer}, example: 10}
      - {name: username, in: query, description: Only this one., schema: {type: string}}
      - {name: search, in: query, description: 'With blur, `*` in names is a wildcard.', schema: {type: string, enum: [accurate, blur], default: accurate}}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {$ref: '#/components/schemas/Users'}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/auth/user/search:
    get:
      operationId: v3GetAuthUserSearch
      tags: [v3]
      summary: Lists the user names that contain a string.
      parameters:
      - {name: username, in: query, description: User name., required: true, schema: {type: string}, example: reader}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {type: array, items: {type: string}}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/auth/role:
    post:
      operationId: v3PostAuthRole
      tags: [v3]
      summary: Assigns a role to a user.
      parameters:
      - {name: role, in: query, description: The role., required: true, schema: {type: string}, example: R_READ}
      - {name: username, in: query, description: User name., required: true, schema: {type: string}, example: reader}
      - {name: admin, in: query, description: 'Nactor only: must be true to assign ROLE_ADMIN.', schema: {type: boolean}}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        default: {$ref: '#/components/responses/FaultV3'}
    delete:
      operationId: v3DeleteAuthRole
      tags: [v3]
      summary: Revokes a role from a user.
      parameters:
      - {name: role, in: query, description: The role., required: true, schema: {type: string}, example: R_READ}
      - {name: username, in: query, description: 'User name. If omitted, the role is revoked from all users.', schema: {type: string}}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/auth/role/list:
    get:
      operationId: v3GetAuthRoleList
      tags: [v3]
      summary: Lists roles.
      parameters:
      - {name: pageNo, in: query, description: 'Page number, starting at 1.', required: true, schema: {type: integer}, example: 1}
      - {name: pageSize, in: query, description: Page size., required: true, schema: {type: integer}, example: 10}
      - {name: username, in: query, description: Roles of this user only., schema: {type: string}}
      - {name: role, in: query, description: Only this one., schema: {type: string}}
      - {name: search, in: query, description: 'With blur, `*` in names is a wildcard.', schema: {type: string, enum: [accurate, blur], default: accurate}}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {$ref: '#/components/schemas/Roles'}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/auth/role/search:
    get:
      operationId: v3GetAuthRoleSearch
      tags: [v3]
      summary: Lists the role names that contain a string.
      parameters:
      - {name: role, in: query, description: The role., required: true, schema: {type: string}, example: R_READ}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {type: array, items: {type: string}}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/auth/permission:
    post:
      operationId: v3PostAuthPermission
      tags: [v3]
      summary: Grants a permission to a role.
      parameters:
      - {name: role, in: query, description: The role., required: true, schema: {type: string}, example: R_READ}
      - {name: resource, in: query, description: '`namespace:group:naming/service`, where `*` is a wildcard. The public namespace may be left empty.', required: true, schema: {type: string}, example: ':*:*'}
      - {name: action, in: query, description: '`r`, `w` or `rw`.', required: true, schema: {type: string}, example: r}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        default: {$ref: '#/components/responses/FaultV3'}
    delete:
      operationId: v3DeleteAuthPermission
      tags: [v3]
      summary: Revokes a permission; succeeds if it does not exist.
      parameters:
      - {name: role, in: query, description: The role., required: true, schema: {type: string}, example: R_READ}
      - {name: resource, in: query, description: '`namespace:group:naming/service`, where `*` is a wildcard. The public namespace may be left empty.', required: true, schema: {type: string}, example: ':*:*'}
      - {name: action, in: query, description: '`r`, `w` or `rw`.', required: true, schema: {type: string}, example: r}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        default: {$ref: '#/components/responses/FaultV3'}
    get:
      operationId: v3GetAuthPermission
      tags: [v3]
      summary: Reports whether a role has a permission.
      parameters:
      - {name: role, in: query, description: The role., required: true, schema: {type: string}, example: R_READ}
      - {name: resource, in: query, description: '`namespace:group:naming/service`, where `*` is a wildcard. The public namespace may be left empty.', required: true, schema: {type: string}, example: ':*:*'}
      - {name: action, in: query, description: '`r`, `w` or `rw`.', required: true, schema: {type: string}, example: r}
      responses:
        '200': {$ref: '#/components/responses/TrueV2'}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/auth/permission/list:
    get:
      operationId: v3GetAuthPermissionList
      tags: [v3]
      summary: Lists permissions.
      parameters:
      - {name: pageNo, in: query, description: 'Page number, starting at 1.', required: true, schema: {type: integer}, example: 1}
      - {name: pageSize, in: query, description: Page size., required: true, schema: {type: integer}, example: 10}
      - {name: role, in: query, description: Permissions of this role only., schema: {type: string}}
      - {name: search, in: query, description: 'With blur, `*` in names is a wildcard.', schema: {type: string, enum: [accurate, blur], default: accurate}}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {$ref: '#/components/schemas/Permissions'}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/auth/user/login:
    post:
      operationId: v3PostAuthUserLogin
      tags: [v3]
      summary: Issues a token, without an envelope.
      parameters:
      - {name: username, in: query, description: User name., required: true, schema: {type: string}, example: nacos}
      - {name: password, in: query, description: The password., required: true, schema: {type: string}, example: correct horse}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Session'}
        '403': {description: Unknown user or wrong password., content: {text/plain: {}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /actuator/health/liveness:
    get:
      operationId: v3GetActuatorHealthLiveness
      tags: [console]
      summary: Liveness in Spring Boot's format.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, properties: {status: {type: string}}}
  /actuator/health/readiness:
    get:
      operationId: v3GetActuatorHealthReadiness
      tags: [console]
      summary: The same as /actuator/health.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, properties: {status: {type: string}}}
  /v3/admin/ns/instance:
    put:
      operationId: v3PutAdminNsInstance
      tags: [v3]
      summary: Overrides the weight, enabled flag and metadata of an instance.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/ip'}
      - {$ref: '#/components/parameters/port'}
      - {$ref: '#/components/parameters/clusterName'}
      - {$ref: '#/components/parameters/weight'}
      - {$ref: '#/components/parameters/enabled'}
      - {$ref: '#/components/parameters/healthy'}
      - {$ref: '#/components/parameters/ephemeral'}
      - {$ref: '#/components/parameters/metadata'}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        default: {$ref: '#/components/responses/FaultV3'}
    post:
      operationId: v3PostAdminNsInstance
      tags: [v3]
      summary: Registers or re-registers an instance.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/ip'}
      - {$ref: '#/components/parameters/port'}
      - {$ref: '#/components/parameters/clusterName'}
      - {$ref: '#/components/parameters/weight'}
      - {$ref: '#/components/parameters/enabled'}
      - {$ref: '#/components/parameters/healthy'}
      - {$ref: '#/components/parameters/ephemeral'}
      - {$ref: '#/components/parameters/metadata'}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        default: {$ref: '#/components/responses/FaultV3'}
    delete:
      operationId: v3DeleteAdminNsInstance
      tags: [v3]
      summary: Removes an instance; succeeds if it does not exist.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/ip'}
      - {$ref: '#/components/parameters/port'}
      - {$ref: '#/components/parameters/clusterName'}
      - {$ref: '#/components/parameters/ephemeral'}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        default: {$ref: '#/components/responses/FaultV3'}
    get:
      operationId: v3GetAdminNsInstance
      tags: [v3]
      summary: Returns an instance.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/ip'}
      - {$ref: '#/components/parameters/port'}
      - {$ref: '#/components/parameters/clusterName'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {$ref: '#/components/schemas/Instance'}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/ns/service:
    post:
      operationId: v3PostAdminNsService
      tags: [v3]
      summary: Creates a service.
      parameters:
      - {name: serviceName, in: query, description: 'The service, as `group@@name`, or as `name` together with `groupName`.', required: true, schema: {type: string}, example: new}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/protectThreshold'}
      - {$ref: '#/components/parameters/metadata'}
      - {$ref: '#/components/parameters/selector'}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        default: {$ref: '#/components/responses/FaultV3'}
    put:
      operationId: v3PutAdminNsService
      tags: [v3]
      summary: Replaces the settings of a service.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/protectThreshold'}
      - {$ref: '#/components/parameters/metadata'}
      - {$ref: '#/components/parameters/selector'}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        default: {$ref: '#/components/responses/FaultV3'}
    delete:
      operationId: v3DeleteAdminNsService
      tags: [v3]
      summary: Removes a service without instances.
      parameters:
      - {name: serviceName, in: query, description: 'The service, as `group@@name`, or as `name` together with `groupName`.', required: true, schema: {type: string}, example: empty}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        default: {$ref: '#/components/responses/FaultV3'}
    get:
      operationId: v3GetAdminNsService
      tags: [v3]
      summary: Returns a service.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {$ref: '#/components/schemas/ServiceV3'}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/ns/service/list:
    get:
      operationId: v3GetAdminNsServiceList
      tags: [v3]
      summary: Lists services with their counts, or with their instances.
      parameters:
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/pageNoV3'}
      - {$ref: '#/components/parameters/pageSizeV3'}
      - {name: serviceNameParam, in: query, description: Part of the name., schema: {type: string}}
      - {name: groupNameParam, in: query, description: Part of the group., schema: {type: string}}
      - {name: ignoreEmptyService, in: query, description: Omit services without instances., schema: {type: boolean}}
      - {name: withInstances, in: query, description: Include the instances., schema: {type: boolean}}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {type: object, properties: {totalCount: {type: integer}, pageNumber: {type: integer}, pagesAvailable: {type: integer}, pageItems: {type: array, items: {type: object}}}}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/ns/service/subscribers:
    get:
      operationId: v3GetAdminNsServiceSubscribers
      tags: [v3]
      summary: Lists the subscribers of a service.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/pageNoV3'}
      - {$ref: '#/components/parameters/pageSizeV3'}
      - {name: aggregation, in: query, description: 'false: only on this node.', schema: {type: boolean}}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {type: object, properties: {totalCount: {type: integer}, pageNumber: {type: integer}, pagesAvailable: {type: integer}, pageItems: {type: array, items: {type: object, properties: {namespaceId: {type: string}, groupName: {type: string}, serviceName: {type: string}, ip: {type: string}, port: {type: integer}, address: {type: string}, agent: {type: string}, appName: {type: string}}}}}}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/ns/service/selector/types:
    get:
      operationId: v3GetAdminNsServiceSelectorTypes
      tags: [v3]
      summary: Lists the types of selector.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {type: array, items: {type: string}}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/cs/config:
    post:
      operationId: v3PostAdminCsConfig
      tags: [v3]
      summary: Publishes a config. The header `betaIps` makes it a beta release, and `casMd5` makes it conditional.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/configGroup'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {name: content, in: query, description: The content., required: true, schema: {type: string}, example: 'a: 1'}
      - {name: tag, in: query, description: Publishes a gray release for clients with this tag., schema: {type: string, maxLength: 16}}
      - {name: type, in: query, description: '`properties`, `xml`, `json`, `text`, `html`, `yaml`.', schema: {type: string}}
      - {name: configTags, in: query, description: Comma-separated search tags., schema: {type: string}}
      - {name: appName, in: query, description: The application that it is for., schema: {type: string}}
      - {name: desc, in: query, description: Description of the config., schema: {type: string}}
      - {name: use, in: query, description: What it is for., schema: {type: string}}
      - {name: effect, in: query, description: Effect of the config., schema: {type: string}}
      - {name: schema, in: query, description: Schema of the config., schema: {type: string}}
      - {name: srcUser, in: query, description: Author recorded in the history while authentication is off., schema: {type: string}}
      - {name: encryptedDataKey, in: query, description: Data key of encrypted content., schema: {type: string}}
      responses:
        '200': {$ref: '#/components/responses/TrueV2'}
        default: {$ref: '#/components/responses/FaultV3'}
    delete:
      operationId: v3DeleteAdminCsConfig
      tags: [v3]
      summary: Removes a config, or its tag release.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/configGroup'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {name: tag, in: query, description: Only the release with this tag., schema: {type: string}}
      responses:
        '200': {$ref: '#/components/responses/TrueV2'}
        default: {$ref: '#/components/responses/FaultV3'}
    get:
      operationId: v3GetAdminCsConfig
      tags: [v3]
      summary: Returns a config with its metadata.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/configGroup'}
      - {$ref: '#/components/parameters/namespaceId'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {$ref: '#/components/schemas/ConfigV3'}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/cs/config/list:
    get:
      operationId: v3GetAdminCsConfigList
      tags: [v3]
      summary: Searches configs; the results have no content.
      parameters:
      - {name: dataId, in: query, description: A data ID., schema: {type: string}}
      - {name: groupName, in: query, description: A group., schema: {type: string}}
      - {$ref: '#/components/parameters/namespaceId'}
      - {name: search, in: query, description: 'With blur, `*` in names is a wildcard.', schema: {type: string, enum: [blur, accurate], default: blur}}
      - {name: appName, in: query, description: An application., schema: {type: string}}
      - {name: configTags, in: query, description: 'Any of these tags, separated by commas.', schema: {type: string}}
      - {name: type, in: query, description: Any of these types., schema: {type: string}}
      - {name: configDetail, in: query, description: The whole content; `*` is a wildcard., schema: {type: string}}
      - {$ref: '#/components/parameters/pageNoV3'}
      - {$ref: '#/components/parameters/pageSizeV3'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {type: object, properties: {totalCount: {type: integer}, pageNumber: {type: integer}, pagesAvailable: {type: integer}, pageItems: {type: array, items: {$ref: '#/components/schemas/ConfigSummaryV3'}}}}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/cs/config/beta:
    delete:
      operationId: v3DeleteAdminCsConfigBeta
      tags: [v3]
      summary: Removes the beta release; code 30000 if there is none.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/configGroup'}
      - {$ref: '#/components/parameters/namespaceId'}
      responses:
        '200': {$ref: '#/components/responses/TrueV2'}
        default: {$ref: '#/components/responses/FaultV3'}
    get:
      operationId: v3GetAdminCsConfigBeta
      tags: [v3]
      summary: Returns the beta release.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/configGroup'}
      - {$ref: '#/components/parameters/namespaceId'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {$ref: '#/components/schemas/ConfigV3'}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/cs/config/listener:
    get:
      operationId: v3GetAdminCsConfigListener
      tags: [v3]
      summary: Lists the addresses that listen to a config.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/configGroup'}
      - {$ref: '#/components/parameters/namespaceId'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {$ref: '#/components/schemas/ListenersV3'}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/cs/config/import:
    post:
      operationId: v3PostAdminCsConfigImport
      tags: [v3]
      summary: Imports the zip archive in the multipart field `file`.
      parameters:
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/policyV3'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {$ref: '#/components/schemas/ImportResultV3'}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/cs/history:
    get:
      operationId: v3GetAdminCsHistory
      tags: [v3]
      summary: Returns a history entry.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/configGroup'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {name: nid, in: query, description: The ID of the entry., required: true, schema: {type: integer}, example: 2}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {$ref: '#/components/schemas/HistoryEntryV3'}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/cs/history/previous:
    get:
      operationId: v3GetAdminCsHistoryPrevious
      tags: [v3]
      summary: Returns the latest history entry of a config.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/configGroup'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {name: id, in: query, description: The ID of the config., required: true, schema: {type: integer}, example: 1}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {$ref: '#/components/schemas/HistoryEntryV3'}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/cs/history/list:
    get:
      operationId: v3GetAdminCsHistoryList
      tags: [v3]
      summary: Lists the history of a config, newest first.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/configGroup'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/pageNoV3'}
      - {$ref: '#/components/parameters/pageSizeV3'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {type: object, properties: {totalCount: {type: integer}, pageNumber: {type: integer}, pagesAvailable: {type: integer}, pageItems: {type: array, items: {$ref: '#/components/schemas/HistoryEntryV3'}}}}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/cs/history/configs:
    get:
      operationId: v3GetAdminCsHistoryConfigs
      tags: [v3]
      summary: Lists the configs of a namespace.
      parameters:
      - {name: namespaceId, in: query, description: The ID of the namespace., required: true, schema: {type: string}, example: public}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {type: array, items: {$ref: '#/components/schemas/ConfigSummaryV3'}}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/core/namespace/list:
    get:
      operationId: v3GetAdminCoreNamespaceList
      tags: [v3]
      summary: Lists the namespaces that the caller may see.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {type: array, items: {$ref: '#/components/schemas/NamespaceV3'}}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/ai/mcp/list:
    get:
      operationId: v3GetAdminAiMcpList
      tags: [v3]
      summary: Lists the MCP servers that the caller may read.
      parameters:
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/mcpName'}
      - {$ref: '#/components/parameters/pageNoV3'}
      - {$ref: '#/components/parameters/pageSizeV3'}
      - {name: search, in: query, description: With blur a part of the name matches., schema: {type: string, enum: [accurate, blur], default: accurate}}
      responses:
        '200': {$ref: '#/components/responses/McpServers'}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/ai/mcp:
    get:
      operationId: v3GetAdminAiMcp
      tags: [v3]
      summary: Returns a version of an MCP server, by default the one that was added last.
      parameters:
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/mcpName'}
      - {$ref: '#/components/parameters/mcpId'}
      - {$ref: '#/components/parameters/mcpVersion'}
      responses:
        '200': {$ref: '#/components/responses/McpServer'}
        default: {$ref: '#/components/responses/FaultV3'}
    post:
      operationId: v3PostAdminAiMcp
      tags: [v3]
      summary: Creates an MCP server, and returns its ID.
      parameters:
      - {$ref: '#/components/parameters/namespaceId'}
      - {name: serverSpecification, in: query, description: 'The server and its version, as JSON; see docs/mcp.md.', required: true, schema: {type: string}, example: '{"name":"maps","protocol":"stdio","version":"2"}'}
      - {$ref: '#/components/parameters/mcpTools'}
      - {$ref: '#/components/parameters/mcpResources'}
      - {$ref: '#/components/parameters/mcpEndpoint'}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        default: {$ref: '#/components/responses/FaultV3'}
    put:
      operationId: v3PutAdminAiMcp
      tags: [v3]
      summary: Adds or replaces a version of an MCP server.
      parameters:
      - {$ref: '#/components/parameters/namespaceId'}
      - {name: serverSpecification, in: query, description: 'The server and its version, as JSON; see docs/mcp.md.', required: true, schema: {type: string}, example: '{"name":"files","protocol":"stdio","version":"2"}'}
      - {$ref: '#/components/parameters/mcpTools'}
      - {$ref: '#/components/parameters/mcpResources'}
      - {$ref: '#/components/parameters/mcpEndpoint'}
      - {name: latest, in: query, description: Marks it as the latest version., schema: {type: boolean, default: true}}
      - {name: overrideExisting, in: query, description: Removes its other fixed addresses., schema: {type: boolean, default: false}}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        default: {$ref: '#/components/responses/FaultV3'}
    delete:
      operationId: v3DeleteAdminAiMcp
      tags: [v3]
      summary: Deletes a version of an MCP server, by default all.
      parameters:
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/mcpName'}
      - {$ref: '#/components/parameters/mcpId'}
      - {$ref: '#/components/parameters/mcpVersion'}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/core/namespace:
    get:
      operationId: v3GetAdminCoreNamespace
      tags: [v3]
      summary: Returns a namespace.
      parameters:
      - {name: namespaceId, in: query, description: The ID of the namespace., required: true, schema: {type: string}, example: public}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {$ref: '#/components/schemas/NamespaceV3'}}}
        default: {$ref: '#/components/responses/FaultV3'}
    put:
      operationId: v3PutAdminCoreNamespace
      tags: [v3]
      summary: Replaces the name and the description of a namespace.
      parameters:
      - {name: namespaceId, in: query, description: Its id., required: true, schema: {type: string}, example: dev}
      - {name: namespaceName, in: query, description: Its name., required: true, schema: {type: string, maxLength: 256}, example: Dev}
      - {name: namespaceDesc, in: query, description: What it is for., schema: {type: string, maxLength: 256}}
      responses:
        '200': {$ref: '#/components/responses/TrueV2'}
        default: {$ref: '#/components/responses/FaultV3'}
    delete:
      operationId: v3DeleteAdminCoreNamespace
      tags: [v3]
      summary: Removes a namespace.
      parameters:
      - {name: namespaceId, in: query, description: Its id., required: true, schema: {type: string}, example: dev}
      responses:
        '200': {$ref: '#/components/responses/TrueV2'}
        default: {$ref: '#/components/responses/FaultV3'}
    post:
      operationId: v3PostAdminCoreNamespace
      tags: [v3]
      summary: Creates a namespace.
      parameters:
      - {name: namespaceId, in: query, description: 'Its ID; if empty, one is generated.', required: true, schema: {type: string}, example: dev}
      - {name: namespaceName, in: query, description: Its display name., required: true, schema: {type: string}, example: Development}
      - {name: namespaceDesc, in: query, description: Its description., schema: {type: string}}
      responses:
        '200': {$ref: '#/components/responses/TrueV2'}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/ns/instance/partial:
    put:
      operationId: v3PutAdminNsInstancePartial
      tags: [v3]
      summary: Changes the given fields of an instance.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/ip'}
      - {$ref: '#/components/parameters/port'}
      - {$ref: '#/components/parameters/clusterName'}
      - {$ref: '#/components/parameters/weight'}
      - {$ref: '#/components/parameters/enabled'}
      - {$ref: '#/components/parameters/metadata'}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/ns/instance/list:
    get:
      operationId: v3GetAdminNsInstanceList
      tags: [v3]
      summary: Lists the instances, including disabled ones.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {name: clusterName, in: query, description: Only this cluster; by default all., schema: {type: string}}
      - {$ref: '#/components/parameters/healthyOnly'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {type: array, items: {$ref: '#/components/schemas/Instance'}}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/ns/instance/metadata/batch:
    put:
      operationId: v3PutAdminNsInstanceMetadataBatch
      tags: [v3]
      summary: Sets metadata on several instances.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/batchMetadata'}
      - {$ref: '#/components/parameters/instances'}
      - {name: consistencyType, in: query, description: '`ephemeral` or `persist`. Without `instances`, selects the instances of this kind; otherwise all.', schema: {type: string}}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {$ref: '#/components/schemas/Updated'}}}
        default: {$ref: '#/components/responses/FaultV3'}
    delete:
      operationId: v3DeleteAdminNsInstanceMetadataBatch
      tags: [v3]
      summary: Removes metadata from several instances.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/batchMetadata'}
      - {$ref: '#/components/parameters/instances'}
      - {name: consistencyType, in: query, description: '`ephemeral` or `persist`. Without `instances`, selects the instances of this kind; otherwise all.', schema: {type: string}}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {$ref: '#/components/schemas/Updated'}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/ns/cluster:
    put:
      operationId: v3PutAdminNsCluster
      tags: [v3]
      summary: Replaces the settings of a cluster.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/anyCluster'}
      - {name: checkPort, in: query, description: Port to check., required: true, schema: {type: integer, minimum: 0, maximum: 65535}, example: 80}
      - {name: useInstancePort4Check, in: query, description: Checks the port of the instance instead., required: true, schema: {type: boolean}, example: true}
      - {name: healthChecker, in: query, description: 'JSON with a `type`: TCP, HTTP, MYSQL or NONE.', required: true, schema: {type: string}, example: '{"type":"TCP"}'}
      - {$ref: '#/components/parameters/metadata'}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/ns/health/instance:
    put:
      operationId: v3PutAdminNsHealthInstance
      tags: [v3]
      summary: Sets the health of a persistent instance that has no checker.
      parameters:
      - {name: serviceName, in: query, description: 'The service, as `group@@name`, or as `name` together with `groupName`.', required: true, schema: {type: string}, example: unchecked}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/ip'}
      - {$ref: '#/components/parameters/port'}
      - {$ref: '#/components/parameters/clusterName'}
      - {name: healthy, in: query, description: The health., required: true, schema: {type: boolean}, example: false}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/ns/health/checkers:
    get:
      operationId: v3GetAdminNsHealthCheckers
      tags: [v3]
      summary: Lists the types of health checker.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {type: object}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/ns/client/list:
    get:
      operationId: v3GetAdminNsClientList
      tags: [v3]
      summary: Lists the IDs of the clients.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {type: array, items: {type: string}}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/ns/client:
    get:
      operationId: v3GetAdminNsClient
      tags: [v3]
      summary: Returns a client.
      parameters:
      - {name: clientId, in: query, description: 'Client id, as listed by `client/list`.', required: true, schema: {type: string}, example: '10.0.0.5:8080#true'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {type: object, properties: {clientId: {type: string}, ephemeral: {type: boolean}, lastUpdatedTime: {type: integer}, clientType: {type: string}, clientIp: {type: string}, clientPort: {type: integer}, connectType: {type: [string, 'null']}, appName: {type: [string, 'null']}, version: {type: [string, 'null']}}}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/ns/client/publish/list:
    get:
      operationId: v3GetAdminNsClientPublishList
      tags: [v3]
      summary: Lists the instances of a client.
      parameters:
      - {name: clientId, in: query, description: 'Client id, as listed by `client/list`.', required: true, schema: {type: string}, example: '10.0.0.5:8080#true'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {type: array, items: {$ref: '#/components/schemas/ClientServiceV3'}}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/ns/client/subscribe/list:
    get:
      operationId: v3GetAdminNsClientSubscribeList
      tags: [v3]
      summary: Lists the subscriptions of a client on this node.
      parameters:
      - {name: clientId, in: query, description: 'Client id, as listed by `client/list`.', required: true, schema: {type: string}, example: '10.0.0.5:8080#true'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {type: array, items: {$ref: '#/components/schemas/ClientServiceV3'}}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/ns/client/service/publisher/list:
    get:
      operationId: v3GetAdminNsClientServicePublisherList
      tags: [v3]
      summary: Lists the clients that publish a service.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {name: ip, in: query, description: Only clients at this address., schema: {type: string}}
      - {name: port, in: query, description: Only clients at this port., schema: {type: integer}}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {type: array, items: {type: object, properties: {clientId: {type: string}, ip: {type: string}, port: {type: integer}, clusterName: {type: string}}}}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/ns/client/service/subscriber/list:
    get:
      operationId: v3GetAdminNsClientServiceSubscriberList
      tags: [v3]
      summary: Lists the clients that subscribe to a service.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {name: ip, in: query, description: Only clients at this address., schema: {type: string}}
      - {name: port, in: query, description: Only clients at this port., schema: {type: integer}}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {type: array, items: {type: object, properties: {clientId: {type: string}, appName: {type: string}, agent: {type: string}, address: {type: string}}}}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/ns/client/distro:
    get:
      operationId: v3GetAdminNsClientDistro
      tags: [v3]
      summary: 'Returns this node: any node serves any client.'
      parameters:
      - {name: ip, in: query, description: Address of the client., required: true, schema: {type: string}, example: 10.0.0.5}
      - {name: port, in: query, description: Its port., required: true, schema: {type: integer}, example: 8080}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {type: object, properties: {responsibleServer: {type: string}}}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/ns/ops/switches:
    get:
      operationId: v3GetAdminNsOpsSwitches
      tags: [v3]
      summary: Returns the switches.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {$ref: '#/components/schemas/Switches'}}}
        default: {$ref: '#/components/responses/FaultV3'}
    put:
      operationId: v3PutAdminNsOpsSwitches
      tags: [v3]
      summary: Sets a switch. An invalid value gets status 500 and code 30000, as in Nacos.
      parameters:
      - {name: entry, in: query, description: Name of the switch., required: true, schema: {type: string}, example: check}
      - {name: value, in: query, description: Its value., required: true, schema: {type: string}, example: 'true'}
      - {name: debug, in: query, description: 'Only on this node, until it restarts.', schema: {type: boolean, default: false}}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/ns/ops/metrics:
    get:
      operationId: v3GetAdminNsOpsMetrics
      tags: [v3]
      summary: Returns the status of this node, and optionally its counts.
      parameters:
      - {name: onlyStatus, in: query, description: Leaves out the counts., schema: {type: boolean, default: true}}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {type: object}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/ns/ops/log:
    put:
      operationId: v3PutAdminNsOpsLog
      tags: [v3]
      summary: Sets the level of a log.
      parameters:
      - {name: logName, in: query, description: 'naming-server, naming-raft or naming-push; others are ignored.', required: true, schema: {type: string}, example: naming-server}
      - {name: logLevel, in: query, description: The level., required: true, schema: {type: string, enum: [ALL, TRACE, DEBUG, INFO, WARN, ERROR, 'OFF']}, example: INFO}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/cs/config/batch:
    delete:
      operationId: v3DeleteAdminCsConfigBatch
      tags: [v3]
      summary: Removes configs by ID.
      parameters:
      - {name: ids, in: query, description: 'Config IDs, separated by commas.', required: true, schema: {type: string}, example: '1'}
      responses:
        '200': {$ref: '#/components/responses/TrueV2'}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/cs/config/metadata:
    put:
      operationId: v3PutAdminCsConfigMetadata
      tags: [v3]
      summary: Changes the description or the tags of a config.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/configGroup'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {name: desc, in: query, description: Its description., schema: {type: string}}
      - {name: configTags, in: query, description: 'Its tags, separated by commas.', schema: {type: string}}
      responses:
        '200': {$ref: '#/components/responses/TrueV2'}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/cs/config/gray:
    get:
      operationId: v3GetAdminCsConfigGray
      tags: [v3]
      summary: Returns a gray release.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/configGroup'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {name: grayName, in: query, description: '`beta`, or `tag_` and a tag.', required: true, schema: {type: string}, example: beta}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {$ref: '#/components/schemas/ConfigV3'}}}
        default: {$ref: '#/components/responses/FaultV3'}
    delete:
      operationId: v3DeleteAdminCsConfigGray
      tags: [v3]
      summary: Removes a gray release; code 30000 if there is none.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/configGroup'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {name: grayName, in: query, description: '`beta`, or `tag_` and a tag.', required: true, schema: {type: string}, example: beta}
      responses:
        '200': {$ref: '#/components/responses/TrueV2'}
        default: {$ref: '#/components/responses/FaultV3'}
    post:
      operationId: v3PostAdminCsConfigGray
      tags: [refused]
      summary: Not supported; the response gives the reason.
      responses:
        '501': {$ref: '#/components/responses/FaultV3'}
  /v3/admin/cs/config/export:
    get:
      operationId: v3GetAdminCsConfigExport
      tags: [v3]
      summary: Exports configs as a zip archive.
      parameters:
      - {$ref: '#/components/parameters/namespaceId'}
      - {name: ids, in: query, description: 'Config IDs, separated by commas; or else the filters apply.', schema: {type: string}}
      - {name: dataId, in: query, description: A data ID., schema: {type: string}}
      - {name: groupName, in: query, description: A group., schema: {type: string}}
      - {name: appName, in: query, description: An application., schema: {type: string}}
      responses:
        '200': {description: The archive., content: {application/octet-stream: {}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/cs/config/clone:
    post:
      operationId: v3PostAdminCsConfigClone
      tags: [v3]
      summary: Copies configs to a namespace. A config that is overwritten keeps its tags.
      parameters:
      - {name: namespaceId, in: query, description: The target., required: true, schema: {type: string}, example: public}
      - {$ref: '#/components/parameters/policyV3'}
      requestBody: {required: true, content: {application/json: {schema: {type: array}, example: [{configId: 1, targetDataId: copy.yaml, targetGroupName: DEFAULT_GROUP}]}}}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {$ref: '#/components/schemas/ImportResultV3'}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/cs/listener:
    get:
      operationId: v3GetAdminCsListener
      tags: [v3]
      summary: Lists the configs that an address listens to.
      parameters:
      - {name: ip, in: query, description: The address of the clients., required: true, schema: {type: string}, example: 10.0.0.5}
      - {name: all, in: query, description: All namespaces., schema: {type: boolean}}
      - {$ref: '#/components/parameters/namespaceId'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {$ref: '#/components/schemas/ListenersV3'}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/cs/capacity:
    get:
      operationId: v3GetAdminCsCapacity
      tags: [v3]
      summary: Returns the limits and the usage of a group or namespace.
      parameters:
      - {name: groupName, in: query, description: A group., schema: {type: string}, example: DEFAULT_GROUP}
      - {$ref: '#/components/parameters/namespaceId'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {type: object}}}
        default: {$ref: '#/components/responses/FaultV3'}
    post:
      operationId: v3PostAdminCsCapacity
      tags: [v3]
      summary: Sets the limits of a group or namespace.
      parameters:
      - {name: groupName, in: query, description: The group. Empty for the whole server., schema: {type: string}, example: DEFAULT_GROUP}
      - {$ref: '#/components/parameters/tenant'}
      - {name: quota, in: query, description: Maximum number of configs., schema: {type: integer, minimum: 0}, example: 500}
      - {name: maxSize, in: query, description: Maximum content size in bytes., schema: {type: integer, minimum: 0}}
      - {name: maxAggrCount, in: query, description: Stored and returned unchanged., schema: {type: integer, minimum: 0}}
      - {name: maxAggrSize, in: query, description: Stored and returned unchanged., schema: {type: integer, minimum: 0}}
      responses:
        '200': {$ref: '#/components/responses/TrueV2'}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/cs/metrics/ip:
    get:
      operationId: v3GetAdminCsMetricsIp
      tags: [refused]
      summary: Not supported; the response gives the reason.
      responses:
        '501': {$ref: '#/components/responses/FaultV3'}
  /v3/admin/cs/metrics/cluster:
    get:
      operationId: v3GetAdminCsMetricsCluster
      tags: [refused]
      summary: Not supported; the response gives the reason.
      responses:
        '501': {$ref: '#/components/responses/FaultV3'}
  /v3/admin/cs/ops/localCache:
    post:
      operationId: v3PostAdminCsOpsLocalCache
      tags: [v3]
      summary: Waits until this node has every acknowledged change of configs. With a database, all nodes read it again.
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/cs/ops/log:
    put:
      operationId: v3PutAdminCsOpsLog
      tags: [v3]
      summary: Sets the level of a log.
      parameters:
      - {name: logName, in: query, description: 'naming-server, naming-raft or naming-push; others are ignored.', required: true, schema: {type: string}, example: naming-server}
      - {name: logLevel, in: query, description: The level., required: true, schema: {type: string, enum: [ALL, TRACE, DEBUG, INFO, WARN, ERROR, 'OFF']}, example: INFO}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/cs/ops/derby:
    get:
      operationId: v3GetAdminCsOpsDerby
      tags: [refused]
      summary: Not supported; the response gives the reason.
      responses:
        '501': {$ref: '#/components/responses/FaultV3'}
  /v3/admin/cs/ops/derby/import:
    post:
      operationId: v3PostAdminCsOpsDerbyImport
      tags: [refused]
      summary: Not supported; the response gives the reason.
      responses:
        '501': {$ref: '#/components/responses/FaultV3'}
  /v3/admin/core/state:
    get:
      operationId: v3GetAdminCoreState
      tags: [v3]
      summary: Returns the version and the modes of this server.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {type: object}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/core/state/liveness:
    get:
      operationId: v3GetAdminCoreStateLiveness
      tags: [v3]
      summary: Succeeds while the server runs.
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/core/state/readiness:
    get:
      operationId: v3GetAdminCoreStateReadiness
      tags: [v3]
      summary: Succeeds while this node can serve.
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/core/namespace/check:
    get:
      operationId: v3GetAdminCoreNamespaceCheck
      tags: [v3]
      summary: Returns 1 if a namespace with this ID was created, otherwise 0.
      parameters:
      - {name: namespaceId, in: query, description: The ID of the namespace., required: true, schema: {type: string}, example: public}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {type: integer}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/core/cluster/node/self:
    get:
      operationId: v3GetAdminCoreClusterNodeSelf
      tags: [v3]
      summary: Returns this node.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {$ref: '#/components/schemas/Member'}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/core/cluster/node/list:
    get:
      operationId: v3GetAdminCoreClusterNodeList
      tags: [v3]
      summary: Lists the nodes.
      parameters:
      - {name: address, in: query, description: Address prefix., schema: {type: string}}
      - {name: state, in: query, description: Only those in this state., schema: {type: string}}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {type: array, items: {$ref: '#/components/schemas/Member'}}}}
        default: {$ref: '#/components/responses/FaultV3'}
    put:
      operationId: v3PutAdminCoreClusterNodeList
      tags: [refused]
      summary: Not supported; the response gives the reason.
      responses:
        '501': {$ref: '#/components/responses/FaultV3'}
  /v3/admin/core/cluster/lookup:
    put:
      operationId: v3PutAdminCoreClusterLookup
      tags: [refused]
      summary: Not supported; the response gives the reason.
      responses:
        '501': {$ref: '#/components/responses/FaultV3'}
  /v3/admin/core/loader/current:
    get:
      operationId: v3GetAdminCoreLoaderCurrent
      tags: [v3]
      summary: Lists the gRPC connections of this node.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {type: object, additionalProperties: {$ref: '#/components/schemas/Connection'}}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/core/loader/cluster:
    get:
      operationId: v3GetAdminCoreLoaderCluster
      tags: [v3]
      summary: Counts the gRPC connections of each node.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {type: object}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/core/loader/reloadCurrent:
    post:
      operationId: v3PostAdminCoreLoaderReloadCurrent
      tags: [v3]
      summary: Redirects 2.x clients to another node until the given number remain.
      parameters:
      - {name: count, in: query, description: Number of clients to keep., required: true, schema: {type: integer}, example: 100}
      - {name: address, in: query, description: 'Address of another node, to redirect its clients instead.', schema: {type: string}}
      - {name: closeHttp, in: query, description: Also closes this node's HTTP connections after their current requests., schema: {type: boolean, default: false}}
      - {name: redirectAddress, in: query, description: 'HTTP `ip:port` of the target node in this cluster. If omitted, clients pick any node that they know.', schema: {type: string}, example: '10.0.0.2:8848'}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/core/loader/reloadClient:
    post:
      operationId: v3PostAdminCoreLoaderReloadClient
      tags: [v3]
      summary: Redirects one 2.x client to another node.
      parameters:
      - {name: connectionId, in: query, description: 'Connection id, as listed by `current`. An unknown id is ignored.', required: true, schema: {type: string}, example: 1700000000000_10.0.0.9_40000}
      - {name: redirectAddress, in: query, description: 'HTTP `ip:port` of the target node in this cluster. If omitted, clients pick any node that they know.', schema: {type: string}, example: '10.0.0.2:8848'}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/core/loader/smartReloadCluster:
    post:
      operationId: v3PostAdminCoreLoaderSmartReloadCluster
      tags: [v3]
      summary: Rebalances 2.x clients across the ready nodes.
      parameters:
      - {name: loaderFactor, in: query, description: Fraction by which some node must deviate from the average for any client to be moved., schema: {type: number, default: 0.1}}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/core/ops/ids:
    get:
      operationId: v3GetAdminCoreOpsIds
      tags: [v3]
      summary: Lists the ID generators; there are none.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {type: array}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/core/ops/log:
    put:
      operationId: v3PutAdminCoreOpsLog
      tags: [v3]
      summary: Sets the level of a log.
      requestBody: {required: true, content: {application/json: {schema: {type: object}, example: {logName: core, logLevel: INFO}}}}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {type: 'null'}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/core/ops/raft:
    post:
      operationId: v3PostAdminCoreOpsRaft
      tags: [v3]
      summary: Moves the raft leader. Other raft commands are not supported.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/RaftCommand'}
            example: {command: transferLeader, value: '10.0.0.1:7848'}
      responses:
        '200':
          description: The node leads.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {type: 'null'}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/admin/core/plugin/list:
    get:
      operationId: v3GetAdminCorePluginList
      tags: [refused]
      summary: Not supported; the response gives the reason.
      responses:
        '501': {$ref: '#/components/responses/FaultV3'}
  /v3/admin/core/plugin/detail:
    get:
      operationId: v3GetAdminCorePluginDetail
      tags: [refused]
      summary: Not supported; the response gives the reason.
      responses:
        '501': {$ref: '#/components/responses/FaultV3'}
  /v3/admin/core/plugin/status:
    put:
      operationId: v3PutAdminCorePluginStatus
      tags: [refused]
      summary: Not supported; the response gives the reason.
      responses:
        '501': {$ref: '#/components/responses/FaultV3'}
  /v3/admin/core/plugin/config:
    put:
      operationId: v3PutAdminCorePluginConfig
      tags: [refused]
      summary: Not supported; the response gives the reason.
      responses:
        '501': {$ref: '#/components/responses/FaultV3'}
  /v3/console/ns/instance:
    delete:
      operationId: v3DeleteConsoleNsInstance
      tags: [v3]
      summary: Removes a persistent instance; succeeds if it does not exist.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/ip'}
      - {$ref: '#/components/parameters/port'}
      - {$ref: '#/components/parameters/clusterName'}
      - {name: ephemeral, in: query, description: Must be false., schema: {type: boolean, default: false}}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        default: {$ref: '#/components/responses/FaultV3'}
    put:
      operationId: v3PutConsoleNsInstance
      tags: [v3]
      summary: Overrides the weight, enabled flag and metadata of an instance.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/ip'}
      - {$ref: '#/components/parameters/port'}
      - {$ref: '#/components/parameters/clusterName'}
      - {$ref: '#/components/parameters/weight'}
      - {$ref: '#/components/parameters/enabled'}
      - {$ref: '#/components/parameters/healthy'}
      - {$ref: '#/components/parameters/ephemeral'}
      - {$ref: '#/components/parameters/metadata'}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/console/ns/service:
    post:
      operationId: v3PostConsoleNsService
      tags: [v3]
      summary: Creates a service.
      parameters:
      - {name: serviceName, in: query, description: 'The service, as `group@@name`, or as `name` together with `groupName`.', required: true, schema: {type: string}, example: new}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/protectThreshold'}
      - {$ref: '#/components/parameters/metadata'}
      - {$ref: '#/components/parameters/selector'}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        default: {$ref: '#/components/responses/FaultV3'}
    put:
      operationId: v3PutConsoleNsService
      tags: [v3]
      summary: Replaces the settings of a service.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/protectThreshold'}
      - {$ref: '#/components/parameters/metadata'}
      - {$ref: '#/components/parameters/selector'}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        default: {$ref: '#/components/responses/FaultV3'}
    delete:
      operationId: v3DeleteConsoleNsService
      tags: [v3]
      summary: Removes a service without instances.
      parameters:
      - {name: serviceName, in: query, description: 'The service, as `group@@name`, or as `name` together with `groupName`.', required: true, schema: {type: string}, example: empty}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        default: {$ref: '#/components/responses/FaultV3'}
    get:
      operationId: v3GetConsoleNsService
      tags: [v3]
      summary: Returns a service.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {$ref: '#/components/schemas/ServiceV3'}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/console/ns/service/list:
    get:
      operationId: v3GetConsoleNsServiceList
      tags: [v3]
      summary: Lists services with their counts, or with their instances.
      parameters:
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/pageNoV3'}
      - {$ref: '#/components/parameters/pageSizeV3'}
      - {name: serviceNameParam, in: query, description: Part of the name., schema: {type: string}}
      - {name: groupNameParam, in: query, description: Part of the group., schema: {type: string}}
      - {name: ignoreEmptyService, in: query, description: Omit services without instances., schema: {type: boolean}}
      - {name: withInstances, in: query, description: Include the instances., schema: {type: boolean}}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {type: object, properties: {totalCount: {type: integer}, pageNumber: {type: integer}, pagesAvailable: {type: integer}, pageItems: {type: array, items: {type: object}}}}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/console/ns/service/subscribers:
    get:
      operationId: v3GetConsoleNsServiceSubscribers
      tags: [v3]
      summary: Lists the subscribers of a service.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/pageNoV3'}
      - {$ref: '#/components/parameters/pageSizeV3'}
      - {name: aggregation, in: query, description: 'false: only on this node.', schema: {type: boolean}}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {type: object, properties: {totalCount: {type: integer}, pageNumber: {type: integer}, pagesAvailable: {type: integer}, pageItems: {type: array, items: {type: object, properties: {namespaceId: {type: string}, groupName: {type: string}, serviceName: {type: string}, ip: {type: string}, port: {type: integer}, address: {type: string}, agent: {type: string}, appName: {type: string}}}}}}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/console/ns/service/selector/types:
    get:
      operationId: v3GetConsoleNsServiceSelectorTypes
      tags: [v3]
      summary: Lists the types of selector.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {type: array, items: {type: string}}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/console/cs/config:
    post:
      operationId: v3PostConsoleCsConfig
      tags: [v3]
      summary: Publishes a config. The header `betaIps` makes it a beta release, and `casMd5` makes it conditional.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/configGroup'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {name: content, in: query, description: The content., required: true, schema: {type: string}, example: 'a: 1'}
      - {name: tag, in: query, description: Publishes a gray release for clients with this tag., schema: {type: string, maxLength: 16}}
      - {name: type, in: query, description: '`properties`, `xml`, `json`, `text`, `html`, `yaml`.', schema: {type: string}}
      - {name: configTags, in: query, description: Comma-separated search tags., schema: {type: string}}
      - {name: appName, in: query, description: The application that it is for., schema: {type: string}}
      - {name: desc, in: query, description: Description of the config., schema: {type: string}}
      - {name: use, in: query, description: What it is for., schema: {type: string}}
      - {name: effect, in: query, description: Effect of the config., schema: {type: string}}
      - {name: schema, in: query, description: Schema of the config., schema: {type: string}}
      - {name: srcUser, in: query, description: Author recorded in the history while authentication is off., schema: {type: string}}
      - {name: encryptedDataKey, in: query, description: Data key of encrypted content., schema: {type: string}}
      responses:
        '200': {$ref: '#/components/responses/TrueV2'}
        default: {$ref: '#/components/responses/FaultV3'}
    delete:
      operationId: v3DeleteConsoleCsConfig
      tags: [v3]
      summary: Removes a config, or its tag release.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/configGroup'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {name: tag, in: query, description: Only the release with this tag., schema: {type: string}}
      responses:
        '200': {$ref: '#/components/responses/TrueV2'}
        default: {$ref: '#/components/responses/FaultV3'}
    get:
      operationId: v3GetConsoleCsConfig
      tags: [v3]
      summary: Returns a config with its metadata, or null.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/configGroup'}
      - {$ref: '#/components/parameters/namespaceId'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {oneOf: [{$ref: '#/components/schemas/ConfigV3'}, {type: 'null'}]}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/console/cs/config/list:
    get:
      operationId: v3GetConsoleCsConfigList
      tags: [v3]
      summary: Searches configs; the results have no content.
      parameters:
      - {name: dataId, in: query, description: A data ID., schema: {type: string}}
      - {name: groupName, in: query, description: A group., schema: {type: string}}
      - {$ref: '#/components/parameters/namespaceId'}
      - {name: search, in: query, description: 'With blur, `*` in names is a wildcard.', schema: {type: string, enum: [blur, accurate], default: blur}}
      - {name: appName, in: query, description: An application., schema: {type: string}}
      - {name: configTags, in: query, description: 'Any of these tags, separated by commas.', schema: {type: string}}
      - {name: type, in: query, description: Any of these types., schema: {type: string}}
      - {name: configDetail, in: query, description: The whole content; `*` is a wildcard., schema: {type: string}}
      - {$ref: '#/components/parameters/pageNoV3'}
      - {$ref: '#/components/parameters/pageSizeV3'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {type: object, properties: {totalCount: {type: integer}, pageNumber: {type: integer}, pagesAvailable: {type: integer}, pageItems: {type: array, items: {$ref: '#/components/schemas/ConfigSummaryV3'}}}}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/console/cs/config/beta:
    delete:
      operationId: v3DeleteConsoleCsConfigBeta
      tags: [v3]
      summary: Removes the beta release; code 30000 if there is none.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/configGroup'}
      - {$ref: '#/components/parameters/namespaceId'}
      responses:
        '200': {$ref: '#/components/responses/TrueV2'}
        default: {$ref: '#/components/responses/FaultV3'}
    get:
      operationId: v3GetConsoleCsConfigBeta
      tags: [v3]
      summary: Returns the beta release, or null.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/configGroup'}
      - {$ref: '#/components/parameters/namespaceId'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {oneOf: [{$ref: '#/components/schemas/ConfigV3'}, {type: 'null'}]}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/console/cs/config/listener:
    get:
      operationId: v3GetConsoleCsConfigListener
      tags: [v3]
      summary: Lists the addresses that listen to a config.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/configGroup'}
      - {$ref: '#/components/parameters/namespaceId'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {$ref: '#/components/schemas/ListenersV3'}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/console/cs/config/import:
    post:
      operationId: v3PostConsoleCsConfigImport
      tags: [v3]
      summary: Imports the zip archive in the multipart field `file`.
      parameters:
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/policyV3'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {$ref: '#/components/schemas/ImportResultV3'}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/console/cs/history:
    get:
      operationId: v3GetConsoleCsHistory
      tags: [v3]
      summary: Returns a history entry.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/configGroup'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {name: nid, in: query, description: The ID of the entry., required: true, schema: {type: integer}, example: 2}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {$ref: '#/components/schemas/HistoryEntryV3'}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/console/cs/history/previous:
    get:
      operationId: v3GetConsoleCsHistoryPrevious
      tags: [v3]
      summary: Returns the latest history entry of a config.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/configGroup'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {name: id, in: query, description: The ID of the config., required: true, schema: {type: integer}, example: 1}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {$ref: '#/components/schemas/HistoryEntryV3'}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/console/cs/history/list:
    get:
      operationId: v3GetConsoleCsHistoryList
      tags: [v3]
      summary: Lists the history of a config, newest first.
      parameters:
      - {$ref: '#/components/parameters/dataId'}
      - {$ref: '#/components/parameters/configGroup'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/pageNoV3'}
      - {$ref: '#/components/parameters/pageSizeV3'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {type: object, properties: {totalCount: {type: integer}, pageNumber: {type: integer}, pagesAvailable: {type: integer}, pageItems: {type: array, items: {$ref: '#/components/schemas/HistoryEntryV3'}}}}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/console/cs/history/configs:
    get:
      operationId: v3GetConsoleCsHistoryConfigs
      tags: [v3]
      summary: Lists the configs of a namespace.
      parameters:
      - {name: namespaceId, in: query, description: The ID of the namespace., required: true, schema: {type: string}, example: public}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {type: array, items: {$ref: '#/components/schemas/ConfigSummaryV3'}}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/console/core/namespace/list:
    get:
      operationId: v3GetConsoleCoreNamespaceList
      tags: [v3]
      summary: Lists the namespaces that the caller may see.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {type: array, items: {$ref: '#/components/schemas/NamespaceV3'}}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/console/ai/mcp/list:
    get:
      operationId: v3GetConsoleAiMcpList
      tags: [v3]
      summary: Lists the MCP servers that the caller may read.
      parameters:
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/mcpName'}
      - {$ref: '#/components/parameters/pageNoV3'}
      - {$ref: '#/components/parameters/pageSizeV3'}
      - {name: search, in: query, description: With blur a part of the name matches., schema: {type: string, enum: [accurate, blur], default: accurate}}
      responses:
        '200': {$ref: '#/components/responses/McpServers'}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/console/ai/mcp:
    get:
      operationId: v3GetConsoleAiMcp
      tags: [v3]
      summary: Returns a version of an MCP server, by default the one that was added last.
      parameters:
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/mcpName'}
      - {$ref: '#/components/parameters/mcpId'}
      - {$ref: '#/components/parameters/mcpVersion'}
      responses:
        '200': {$ref: '#/components/responses/McpServer'}
        default: {$ref: '#/components/responses/FaultV3'}
    post:
      operationId: v3PostConsoleAiMcp
      tags: [v3]
      summary: Creates an MCP server, and returns its ID.
      parameters:
      - {$ref: '#/components/parameters/namespaceId'}
      - {name: serverSpecification, in: query, description: 'The server and its version, as JSON; see docs/mcp.md.', required: true, schema: {type: string}, example: '{"name":"maps","protocol":"stdio","version":"2"}'}
      - {$ref: '#/components/parameters/mcpTools'}
      - {$ref: '#/components/parameters/mcpResources'}
      - {$ref: '#/components/parameters/mcpEndpoint'}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        default: {$ref: '#/components/responses/FaultV3'}
    put:
      operationId: v3PutConsoleAiMcp
      tags: [v3]
      summary: Adds or replaces a version of an MCP server.
      parameters:
      - {$ref: '#/components/parameters/namespaceId'}
      - {name: serverSpecification, in: query, description: 'The server and its version, as JSON; see docs/mcp.md.', required: true, schema: {type: string}, example: '{"name":"files","protocol":"stdio","version":"2"}'}
      - {$ref: '#/components/parameters/mcpTools'}
      - {$ref: '#/components/parameters/mcpResources'}
      - {$ref: '#/components/parameters/mcpEndpoint'}
      - {name: latest, in: query, description: Marks it as the latest version., schema: {type: boolean, default: true}}
      - {name: overrideExisting, in: query, description: Removes its other fixed addresses., schema: {type: boolean, default: false}}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        default: {$ref: '#/components/responses/FaultV3'}
    delete:
      operationId: v3DeleteConsoleAiMcp
      tags: [v3]
      summary: Deletes a version of an MCP server, by default all.
      parameters:
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/mcpName'}
      - {$ref: '#/components/parameters/mcpId'}
      - {$ref: '#/components/parameters/mcpVersion'}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/console/core/namespace:
    get:
      operationId: v3GetConsoleCoreNamespace
      tags: [v3]
      summary: Returns a namespace.
      parameters:
      - {name: namespaceId, in: query, description: The ID of the namespace., required: true, schema: {type: string}, example: public}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {$ref: '#/components/schemas/NamespaceV3'}}}
        default: {$ref: '#/components/responses/FaultV3'}
    put:
      operationId: v3PutConsoleCoreNamespace
      tags: [v3]
      summary: Replaces the name and the description of a namespace.
      parameters:
      - {name: namespaceId, in: query, description: Its id., required: true, schema: {type: string}, example: dev}
      - {name: namespaceName, in: query, description: Its name., required: true, schema: {type: string, maxLength: 256}, example: Dev}
      - {name: namespaceDesc, in: query, description: What it is for., schema: {type: string, maxLength: 256}}
      responses:
        '200': {$ref: '#/components/responses/TrueV2'}
        default: {$ref: '#/components/responses/FaultV3'}
    delete:
      operationId: v3DeleteConsoleCoreNamespace
      tags: [v3]
      summary: Removes a namespace.
      parameters:
      - {name: namespaceId, in: query, description: Its id., required: true, schema: {type: string}, example: dev}
      responses:
        '200': {$ref: '#/components/responses/TrueV2'}
        default: {$ref: '#/components/responses/FaultV3'}
    post:
      operationId: v3PostConsoleCoreNamespace
      tags: [v3]
      summary: Creates a namespace.
      parameters:
      - {name: customNamespaceId, in: query, description: 'Its ID; if empty, one is generated.', schema: {type: string}, example: dev}
      - {name: namespaceName, in: query, description: Its display name., required: true, schema: {type: string}, example: Development}
      - {name: namespaceDesc, in: query, description: Its description., schema: {type: string}}
      responses:
        '200': {$ref: '#/components/responses/TrueV2'}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/console/ns/instance/list:
    get:
      operationId: v3GetConsoleNsInstanceList
      tags: [v3]
      summary: Lists the instances, including disabled ones.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {name: clusterName, in: query, description: Only this cluster; by default all., schema: {type: string}}
      - {$ref: '#/components/parameters/healthyOnly'}
      - {$ref: '#/components/parameters/pageNoV3'}
      - {$ref: '#/components/parameters/pageSizeV3'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {type: object, properties: {totalCount: {type: integer}, pageNumber: {type: integer}, pagesAvailable: {type: integer}, pageItems: {type: array, items: {$ref: '#/components/schemas/Instance'}}}}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/console/ns/service/cluster:
    put:
      operationId: v3PutConsoleNsServiceCluster
      tags: [v3]
      summary: Replaces the settings of a cluster.
      parameters:
      - {$ref: '#/components/parameters/serviceName'}
      - {$ref: '#/components/parameters/groupName'}
      - {$ref: '#/components/parameters/namespaceId'}
      - {$ref: '#/components/parameters/anyCluster'}
      - {name: checkPort, in: query, description: Port to check., required: true, schema: {type: integer, minimum: 0, maximum: 65535}, example: 80}
      - {name: useInstancePort4Check, in: query, description: Checks the port of the instance instead., required: true, schema: {type: boolean}, example: true}
      - {name: healthChecker, in: query, description: 'JSON with a `type`: TCP, HTTP, MYSQL or NONE.', required: true, schema: {type: string}, example: '{"type":"TCP"}'}
      - {$ref: '#/components/parameters/metadata'}
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/console/cs/config/batchDelete:
    delete:
      operationId: v3DeleteConsoleCsConfigBatchDelete
      tags: [v3]
      summary: Removes configs by ID.
      parameters:
      - {name: ids, in: query, description: 'Config IDs, separated by commas.', required: true, schema: {type: string}, example: '1'}
      responses:
        '200': {$ref: '#/components/responses/TrueV2'}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/console/cs/config/searchDetail:
    get:
      operationId: v3GetConsoleCsConfigSearchDetail
      tags: [v3]
      summary: Searches configs; the results have no content.
      parameters:
      - {name: dataId, in: query, description: A data ID., schema: {type: string}}
      - {name: groupName, in: query, description: A group., schema: {type: string}}
      - {$ref: '#/components/parameters/namespaceId'}
      - {name: search, in: query, description: 'With blur, `*` in names is a wildcard.', schema: {type: string, enum: [blur, accurate], default: blur}}
      - {name: appName, in: query, description: An application., schema: {type: string}}
      - {name: configTags, in: query, description: 'Any of these tags, separated by commas.', schema: {type: string}}
      - {name: type, in: query, description: Any of these types., schema: {type: string}}
      - {name: configDetail, in: query, description: The whole content; `*` is a wildcard., schema: {type: string}}
      - {$ref: '#/components/parameters/pageNoV3'}
      - {$ref: '#/components/parameters/pageSizeV3'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {type: object, properties: {totalCount: {type: integer}, pageNumber: {type: integer}, pagesAvailable: {type: integer}, pageItems: {type: array, items: {$ref: '#/components/schemas/ConfigSummaryV3'}}}}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/console/cs/config/listener/ip:
    get:
      operationId: v3GetConsoleCsConfigListenerIp
      tags: [v3]
      summary: Lists the configs that an address listens to.
      parameters:
      - {name: ip, in: query, description: The address of the clients., required: true, schema: {type: string}, example: 10.0.0.5}
      - {name: all, in: query, description: All namespaces., schema: {type: boolean}}
      - {$ref: '#/components/parameters/namespaceId'}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {$ref: '#/components/schemas/ListenersV3'}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/console/cs/config/export2:
    get:
      operationId: v3GetConsoleCsConfigExport2
      tags: [v3]
      summary: Exports configs as a zip archive.
      parameters:
      - {$ref: '#/components/parameters/namespaceId'}
      - {name: ids, in: query, description: 'Config IDs, separated by commas; or else the filters apply.', schema: {type: string}}
      - {name: dataId, in: query, description: A data ID., schema: {type: string}}
      - {name: groupName, in: query, description: A group., schema: {type: string}}
      - {name: appName, in: query, description: An application., schema: {type: string}}
      responses:
        '200': {description: The archive., content: {application/octet-stream: {}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/console/core/namespace/exist:
    get:
      operationId: v3GetConsoleCoreNamespaceExist
      tags: [v3]
      summary: Reports whether a namespace with this ID was created.
      parameters:
      - {name: customNamespaceId, in: query, description: The ID., required: true, schema: {type: string}, example: dev}
      responses:
        '200': {$ref: '#/components/responses/TrueV2'}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/console/health/liveness:
    get:
      operationId: v3GetConsoleHealthLiveness
      tags: [v3]
      summary: Succeeds while the server runs.
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/console/health/readiness:
    get:
      operationId: v3GetConsoleHealthReadiness
      tags: [v3]
      summary: Succeeds while this node can serve.
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/console/server/announcement:
    get:
      operationId: v3GetConsoleServerAnnouncement
      tags: [v3]
      summary: Always empty.
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/console/server/guide:
    get:
      operationId: v3GetConsoleServerGuide
      tags: [v3]
      summary: Always empty.
      responses:
        '200': {$ref: '#/components/responses/DoneV2'}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/console/server/state:
    get:
      operationId: v3GetConsoleServerState
      tags: [v3]
      summary: Returns the version and the modes of this server, without an envelope.
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/console/cs/config/clone:
    post:
      operationId: v3PostConsoleCsConfigClone
      tags: [v3]
      summary: Copies configs to a namespace. A config that is overwritten keeps its tags.
      parameters:
      - {name: targetNamespaceId, in: query, description: The target., required: true, schema: {type: string}, example: public}
      - {$ref: '#/components/parameters/policyV3'}
      requestBody: {required: true, content: {application/json: {schema: {type: array}, example: [{cfgId: '1', dataId: copy.yaml, group: DEFAULT_GROUP}]}}}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {$ref: '#/components/schemas/ImportResultV3'}}}
        default: {$ref: '#/components/responses/FaultV3'}
  /v3/console/core/cluster/nodes:
    get:
      operationId: v3GetConsoleCoreClusterNodes
      tags: [v3]
      summary: Lists the nodes.
      parameters:
      - {name: keyword, in: query, description: Address prefix., schema: {type: string}}
      - {name: state, in: query, description: Only those in this state., schema: {type: string}}
      responses:
        '200':
          description: Success.
          content:
            application/json:
              schema: {type: object, required: [code, message, data], properties: {data: {type: array, items: {$ref: '#/components/schemas/Member'}}}}
        default: {$ref: '#/components/responses/FaultV3'}
components:
  parameters:
    twinsLimit:
      name: limit
      in: query
      description: How many addresses that are in several clusters to list.
      schema: {type: integer, default: 100}
    rolloutId: {name: id, in: query, description: The ID of a rollout or proposal of the config., required: true, schema: {type: string}, example: 3f9a1c07}
    rolloutComment: {name: comment, in: query, description: The reason., schema: {type: string, maxLength: 500}}
    forceSyntax: {name: force, in: query, description: Accepts content with a syntax error or a conflict marker., schema: {type: boolean, default: false}}
    baseMd5: {name: baseMd5, in: query, description: The MD5 that the config must have now., schema: {type: string}}
    rolloutSteps: {name: steps, in: query, description: 'Up to 10 client counts or percentages, each with an optional `:30s` or `:manual`.', schema: {type: string, default: '1,10%,50%'}}
    rolloutBake: {name: bake, in: query, description: How long the canaries must run without a failure in a step., schema: {type: string, default: 2m}}
    rolloutTolerance: {name: tolerance, in: query, description: 'How long a query may be bad, or data missing.', schema: {type: string, default: 10s}}
    healthPath: {name: healthPath, in: query, description: A path that must return 200 on the instances of the canaries., schema: {type: string}}
    healthPort: {name: healthPort, in: query, description: 'Its port, if not that of each instance.', schema: {type: integer}}
    rolloutService: {name: service, in: query, description: 'Watch only this service: `name` or `group@@name`.', schema: {type: string}}
    rolloutQuery: {name: query, in: query, description: PromQL that returns 0 while all is well. `$canaries` is a regular expression of their addresses., schema: {type: string}}
    rolloutDryRun: {name: dryRun, in: query, description: Returns a preview instead., schema: {type: boolean, default: false}}
    configGroup: {name: groupName, in: query, description: The group of the config., required: true, schema: {type: string}, example: DEFAULT_GROUP}
    mcpName: {name: mcpName, in: query, description: The name of an MCP server., schema: {type: string}, example: files}
    mcpId: {name: mcpId, in: query, description: The ID of an MCP server. It takes precedence over the name., schema: {type: string}}
    mcpVersion: {name: version, in: query, description: A version of the MCP server., schema: {type: string}}
    mcpTools: {name: toolSpecification, in: query, description: 'The tools, as JSON.', schema: {type: string}}
    mcpResources: {name: resourceSpecification, in: query, description: 'The resources, as JSON.', schema: {type: string}}
    mcpEndpoint: {name: endpointSpecification, in: query, description: 'A service (REF) or a fixed address (DIRECT), as JSON. Required unless the protocol is stdio.', schema: {type: string}}
    pageNoV3: {name: pageNo, in: query, description: From 1., schema: {type: integer, default: 1}}
    pageSizeV3: {name: pageSize, in: query, description: Items per page., schema: {type: integer, default: 100}}
    policyV3: {name: policy, in: query, description: What to do with configs that exist., schema: {type: string, enum: [ABORT, SKIP, OVERWRITE], default: ABORT}}
    dataId:
      name: dataId
      in: query
      description: The name of the configuration. Letters, digits, and `_-.:`.
      required: true
      schema: {type: string, maxLength: 255}
      example: app.yaml
    group:
      name: group
      in: query
      description: Its group.
      required: true
      schema: {type: string, maxLength: 128}
      example: DEFAULT_GROUP
    tenant:
      name: tenant
      in: query
      description: The id of its namespace; empty or `public` is the public one.
      schema: {type: string, maxLength: 128}
    serviceName:
      name: serviceName
      in: query
      description: The service, as `group@@name`, or as `name` together with `groupName`.
      required: true
      schema: {type: string}
      example: orders
    groupName:
      name: groupName
      in: query
      description: The group, unless serviceName includes one.
      schema: {type: string, default: DEFAULT_GROUP}
    namespaceId:
      name: namespaceId
      in: query
      description: The id of the namespace.
      schema: {type: string, default: public}
    ip:
      name: ip
      in: query
      description: Address of the instance.
      required: true
      schema: {type: string, maxLength: 128}
      example: 10.0.0.5
    port:
      name: port
      in: query
      description: Port of the instance.
      required: true
      schema: {type: integer, minimum: 0, maximum: 65535}
      example: 8080
    clusterName:
      name: clusterName
      in: query
      description: The cluster of the service. `cluster` is an alias.
      schema: {type: string, default: DEFAULT, maxLength: 64}
    weight:
      name: weight
      in: query
      description: Load balancing weight.
      schema: {type: number, minimum: 0, maximum: 10000, default: 1}
    enabled:
      name: enabled
      in: query
      description: Whether the instance accepts requests. `enable` is an alias.
      schema: {type: boolean, default: true}
    healthy:
      name: healthy
      in: query
      description: Initial health state.
      schema: {type: boolean, default: true}
    ephemeral:
      name: ephemeral
      in: query
      description: An ephemeral instance is kept alive by heartbeats. A switch sets the default.
      schema: {type: boolean, default: true}
    metadata:
      name: metadata
      in: query
      description: '`key=value,key=value` or a JSON object of strings, at most 1 MiB.'
      schema: {type: string}
      example: zone=a
    protectThreshold:
      name: protectThreshold
      in: query
      description: 'Protection threshold: the ratio of healthy instances at or below which all instances are listed.'
      schema: {type: number, minimum: 0, maximum: 1, default: 0}
      example: 0.5
    requiredThreshold:
      name: protectThreshold
      in: query
      description: 'Protection threshold: the ratio of healthy instances at or below which all instances are listed.'
      required: true
      schema: {type: number, minimum: 0, maximum: 1}
      example: 0.5
    selector:
      name: selector
      in: query
      description: 'JSON: `{"type":"none"}` or `{"type":"label","expression":"…"}`.'
      schema: {type: string}
    pageNo:
      name: pageNo
      in: query
      description: Page number, starting at 1.
      required: true
      schema: {type: integer, minimum: 1}
      example: 1
    pageSize:
      name: pageSize
      in: query
      description: Page size.
      required: true
      schema: {type: integer, minimum: 0}
      example: 10
    clusters:
      name: clusters
      in: query
      description: Comma-separated clusters. Defaults to all.
      schema: {type: string}
    healthyOnly:
      name: healthyOnly
      in: query
      description: Leaves out unhealthy instances.
      schema: {type: boolean, default: false}
    expr:
      name: expr
      in: query
      description: Substring of the grouped name; `*` and `.*` are wildcards.
      schema: {type: string, default: ''}
    responsibleOnly:
      name: responsibleOnly
      in: query
      description: In 1.X mode, only services that this node owns. Ignored otherwise.
      schema: {type: boolean, default: false}
    ver:
      name: ver
      in: query
      description: 'The data model: `v2`, or any other value for v1.'
      schema: {type: string, default: v2}
      example: v2
    instances:
      name: instances
      in: query
      description: JSON array of objects with `ip`, `port` and `clusterName`. Defaults to all instances.
      schema: {type: string}
    batchMetadata:
      name: metadata
      in: query
      description: The metadata to set, or whose keys to remove.
      required: true
      schema: {type: string}
      example: zone=b
    anyCluster:
      name: clusterName
      in: query
      description: The cluster of the service.
      required: true
      schema: {type: string}
      example: DEFAULT
  responses:
    Rollout:
      description: Success.
      content:
        application/json:
          schema:
            type: object
            properties:
              code: {type: integer}
              message: {type: 'null'}
              data: {$ref: '#/components/schemas/Rollout'}
            required: [code, data]
    Rollouts:
      description: Success.
      content:
        application/json:
          schema:
            type: object
            properties:
              code: {type: integer}
              message: {type: 'null'}
              data: {type: array, items: {$ref: '#/components/schemas/Rollout'}}
            required: [code, data]
    RolloutOrPreview:
      description: Success.
      content:
        application/json:
          schema:
            type: object
            properties:
              code: {type: integer}
              message: {type: 'null'}
              data: {oneOf: [{$ref: '#/components/schemas/Rollout'}, {$ref: '#/components/schemas/RolloutPreview'}]}
            required: [code, data]
    Promoted:
      description: Success.
      content:
        application/json:
          schema:
            type: object
            properties:
              code: {type: integer}
              message: {type: 'null'}
              data: {type: object, properties: {md5: {type: string}}, required: [md5]}
            required: [code, data]
    Conflict:
      description: The state of the config, the rollout or the cluster does not allow it.
      content:
        application/json:
          schema:
            type: object
            properties:
              code: {type: integer}
              message: {type: string}
              data: {$ref: '#/components/schemas/RolloutReason'}
            required: [code, data]
    NoRollout:
      description: The config has no such rollout, proposal or gray release.
      content:
        text/plain:
          schema: {type: string}
    Invalid:
      description: A parameter is missing or malformed, or the request breaks a rule for services and instances.
      content:
        text/plain:
          schema: {type: string}
          example: 'caused: Param ''serviceName'' is required.;'
    NotFound:
      description: The service or instance does not exist. In 1.x mode the status is 500.
      content:
        text/plain:
          schema: {type: string}
    Refused:
      description: The request was rejected, or the resource does not exist.
      content:
        text/plain:
          schema: {type: string}
          example: 'caused: no matched ip found!;'
    Unavailable:
      description: Temporarily unavailable. Retry later or on another node.
      content:
        text/plain:
          schema: {type: string}
          example: server is STARTINGnow, please try again later!
    NotImplemented:
      description: Not implemented.
      content:
        application/json:
          schema: {$ref: '#/components/schemas/Refusal'}
    DoneV2:
      description: Success.
      content:
        application/json:
          schema: {$ref: '#/components/schemas/StringResult'}
          example: {code: 0, message: success, data: ok}
    TrueV2:
      description: Success.
      content:
        application/json:
          schema: {type: object, required: [code, message, data], properties: {code: {type: integer}, message: {type: string}, data: {type: boolean}}}
          example: {code: 0, message: success, data: true}
    FaultV2:
      description: An error code and message.
      content:
        application/json:
          schema: {$ref: '#/components/schemas/StringResult'}
          example: {code: 21008, message: service not exist, data: 'service not found, namespace: public, serviceName: DEFAULT_GROUP@@orders'}
    SearchResults:
      description: Success.
      content:
        application/json:
          schema:
            type: object
            properties:
              code: {type: integer}
              message: {type: 'null'}
              data:
                type: object
                properties:
                  more: {type: boolean, description: The limit has cut off some results.}
                  results:
                    type: array
                    items:
                      type: object
                      properties:
                        kind: {type: string, enum: [mcp, service, config, instance]}
                        namespace: {type: string}
                        group: {type: string}
                        name: {type: string, description: The service name or data ID.}
                        address: {type: string, description: Only for an instance.}
                      required: [kind, namespace, group, name]
                      additionalProperties: false
                required: [more, results]
                additionalProperties: false
            required: [code, data]
    McpServers:
      description: A page of MCP servers, each with its versions in `versionDetails`.
      content:
        application/json:
          schema: {type: object, required: [code, message, data], properties: {data: {type: object, required: [totalCount, pageNumber, pagesAvailable, pageItems]}}}
    McpServer:
      description: A version of an MCP server, with its tools and its healthy endpoints.
      content:
        application/json:
          schema: {type: object, required: [code, message, data], properties: {data: {type: object, required: [id, name, version, allVersions, toolSpec, backendEndpoints, frontendEndpoints]}}}
    FaultV3:
      description: |
        An error code and message, with the details in `data`. A missing parameter gets status 400 and code 10000,
        and so does a JSON body that cannot be read. A request without permission gets 403 and code 10001, with the reason in both `message` and `data`.
      content:
        application/json:
          schema: {type: object, required: [code, message, data], properties: {code: {type: integer}, message: {type: string}}}
          example: {code: 20004, message: resource not found, data: 'Config not exist, please publish Config first.'}
  schemas:
    HeaviestClients:
      type: array
      description: The clients with the largest part in an overload. Only for administrators.
      items:
        type: object
        properties:
          user: {type: string}
          address: {type: string}
          percent: {type: integer, description: 'Of the requests that had to wait, or of the memory that clients hold.'}
        required: [address, percent]
    Rollout:
      type: object
      properties:
        id: {type: string}
        tenant: {type: string}
        group: {type: string}
        dataId: {type: string}
        state: {type: string, enum: [proposed, starting, running, paused, finishing, withdrawing, finished, rolled-back, aborted, stopped, rejected]}
        reason: {$ref: '#/components/schemas/RolloutReason'}
        md5: {type: string}
        baseMd5: {type: string, description: Of the content that it replaces.}
        content: {type: string}
        baseContent: {type: string}
        outdated: {type: boolean, description: A proposal whose config has changed since.}
        proposer: {type: string}
        comment: {type: string}
        user: {type: string, description: 'Who started it, or last continued or finished it.'}
        created: {type: integer}
        updated: {type: integer}
        plan:
          type: object
          properties:
            steps: {type: array, items: {$ref: '#/components/schemas/RolloutStep'}}
            toleranceMs: {type: integer}
            healthPath: {type: string}
            healthPort: {type: integer}
            service: {type: string}
            query: {type: string}
        step: {type: integer, description: From 1.}
        ips: {type: array, items: {type: string}}
        suspended: {type: array, items: {type: string}, description: 'The canaries that have failed, and get the old content.'}
        listeners: {type: integer}
        progress:
          type: object
          properties:
            bakedMs: {type: integer}
            canaries: {type: integer}
            delivered: {type: integer}
            concern: {$ref: '#/components/schemas/RolloutReason'}
        warnings: {type: array, items: {$ref: '#/components/schemas/RolloutReason'}}
      required: [id, tenant, group, dataId, state, md5, baseMd5, created, updated]
      additionalProperties: false
    RolloutStep:
      type: object
      properties:
        count: {type: integer}
        percent: {type: integer}
        bakeMs: {type: integer}
        manual: {type: boolean}
        clients: {type: integer, description: 'In a preview: addresses.'}
        processes: {type: integer, description: In a preview.}
      additionalProperties: false
    RolloutPreview:
      type: object
      properties:
        listeners: {type: integer}
        processes: {type: integer}
        steps: {type: array, items: {$ref: '#/components/schemas/RolloutStep'}}
        warnings: {type: array, items: {$ref: '#/components/schemas/RolloutReason'}}
        refusal: {$ref: '#/components/schemas/RolloutReason'}
        queryAllowed: {type: boolean}
      required: [listeners, steps, warnings, queryAllowed]
      additionalProperties: false
    RolloutReason:
      type: object
      description: The code determines which of the optional fields are set.
      properties:
        code:
          type: string
          enum: [operator, manual-step, access-revoked, node-silent, old-java, no-canaries, not-delivered, no-instances, health-unknown,
            query-unavailable, query-empty, reconnecting, recovering, canaries-disconnected, instances-lost, health-failed, query-failed,
            config-changed, config-removed, beta-changed, beta-removed, not-started, publish-failed, no-config, encrypted, invalid-syntax,
            syntax-unchecked, unchanged,
            beta-exists, no-listeners, query-not-allowed, no-prometheus, too-many, too-large, wrong-state, newer-publication,
            liveness-only, adds-keys, list-full, tag-releases, java-nodes, doubt, untested, old-node, step-added, first-step-is-everyone]
        message: {type: string}
        user: {type: string}
        comment: {type: string}
        state: {type: string}
        step: {type: integer}
        md5: {type: string}
        address: {type: string}
        detail: {type: string}
        nodes: {type: array, items: {type: string}}
        ips: {type: array, items: {type: string}}
        keys: {type: array, items: {type: string}}
        applications: {type: array, items: {type: string}}
        count: {type: integer}
        total: {type: integer}
        othersCount: {type: integer}
        othersTotal: {type: integer}
      required: [code, message]
      additionalProperties: false
    ConfigSummaryV3:
      type: object
      properties:
        id: {type: string}
        namespaceId: {type: string}
        groupName: {type: string}
        dataId: {type: string}
        md5: {type: string}
        type: {type: string}
        appName: {type: string}
        createTime: {type: integer}
        modifyTime: {type: integer}
        desc: {type: [string, 'null']}
        configTags: {type: [string, 'null']}
    ConfigV3:
      type: object
      properties:
        id: {type: string}
        namespaceId: {type: string}
        groupName: {type: string}
        dataId: {type: string}
        md5: {type: string}
        type: {type: string}
        appName: {type: string}
        createTime: {type: integer}
        modifyTime: {type: integer}
        content: {type: string}
        desc: {type: [string, 'null']}
        encryptedDataKey: {type: string}
        createUser: {type: [string, 'null']}
        createIp: {type: [string, 'null']}
        configTags: {type: [string, 'null']}
        schema: {type: [string, 'null']}
        grayName: {type: string}
        grayRule: {type: string}
    InstanceHealth:
      type: object
      properties:
        ip: {type: string}
        port: {type: integer}
        clusterName: {type: string}
        ephemeral: {type: boolean}
        since: {type: integer, description: Unix ms. Absent if unknown.}
        checkedAt: {type: integer, description: Unix ms of the latest failed health check.}
        checkOutput: {type: string}
        reason: {type: string, description: Why the instance is not checked., enum: [type-none, switched-off, server-host, forbidden-address]}
      required: [ip, port, clusterName, ephemeral]
      additionalProperties: false
    HostInstance:
      type: object
      properties:
        namespace: {type: string}
        group: {type: string}
        serviceName: {type: string}
        ip: {type: string}
        port: {type: integer}
        clusterName: {type: string}
        ephemeral: {type: boolean}
        enabled: {type: boolean}
        overridden: {type: boolean, description: It has an override.}
        drained: {type: boolean, description: Its override keeps it offline.}
        keptUntil: {type: integer, description: The Unix time in ms until which its drain outlives it.}
        wholeHost: {type: boolean, description: Its drain covers the host's other ports in the service.}
        newPort: {type: boolean, description: Such a drain of another instance keeps it offline.}
        absent: {type: boolean, description: Only its override is left.}
        registeredOffline: {type: boolean, description: Its application has registered it as offline.}
        needsOverride: {type: boolean, description: It would be unavailable without its override.}
        silentMillis: {type: integer, description: The time since its last heartbeat. Only for a healthy instance that has sent them regularly.}
        heartbeatOverdue: {type: boolean, description: That time exceeds its heartbeat interval by half.}
        writable: {type: boolean, description: The caller may change it.}
        last: {type: boolean, description: Without the host its service would have no available instance.}
      additionalProperties: false
    ClientInstance:
      type: object
      properties:
        namespace: {type: string}
        group: {type: string}
        serviceName: {type: string}
        port: {type: integer}
        healthy: {type: boolean}
        enabled: {type: boolean}
        overridden: {type: boolean, description: It has an override.}
        drained: {type: boolean, description: Its override keeps it offline.}
        keptUntil: {type: integer, description: The Unix time in ms until which its drain outlives it.}
        unchecked: {type: boolean, description: Its health is not checked.}
      required: [namespace, group, serviceName, port, healthy, enabled]
      additionalProperties: false
    InstanceWithOverride:
      type: object
      description: '`override` has only what an operator has set, and `registered` what the application has. Both are absent without an override.'
      properties:
        ip: {type: string}
        port: {type: integer}
        clusterName: {type: string}
        healthy: {type: boolean}
        ephemeral: {type: boolean}
        enabled: {type: boolean}
        weight: {type: number}
        metadata: {type: object, additionalProperties: {type: string}}
        override: {$ref: '#/components/schemas/InstanceValues'}
        registered: {$ref: '#/components/schemas/InstanceValues'}
        keptUntil: {type: integer, description: The Unix time in ms until which its drain outlives it.}
        newPort: {type: boolean, description: It is offline because its host was drained before it registered.}
        inferred: {type: array, items: {type: string}, description: 'The fields of `override` that were guessed when Nacos was replaced: `weight`, `enabled` or `metadata.KEY`.'}
      additionalProperties: false
    InstanceValues:
      type: object
      properties:
        enabled: {type: boolean}
        weight: {type: number}
        metadata: {type: object, additionalProperties: {type: string}}
      additionalProperties: false
    ServiceHealth:
      type: object
      properties:
        namespaceId: {type: string}
        groupName: {type: string}
        name: {type: string}
        ipCount: {type: integer}
        healthyInstanceCount: {type: integer}
        offlineInstanceCount: {type: integer}
        availableInstanceCount: {type: integer, description: 'Healthy, online and with a weight above 0.'}
        protected: {type: boolean, description: The protect threshold is reached.}
        uncheckedInstanceCount: {type: integer, description: Instances whose health is not checked. Absent if there are none.}
        outage: {$ref: '#/components/schemas/Outage'}
      required: [namespaceId, groupName, name, ipCount, healthyInstanceCount, offlineInstanceCount, availableInstanceCount, protected]
      additionalProperties: false
    Outage:
      type: object
      description: The service has lost its last available instance, and clients still ask for it. kind to reason are as in the event of that instance.
      properties:
        since: {type: string, description: RFC 3339.}
        kind: {type: string}
        ip: {type: string}
        port: {type: integer}
        cause: {type: string}
        user: {type: string}
        source: {type: string}
        reason: {type: string}
        consumers:
          type: array
          description: At most 20.
          items:
            type: object
            properties:
              ip: {type: string}
              app: {type: string}
              services:
                type: array
                description: Up to three services with an instance at this address.
                items: {type: object, properties: {namespace: {type: string}, group: {type: string}, serviceName: {type: string}}}
        moreConsumers: {type: boolean}
        configs:
          type: array
          description: Up to ten changes to its configs in the ten minutes before. Those of its namespace come first, then the newest.
          items:
            type: object
            properties:
              namespace: {type: string}
              group: {type: string}
              dataId: {type: string}
              time: {type: string, description: RFC 3339.}
              md5: {type: string}
              previousMd5: {type: string}
              gray: {type: string}
      required: [since, consumers]
    WaitingRollouts:
      type: object
      properties:
        count: {type: integer}
        configs:
          type: array
          description: Of the first 20.
          items: {type: object, properties: {tenant: {type: string}, group: {type: string}, dataId: {type: string}}}
      required: [count, configs]
    HistoryEntryV3:
      type: object
      properties:
        id: {type: string}
        namespaceId: {type: string}
        groupName: {type: string}
        dataId: {type: string}
        md5: {type: string}
        type: {type: string}
        appName: {type: string}
        createTime: {type: integer}
        modifyTime: {type: integer}
        srcIp: {type: string}
        srcUser: {type: [string, 'null']}
        opType: {type: string}
        publishType: {type: string}
        content: {type: string}
        encryptedDataKey: {type: string}
        grayName: {type: string}
        extInfo: {type: string}
        schema: {type: [string, 'null']}
    ListenersV3:
      type: object
      properties:
        queryType: {type: string}
        listenersStatus: {type: object}
    ImportResultV3:
      type: object
      properties:
        succCount: {type: integer}
        skipCount: {type: integer}
        failData: {type: array}
        skipData: {type: array}
    ServiceV3:
      type: object
      properties:
        namespaceId: {type: string}
        groupName: {type: string}
        serviceName: {type: string}
        protectThreshold: {type: number}
        metadata: {$ref: '#/components/schemas/Metadata'}
        selector: {$ref: '#/components/schemas/Selector'}
        clusterMap: {type: object}
        ephemeral: {type: boolean}
    NamespaceV3:
      type: object
      properties:
        namespace: {type: string}
        namespaceShowName: {type: string}
        namespaceDesc: {type: string}
        quota: {type: integer}
        configCount: {type: integer}
        type: {type: integer}
    ClientServiceV3:
      type: object
      properties:
        namespaceId: {type: string}
        groupName: {type: string}
        serviceName: {type: string}
        publisherInfo: {type: [object, 'null']}
        subscriberInfo: {type: [object, 'null']}
    BridgeSettings:
      type: object
      properties:
        to: {type: string, description: Address of the remote server.}
        user: {type: string, description: User name for the remote server.}
        password: {type: string}
        grpcTls: {type: boolean, description: Whether the remote gRPC port requires TLS.}
        mergePersistent: {type: boolean, description: Syncs persistent instances like configs.}
        takeOver: {type: boolean, description: Keeps the values that the remote server lists as overrides when an application first registers here.}
        handOver: {type: boolean, description: Leaves the overrides of instances that move to the remote server to `nactor bridge hand-over`.}
        force: {type: boolean, description: Starts the bridge although it overwrites configs whose content differs and has never been synced.}
        namespaces: {type: array, items: {type: string}, description: Limits the bridge to these; `*` is a wildcard.}
        groups: {type: array, items: {type: string}}
        services: {type: array, items: {type: string}}
        unsupportedOnly: {type: boolean, description: 'With `preview`: compares nothing, and fills in only `unsupported`.'}
        imported: {type: object, description: Sent by `nactor import` without other fields. Lists the namespaces and persistent instances that a later bridge must not copy back.}
        missing: {type: string, enum: [removed, lost], description: Sent without other fields. States what happened to configs that disappeared from the remote server all at once.}
    BridgeReport:
      type: object
      properties:
        compared: {type: object, additionalProperties: {type: integer}, description: Number of objects by kind.}
        differences: {type: array, items: {$ref: '#/components/schemas/BridgeDifference'}}
        hidden: {type: array, items: {type: string}, description: What the remote server may have but does not reveal.}
      required: [compared, differences]
      additionalProperties: false
    BridgeDifference:
      type: object
      properties:
        kind: {type: string, enum: [namespace, config, gray release, persistent instance, ephemeral instance, user, permission]}
        name: {type: string}
        state: {type: string, enum: [local-only, remote-only, different, unreadable]}
        fields:
          type: array
          description: The fields that differ. Content is represented by its MD5.
          items:
            type: object
            properties:
              name: {type: string}
              local: {type: string}
              remote: {type: string}
            additionalProperties: false
        note: {type: string}
        synced: {type: boolean, description: Whether the bridge is meant to keep it the same.}
        changed: {type: string, enum: [local, remote], description: The side whose change the bridge is going to copy.}
      required: [kind, name, state, synced]
      additionalProperties: false
    BridgePreview:
      type: object
      properties:
        version: {type: string, description: Version that the remote server reports.}
        servicesHere: {$ref: '#/components/schemas/Previewed'}
        servicesThere: {$ref: '#/components/schemas/Previewed'}
        configurationsHere: {$ref: '#/components/schemas/Previewed'}
        configurationsThere: {$ref: '#/components/schemas/Previewed'}
        configurationsReplaced: {$ref: '#/components/schemas/Previewed'}
        configurationsUndecided: {$ref: '#/components/schemas/Previewed'}
        unsupported: {$ref: '#/components/schemas/Findings'}
      required: [version, servicesHere, servicesThere, configurationsHere, configurationsThere, configurationsReplaced]
      additionalProperties: false
    Findings:
      type: array
      description: What works only in Nacos.
      items:
        type: object
        properties:
          check: {type: string}
          level: {type: string}
          found: {type: string}
          toDo: {type: string}
        required: [check, level, found]
    Previewed:
      type: object
      description: What would be mirrored or copied to that side. Each service name is followed by its instance count.
      properties:
        count: {type: integer}
        names: {type: array, items: {type: string}, description: At most 1000.}
      required: [count]
      additionalProperties: false
    Bridge:
      type: object
      properties:
        on: {type: boolean}
        id: {type: string, description: Id of this bridge.}
        to: {type: string}
        user: {type: string}
        namespaces: {type: array, items: {type: string}}
        groups: {type: array, items: {type: string}}
        services: {type: array, items: {type: string}}
        mergePersistent: {type: boolean}
        takeOver: {type: boolean}
        handOver: {type: boolean}
        leader: {type: string, description: 'Address of the bridge leader, which has the full status. Omitted if it is this node.'}
        version: {type: string, description: Version that the remote server reports.}
        problem: {type: string, description: Why the two sides are out of sync. Omitted if they are in sync.}
        registrationsProblem: {type: string, description: Why a takeover has yet to read the registrations from the remote server's port 9849.}
        here: {type: integer, description: Number of locally registered instances.}
        there: {type: integer, description: Number of instances registered only on the remote server.}
        remain: {type: array, items: {type: string}, description: Up to 100 services that those remote instances belong to.}
        onlyThere: {type: array, items: {type: string}, description: Up to 100 services with online instances that have none registered locally.}
        configurations: {type: integer, description: Number of configs that are in sync.}
        conflicts: {type: array, items: {type: string}, description: 'Configs that changed on both sides, and which change won.'}
        missing: {type: integer, description: Number of configs that disappeared from the remote server all at once. They are kept locally until an operator decides.}
        differences: {type: array, items: {$ref: '#/components/schemas/BridgeDifference'}, description: Up to 100 differences that the sync has found and not resolved.}
      required: [on, here, there, configurations]
      additionalProperties: false
    Content:
      type: object
      description: One stored object, in the format of a backup line. Exactly one property is set.
      additionalProperties: false
      properties:
        history:
          type: object
          description: Up to 100 entries of the history of one config, the oldest first. Its id is namespace/group/dataId/ and the id of the last entry in 19 digits.
          required: [group, dataId, entries]
          additionalProperties: false
          properties:
            namespace: {type: string}
            group: {type: string}
            dataId: {type: string}
            entries:
              type: array
              items:
                type: object
                required: [id, op, modified, content]
                additionalProperties: false
                properties:
                  id: {type: integer}
                  op: {type: string, enum: [I, U, D]}
                  modified: {type: integer, description: Unix time in milliseconds.}
                  user: {type: string}
                  ip: {type: string}
                  type: {type: string}
                  appName: {type: string}
                  current: {type: boolean, description: Whether the entry belongs to the current config rather than a deleted one of the same name.}
                  content: {type: string}
                  encryptedDataKey: {type: string}
        namespace:
          type: object
          required: [id, name]
          additionalProperties: false
          properties:
            id: {type: string}
            name: {type: string}
            description: {type: string}
        user:
          type: object
          required: [username, password]
          additionalProperties: false
          properties:
            username: {type: string}
            password: {type: string, description: A bcrypt hash.}
            binding: {type: object, description: The IDs in the user's tokens. Only an import stores them.}
            roles: {type: array, items: {type: string}}
        permission:
          type: object
          required: [role, resource, action]
          additionalProperties: false
          properties:
            role: {type: string}
            resource: {type: string}
            action: {type: string}
        switch:
          type: object
          required: [entry, value]
          additionalProperties: false
          properties:
            entry: {type: string}
            value: {type: string}
        configuration:
          type: object
          required: [group, dataId, content]
          additionalProperties: false
          properties:
            namespace: {type: string, description: Omitted for the public namespace.}
            group: {type: string}
            dataId: {type: string}
            release: {type: string, description: '`beta`, or `tag/` followed by the tag. Omitted for the config itself.'}
            betaIps: {type: array, items: {type: string}}
            type: {type: string}
            appName: {type: string}
            tags: {type: array, items: {type: string}}
            desc: {type: string}
            use: {type: string}
            effect: {type: string}
            schema: {type: string}
            content: {type: string}
            encryptedDataKey: {type: string, description: Data key that clients need to decrypt the content.}
            outdated: {type: boolean, description: Whether a gray release began before the latest version of its config.}
        limits:
          type: object
          description: Config limits of a group in the public namespace, of another namespace or, if neither is set, of the server.
          additionalProperties: false
          properties:
            group: {type: string}
            namespace: {type: string}
            quota: {type: integer}
            maxSize: {type: integer}
            maxAggrCount: {type: integer}
            maxAggrSize: {type: integer}
        service:
          type: object
          required: [namespace, group, name]
          additionalProperties: false
          properties:
            namespace: {type: string}
            group: {type: string}
            name: {type: string}
            protectThreshold: {type: number}
            metadata: {type: object}
            selector: {type: string, description: The expression of a selector by labels.}
            clusters: {type: array, items: {type: object}}
            instances: {type: array, items: {type: object}, description: Persistent instances.}
            ephemeralInstances: {type: integer, description: Number of ephemeral instances.}
            ephemeralOverrides: {type: array, items: {type: object}, description: Operator overrides of ephemeral instances.}
    ConfigListeners:
      type: object
      required: [collectStatus, lisentersGroupkeyStatus]
      additionalProperties: false
      properties:
        collectStatus: {type: integer}
        lisentersGroupkeyStatus: {type: object}
    Said:
      type: object
      required: [code, message, data]
      additionalProperties: false
      properties:
        code: {type: integer}
        message: {type: [string, 'null']}
        data: {type: [string, 'null']}
    Session:
      type: object
      required: [accessToken, tokenTtl, globalAdmin, username]
      additionalProperties: false
      properties:
        accessToken: {type: string}
        tokenTtl: {type: integer}
        globalAdmin: {type: boolean}
        idTokenHint: {type: string, description: 'After an OpenID Connect login: add it to the logout URL as `id_token_hint`.'}
        username: {type: string}
    Users:
      type: object
      required: [totalCount, pageNumber, pagesAvailable, pageItems]
      additionalProperties: false
      properties:
        totalCount: {type: integer}
        pageNumber: {type: integer}
        pagesAvailable: {type: integer}
        pageItems:
          type: array
          items:
            type: object
            required: [username, password]
            additionalProperties: false
            properties:
              username: {type: string}
              password: {type: string}
    Roles:
      type: object
      required: [totalCount, pageNumber, pagesAvailable, pageItems]
      additionalProperties: false
      properties:
        totalCount: {type: integer}
        pageNumber: {type: integer}
        pagesAvailable: {type: integer}
        pageItems:
          type: array
          items:
            type: object
            required: [role, username]
            additionalProperties: false
            properties:
              role: {type: string}
              username: {type: string}
              claimed: {type: boolean, description: The user's next OpenID Connect login replaces it.}
    Permissions:
      type: object
      required: [totalCount, pageNumber, pagesAvailable, pageItems]
      additionalProperties: false
      properties:
        totalCount: {type: integer}
        pageNumber: {type: integer}
        pagesAvailable: {type: integer}
        pageItems:
          type: array
          items:
            type: object
            required: [role, resource, action]
            additionalProperties: false
            properties:
              role: {type: string}
              resource: {type: string}
              action: {type: string}
    Metadata:
      type: object
      additionalProperties: {type: string}
    Selector:
      type: object
      properties:
        type: {type: string}
        expression: {type: string}
        labels:
          type: array
          items: {type: string}
      required: [type]
      additionalProperties: false
    Checker:
      type: object
      properties:
        type: {type: string}
        path: {type: string}
        headers: {type: string}
        expectedResponseCode: {type: integer}
        user: {type: [string, 'null']}
        pwd: {type: [string, 'null']}
        cmd: {type: [string, 'null']}
      required: [type]
      additionalProperties: false
    Instance:
      type: object
      properties:
        instanceId: {type: string}
        ip: {type: string}
        port: {type: integer}
        weight: {type: number}
        healthy: {type: boolean}
        enabled: {type: boolean}
        ephemeral: {type: boolean}
        clusterName: {type: string}
        serviceName: {type: string, description: '`group@@name`'}
        metadata: {$ref: '#/components/schemas/Metadata'}
        instanceHeartBeatInterval: {type: integer}
        instanceHeartBeatTimeOut: {type: integer}
        ipDeleteTimeout: {type: integer}
        instanceIdGenerator: {type: string}
      required: [instanceId, ip, port, weight, healthy, enabled, ephemeral, clusterName, serviceName, metadata,
        instanceHeartBeatInterval, instanceHeartBeatTimeOut, ipDeleteTimeout]
      additionalProperties: false
    InstanceList:
      type: object
      properties:
        name: {type: string, description: '`group@@name`'}
        groupName: {type: string}
        clusters: {type: string}
        cacheMillis: {type: integer}
        hosts:
          type: array
          items: {$ref: '#/components/schemas/Instance'}
        lastRefTime: {type: integer}
        checksum: {type: string}
        allIPs: {type: boolean}
        reachProtectionThreshold: {type: boolean}
        valid: {type: boolean}
      required: [name, groupName, clusters, cacheMillis, hosts, lastRefTime, checksum, allIPs, reachProtectionThreshold,
        valid]
      additionalProperties: false
    InstanceBy1X:
      description: An instance in the v1 data model.
      type: object
      properties:
        instanceId: {type: string}
        ip: {type: string}
        port: {type: integer}
        weight: {type: number}
        healthy: {type: boolean}
        enabled: {type: boolean}
        ephemeral: {type: boolean}
        clusterName: {type: string}
        serviceName: {type: string, description: '`group@@name`'}
        metadata: {$ref: '#/components/schemas/Metadata'}
        instanceHeartBeatInterval: {type: integer}
        instanceHeartBeatTimeOut: {type: integer}
        ipDeleteTimeout: {type: integer}
        instanceIdGenerator: {type: string}
        marked: {type: boolean}
        app: {type: string}
      required: [instanceId, ip, port, weight, healthy, enabled, ephemeral, clusterName, serviceName, metadata,
        instanceHeartBeatInterval, instanceHeartBeatTimeOut, ipDeleteTimeout, marked, app]
      additionalProperties: false
    InstanceListBy1X:
      description: The list while in 1.X mode.
      type: object
      properties:
        name: {type: string, description: '`group@@name`'}
        clusters: {type: string}
        cacheMillis: {type: integer}
        hosts:
          type: array
          items:
            oneOf:
            - {$ref: '#/components/schemas/InstanceBy1X'}
            - {$ref: '#/components/schemas/Instance'}
        lastRefTime: {type: integer}
        checksum: {type: string}
        allIPs: {type: boolean}
        reachProtectionThreshold: {type: boolean}
        valid: {type: boolean}
      required: [name, clusters, cacheMillis, hosts, lastRefTime, checksum, allIPs, reachProtectionThreshold, valid]
      additionalProperties: false
    InstanceList142:
      description: The instance list of a 1.X node. For an unknown service, only the first four properties are set.
      type: object
      properties:
        name: {type: string, description: '`group@@name`'}
        clusters: {type: string}
        cacheMillis: {type: integer}
        hosts:
          type: array
          items:
            type: object
            properties:
              ip: {type: string}
              port: {type: integer}
              valid: {type: boolean}
              healthy: {type: boolean}
              marked: {type: boolean}
              instanceId: {type: string}
              metadata: {$ref: '#/components/schemas/Metadata'}
              enabled: {type: boolean}
              weight: {type: number}
              clusterName: {type: string}
              serviceName: {type: string, description: 'the name; `group@@name` for Java clients from 1.0.0 on'}
              ephemeral: {type: boolean}
            required: [ip, port, valid, healthy, marked, instanceId, metadata, enabled, weight, clusterName, serviceName,
              ephemeral]
            additionalProperties: false
        dom: {type: string, description: as serviceName of the hosts}
        lastRefTime: {type: integer}
        checksum: {type: string}
        useSpecifiedURL: {type: boolean}
        env: {type: string}
        metadata: {$ref: '#/components/schemas/Metadata'}
      required: [name, clusters, cacheMillis, hosts]
      additionalProperties: false
    Nothing:
      description: The response of a 1.X node to isCheck.
      type: object
      additionalProperties: false
    InstanceListOfOps:
      type: object
      properties:
        dom: {type: string}
        useSpecifiedURL: {type: boolean}
        env: {type: string}
        name: {type: string, description: '`group@@name`'}
        groupName: {type: string}
        clusters: {type: string}
        cacheMillis: {type: integer}
        hosts:
          type: array
          items:
            type: object
            properties:
              instanceId: {type: string}
              ip: {type: string}
              port: {type: integer}
              weight: {type: number}
              healthy: {type: boolean}
              enabled: {type: boolean}
              ephemeral: {type: boolean}
              clusterName: {type: string}
              serviceName: {type: string, description: '`group@@name`'}
              metadata: {$ref: '#/components/schemas/Metadata'}
              instanceHeartBeatInterval: {type: integer}
              instanceHeartBeatTimeOut: {type: integer}
              ipDeleteTimeout: {type: integer}
              instanceIdGenerator: {type: string}
              valid: {type: boolean}
              marked: {type: boolean}
            required: [instanceId, ip, port, weight, healthy, enabled, ephemeral, clusterName, serviceName, metadata,
              instanceHeartBeatInterval, instanceHeartBeatTimeOut, ipDeleteTimeout, valid, marked]
            additionalProperties: false
        lastRefTime: {type: integer}
        checksum: {type: string}
        allIPs: {type: boolean}
        reachProtectionThreshold: {type: boolean}
        valid: {type: boolean}
      required: [dom, useSpecifiedURL, env, name, groupName, clusters, cacheMillis, hosts, lastRefTime, checksum,
        allIPs, reachProtectionThreshold, valid]
      additionalProperties: false
    InstanceDetail:
      type: object
      properties:
        service: {type: string}
        ip: {type: string}
        port: {type: integer}
        clusterName: {type: string}
        weight: {type: number}
        healthy: {type: boolean}
        instanceId: {type: string}
        metadata: {$ref: '#/components/schemas/Metadata'}
      required: [service, ip, port, clusterName, weight, healthy, instanceId, metadata]
      additionalProperties: false
    Beat:
      type: object
      properties:
        clientBeatInterval: {type: integer, description: milliseconds}
        code: {type: integer, description: 10200 on success; 20404 if the instance is unknown and must register.}
        lightBeatEnabled: {type: boolean, description: Omitted when a 1.X node does not know the instance.}
      required: [clientBeatInterval, code]
      additionalProperties: false
    Updated:
      type: object
      properties:
        updated:
          type: array
          items: {type: string, description: '`ip:port:unknown:cluster:ephemeral`'}
      required: [updated]
      additionalProperties: false
    Service:
      type: object
      properties:
        namespaceId: {type: string}
        groupName: {type: string}
        name: {type: string}
        protectThreshold: {type: number}
        metadata: {$ref: '#/components/schemas/Metadata'}
        selector: {$ref: '#/components/schemas/Selector'}
        clusters:
          type: array
          items:
            type: object
            properties:
              name: {type: string}
              healthChecker: {$ref: '#/components/schemas/Checker'}
              metadata: {$ref: '#/components/schemas/Metadata'}
            required: [name, healthChecker, metadata]
            additionalProperties: false
      required: [namespaceId, groupName, name, protectThreshold, metadata, selector, clusters]
      additionalProperties: false
    ServiceList:
      type: object
      properties:
        doms:
          type: array
          items: {type: string}
        count: {type: integer, description: Total across all pages.}
      required: [doms, count]
      additionalProperties: false
    ServiceNames:
      type: object
      properties:
        services:
          type: object
          additionalProperties:
            type: array
            items: {type: string}
        count: {type: integer}
      required: [services, count]
      additionalProperties: false
    Subscribers:
      type: object
      properties:
        subscribers:
          type: array
          items:
            type: object
            properties:
              addrStr: {type: string}
              agent: {type: string}
              app: {type: string}
              ip: {type: string}
              port: {type: integer}
              namespaceId: {type: string}
              serviceName: {type: string}
              cluster: {type: string}
            required: [addrStr, agent, app, ip, namespaceId, serviceName]
            additionalProperties: false
        count: {type: integer}
      required: [subscribers, count]
      additionalProperties: false
    CatalogService:
      type: object
      properties:
        service:
          type: object
          properties:
            name: {type: string}
            groupName: {type: string}
            protectThreshold: {type: number}
            metadata: {$ref: '#/components/schemas/Metadata'}
            selector: {$ref: '#/components/schemas/Selector'}
          required: [name, groupName, protectThreshold, metadata, selector]
          additionalProperties: false
        clusters:
          type: array
          items:
            type: object
            properties:
              serviceName: {type: string}
              name: {type: string}
              healthChecker: {$ref: '#/components/schemas/Checker'}
              defaultPort: {type: integer}
              defaultCheckPort: {type: integer}
              useIPPort4Check: {type: boolean}
              metadata: {$ref: '#/components/schemas/Metadata'}
              sitegroup: {type: string, description: This and the following properties are set only in 1.X mode.}
              defCkport: {type: integer}
              defIPPort: {type: integer}
              empty: {type: boolean}
            required: [serviceName, name, healthChecker, defaultPort, defaultCheckPort, useIPPort4Check, metadata]
            additionalProperties: false
      required: [service, clusters]
      additionalProperties: false
    CatalogServices:
      type: object
      properties:
        count: {type: integer}
        serviceList:
          type: array
          items:
            type: object
            properties:
              name: {type: string}
              groupName: {type: string}
              clusterCount: {type: integer}
              ipCount: {type: integer}
              healthyInstanceCount: {type: integer}
              triggerFlag: {type: string, enum: ['true', 'false']}
            required: [name, groupName, clusterCount, ipCount, healthyInstanceCount, triggerFlag]
            additionalProperties: false
      required: [count, serviceList]
      additionalProperties: false
    CatalogDetails:
      type: array
      items:
        type: object
        properties:
          serviceName: {type: string}
          groupName: {type: string}
          clusterMap:
            type: object
            additionalProperties:
              type: object
              properties:
                hosts:
                  type: array
                  items:
                    type: object
                    properties:
                      valid: {type: boolean}
                      metadata: {$ref: '#/components/schemas/Metadata'}
                      port: {type: integer}
                      ip: {type: string}
                      weight: {type: number}
                      enabled: {type: boolean}
                    required: [valid, metadata, port, ip, weight, enabled]
                    additionalProperties: false
              required: [hosts]
              additionalProperties: false
          metadata: {$ref: '#/components/schemas/Metadata'}
        required: [serviceName, groupName, clusterMap, metadata]
        additionalProperties: false
    Switches:
      type: object
      properties:
        masters: {type: [array, 'null']}
        adWeightMap: {type: [object, 'null']}
        defaultPushCacheMillis: {type: integer}
        clientBeatInterval: {type: integer}
        defaultCacheMillis: {type: integer}
        distroThreshold: {type: number}
        healthCheckEnabled: {type: boolean}
        autoChangeHealthCheckEnabled: {type: boolean}
        distroEnabled: {type: boolean}
        enableStandalone: {type: boolean}
        pushEnabled: {type: boolean}
        checkTimes: {type: integer}
        httpHealthParams:
          type: object
          properties:
            max: {type: integer}
            min: {type: integer}
            factor: {type: number}
          required: [max, min, factor]
          additionalProperties: false
        tcpHealthParams:
          type: object
          properties:
            max: {type: integer}
            min: {type: integer}
            factor: {type: number}
          required: [max, min, factor]
          additionalProperties: false
        mysqlHealthParams:
          type: object
          properties:
            max: {type: integer}
            min: {type: integer}
            factor: {type: number}
          required: [max, min, factor]
          additionalProperties: false
        incrementalList: {type: [array, 'null']}
        serverStatusSynchronizationPeriodMillis: {type: integer}
        serviceStatusSynchronizationPeriodMillis: {type: integer}
        disableAddIP: {type: boolean}
        sendBeatOnly: {type: boolean}
        lightBeatEnabled: {type: boolean}
        doubleWriteEnabled: {type: boolean}
        limitedUrlMap: {type: [object, 'null']}
        distroServerExpiredMillis: {type: integer}
        pushGoVersion: {type: string}
        pushJavaVersion: {type: string}
        pushPythonVersion: {type: string}
        pushCVersion: {type: string}
        pushCSharpVersion: {type: string}
        pushVersionOfGo: {type: string, description: v3 only.}
        pushVersionOfJava: {type: string, description: v3 only.}
        pushVersionOfPython: {type: string, description: v3 only.}
        pushVersionOfC: {type: string, description: v3 only.}
        pushVersionOfCsharp: {type: string, description: v3 only.}
        enableAuthentication: {type: boolean}
        overriddenServerStatus: {type: [string, 'null']}
        defaultInstanceEphemeral: {type: boolean}
        healthCheckWhiteList: {type: [array, 'null']}
        name: {type: string}
        checksum: {type: [string, 'null']}
      required: [masters, adWeightMap, defaultPushCacheMillis, clientBeatInterval, defaultCacheMillis, distroThreshold,
        healthCheckEnabled, autoChangeHealthCheckEnabled, distroEnabled, enableStandalone, pushEnabled, checkTimes,
        httpHealthParams, tcpHealthParams, mysqlHealthParams, incrementalList, serverStatusSynchronizationPeriodMillis,
        serviceStatusSynchronizationPeriodMillis, disableAddIP, sendBeatOnly, lightBeatEnabled, doubleWriteEnabled,
        limitedUrlMap, distroServerExpiredMillis, pushGoVersion, pushJavaVersion, pushPythonVersion, pushCVersion,
        pushCSharpVersion, enableAuthentication, overriddenServerStatus, defaultInstanceEphemeral, healthCheckWhiteList,
        name, checksum]
      additionalProperties: false
    OperatorMetrics:
      type: object
      properties:
        status: {type: string}
        serviceCount: {type: integer}
        instanceCount: {type: integer}
        subscribeCount: {type: integer}
        raftNotifyTaskCount: {type: integer}
        responsibleServiceCount: {type: integer}
        clientCount: {type: integer}
        connectionBasedClientCount: {type: integer}
        ephemeralIpPortClientCount: {type: integer}
        persistentIpPortClientCount: {type: integer}
        responsibleClientCount: {type: integer}
        responsibleInstanceCount: {type: integer}
        cpu: {type: number}
        load: {type: number}
        mem: {type: number}
      required: [status]
      additionalProperties: false
    Member:
      type: object
      properties:
        ip: {type: string}
        port: {type: integer}
        state: {type: string, enum: [STARTING, UP, SUSPICIOUS, DOWN, ISOLATION]}
        extendInfo:
          type: object
          properties:
            lastRefreshTime: {type: integer}
            raftMetaData:
              type: object
              properties:
                metaDataMap:
                  type: object
                  additionalProperties:
                    type: object
                    properties:
                      leader: {type: string}
                      raftGroupMember:
                        type: array
                        items: {type: string}
                      term: {type: integer}
                    required: [leader, raftGroupMember, term]
                    additionalProperties: false
              required: [metaDataMap]
              additionalProperties: false
            raftPort: {type: string}
            readyToUpgrade: {type: boolean}
            removed: {type: boolean, description: It was removed permanently but is still in the member list.}
            supportGrayModel: {type: boolean, description: Not in v1.}
            version: {type: string, description: The Nacos version that the node reports.}
            nactorVersion: {type: string, description: 'The version of Nactor. Absent for a Java node, and for a node that has not been seen yet.'}
            problem: {type: string, description: Why the node cannot take part in the cluster. Omitted if it can.}
            remote: {type: boolean, description: It has `nactor.cluster.remote`. Omitted if not.}
            roundTripMillis: {type: number, description: From the node that responds. Omitted if it is not known.}
          required: [raftPort]
          additionalProperties: false
        address: {type: string}
        failAccessCnt: {type: integer}
        grpcReportEnabled: {type: boolean, description: Not in v1.}
        abilities:
          type: object
          properties:
            remoteAbility:
              type: object
              properties:
                supportRemoteConnection: {type: boolean}
                grpcReportEnabled: {type: boolean, description: Not in v1.}
              required: [supportRemoteConnection]
              additionalProperties: false
            configAbility:
              type: object
              properties:
                supportRemoteMetrics: {type: boolean}
              required: [supportRemoteMetrics]
              additionalProperties: false
            namingAbility:
              type: object
              properties:
                supportJraft: {type: boolean}
              required: [supportJraft]
              additionalProperties: false
          required: [remoteAbility, configAbility, namingAbility]
          additionalProperties: false
      required: [ip, port, state, extendInfo, address, failAccessCnt]
      additionalProperties: false
    UpgradeMetrics:
      type: object
      properties:
        upgraded: {type: boolean}
        isAll20XVersion: {type: boolean}
        isDoubleWriteEnabled: {type: boolean}
        doubleWriteDelayTaskCount: {type: integer}
        serviceCountV1: {type: integer}
        instanceCountV1: {type: integer}
        serviceCountV2: {type: integer}
        instanceCountV2: {type: integer}
        subscribeCountV2: {type: integer}
        responsibleServiceCountV1: {type: integer}
        responsibleInstanceCountV1: {type: integer}
        ephemeralServiceCountV2: {type: integer}
        persistentServiceCountV2: {type: integer}
        ephemeralInstanceCountV2: {type: integer}
        persistentInstanceCountV2: {type: integer}
        service.V1.not.in.V2: {type: string}
        service.V2.not.in.V1: {type: string}
      required: [upgraded, isAll20XVersion, isDoubleWriteEnabled, doubleWriteDelayTaskCount, serviceCountV1, instanceCountV1,
        serviceCountV2, instanceCountV2, subscribeCountV2, responsibleServiceCountV1, responsibleInstanceCountV1,
        ephemeralServiceCountV2, persistentServiceCountV2, ephemeralInstanceCountV2, persistentInstanceCountV2,
        service.V1.not.in.V2, service.V2.not.in.V1]
      additionalProperties: false
    Loss:
      type: object
      description: The instances that 2.0 hides, or will hide, because their ip:port is in several clusters of a service.
      properties:
        instances: {type: integer}
        blocking: {type: integer, description: How many of them the switch waits for.}
        remedy: {type: string}
        twins:
          type: array
          items:
            type: object
            properties:
              service: {type: string}
              ip: {type: string}
              port: {type: integer}
              ephemeral: {type: boolean}
              listed: {type: string, description: The cluster in which 2.0 lists the address.}
              hidden:
                type: array
                items: {type: string}
              blocking: {type: boolean}
              text: {type: string}
            required: [service, ip, port, ephemeral, listed, hidden, blocking, text]
            additionalProperties: false
      required: [instances, blocking, twins]
      additionalProperties: false
    UpgradeProgress:
      type: object
      properties:
        step: {type: string, enum: [replace, vote, switch, close, complete], description: The first step that is not done.}
        replaced: {type: integer}
        votes: {type: integer, description: Nodes that vote for 2.0.}
        coordinator: {type: string, description: The address of its node. Omitted on a standalone server.}
        nodes:
          type: array
          description: In the order of the members.
          items:
            type: object
            properties:
              address: {type: string}
              replaced: {type: boolean}
              release: {type: string}
              registry: {type: string, enum: [complete, source, syncing, unknown]}
              counts:
                type: object
                properties:
                  services: {type: integer}
                  instances: {type: integer}
              pending: {type: string, description: Why no node should be stopped yet.}
              rejectedClients: {type: integer}
              vote: {type: string, enum: ['yes', 'no', waiting, none]}
              objections:
                type: array
                items: {type: string}
            required: [address, replaced, registry, rejectedClients, vote]
            additionalProperties: false
        next:
          type: object
          description: The node to replace next, if one is left.
          properties:
            address: {type: string}
            allowed: {type: boolean}
            waitsFor:
              type: array
              items: {type: string}
          required: [address, allowed]
          additionalProperties: false
        cause: {type: string, enum: [old-nodes, node-down, hidden-instances, settings-differ, votes-missing], description: Why the cluster is in 1.x mode.}
        reason: {type: string}
        never1x: {type: boolean, description: 'There was no upgrade: the cluster began with 2.x nodes only. Omitted if false.'}
        blocked: {type: boolean, description: 'No old node is left, and the switch is overdue.'}
        rejectedClients: {type: integer, description: 2.x clients that 1.x mode has rejected in the last minute.}
      required: [step, replaced, votes, nodes, blocked, rejectedClients]
      additionalProperties: false
    Explanation:
      type: object
      properties:
        progress: {$ref: '#/components/schemas/UpgradeProgress'}
        loss: {$ref: '#/components/schemas/Loss'}
        epoch: {type: integer}
        mode: {type: string, enum: [v1, v2]}
        doubleWrite: {type: boolean}
        decidedAt: {type: string, description: Omitted before the first decision.}
        cause: {type: string}
        lead:
          type: object
          description: Whether the Java nodes or Nactor are the authority for naming data. Omitted if the cluster never had Java nodes.
          properties:
            by: {type: string, enum: [java, nactor]}
            since: {type: string}
            cause: {type: string}
            handover:
              type: object
              description: The last handover to the Java nodes that the responding node has run.
              properties:
                task: {type: string, description: Omitted once it has ended.}
                done: {type: integer}
                total: {type: integer, description: Omitted if unknown.}
                pauseMillis: {type: integer, description: 'Once it has ended, the longest time for which writes waited.'}
                discarded: {type: array, items: {type: string}, description: 'The writes of configs, namespaces and accounts that it has discarded. Only for administrators.'}
        phase: {type: string}
        waitsFor:
          type: array
          items: {type: string}
        members:
          type: array
          items:
            type: object
            properties:
              id: {type: string}
              address: {type: string}
              version: {type: string}
              java: {type: boolean, description: True for a Java node. Absent for Nactor.}
              status: {type: string}
              ready: {type: [boolean, 'null']}
              mode: {type: string}
              epoch: {type: integer}
              reportAge: {type: string}
              reasons:
                type: array
                items: {type: string}
              services: {type: integer}
              pending: {type: integer}
              oldestPending: {type: string}
              differing:
                type: array
                items:
                  type: object
                  properties:
                    service: {type: string}
                    differences:
                      type: array
                      items: {type: string}
                  required: [service, differences]
                  additionalProperties: false
            required: [id, address, version, status, ready, mode, epoch, reportAge, reasons, services, pending,
              oldestPending, differing]
            additionalProperties: false
      required: [epoch, mode, doubleWrite, cause, phase, waitsFor, members]
      additionalProperties: false
    Namespace:
      type: object
      properties:
        namespace: {type: string}
        namespaceShowName: {type: string}
        quota: {type: integer}
        configCount: {type: integer}
        type: {type: integer}
        namespaceDesc: {type: [string, 'null']}
      required: [namespace, namespaceShowName, quota, configCount, type]
      additionalProperties: false
    Namespaces:
      type: object
      properties:
        code: {type: integer}
        message: {type: [string, 'null']}
        data:
          type: array
          items: {$ref: '#/components/schemas/Namespace'}
      required: [code, message, data]
      additionalProperties: false
    StringResult:
      type: object
      properties:
        code: {type: integer}
        message: {type: [string, 'null']}
        data: {type: string}
      required: [code, message, data]
      additionalProperties: false
    RaftCommand:
      type: object
      properties:
        command: {type: string, description: Only `transferLeader`.}
        value: {type: string, description: 'The node''s raft or HTTP address, or its id.'}
        groupId: {type: string, description: 'Ignored, because there is one raft group.'}
    Failure:
      type: object
      properties:
        code: {type: integer}
        message: {type: string}
        data: {type: 'null'}
      required: [code, message, data]
      additionalProperties: false
    Connection:
      type: object
      properties:
        traced: {type: boolean}
        abilities: {type: [object, 'null']}
        metaInfo:
          type: object
          properties:
            connectType: {type: string}
            clientIp: {type: string}
            remoteIp: {type: string}
            remotePort: {type: integer}
            localPort: {type: integer}
            version: {type: string}
            connectionId: {type: string}
            createTime: {type: string}
            lastActiveTime: {type: integer}
            appName: {type: string}
            tenant: {type: string}
            labels: {$ref: '#/components/schemas/Metadata'}
            tag: {type: [string, 'null']}
            clusterSource: {type: boolean}
            sdkSource: {type: boolean}
          required: [connectType, clientIp, remoteIp, remotePort, localPort, version, connectionId, createTime, lastActiveTime,
            appName, tenant, labels, tag, clusterSource, sdkSource]
          additionalProperties: false
        connected: {type: boolean}
        labels: {$ref: '#/components/schemas/Metadata'}
      required: [traced, abilities, metaInfo, connected, labels]
      additionalProperties: false
    Actor:
      type: object
      properties:
        identity: {type: string}
        kind: {type: string, enum: [service, client, upgrade, rollout]}
        node: {type: string}
        pid: {type: string, description: Empty while passivated.}
        state: {type: string, enum: [active, passivated]}
        mailbox: {type: integer, description: Messages that wait or are being processed.}
        handled: {type: integer, description: 'Messages since the actor came to its node, without inspections.'}
        restarts: {type: integer, description: Restarts by its supervisor.}
        idleMillis: {type: integer, description: Time since its last activity. Omitted before the first message.}
        instances: {type: integer, description: 'With `sort`, of a service.'}
        rate: {type: integer, description: "With `sort`: the requests that reached a service's owner in a second, with heartbeats averaged over their interval, or the messages of a client."}
      required: [identity, kind, node]
      additionalProperties: false
    ActorDetail:
      type: object
      description: An Actor, and the fields of its kind.
      properties:
        identity: {type: string}
        kind: {type: string, enum: [service, client, upgrade, rollout]}
        node: {type: string}
        pid: {type: string, description: Empty while passivated.}
        state: {type: string, enum: [active, passivated]}
        mailbox: {type: integer, description: Messages that wait or are being processed.}
        handled: {type: integer, description: 'Messages since the actor came to its node, without inspections.'}
        restarts: {type: integer, description: Restarts by its supervisor.}
        idleMillis: {type: integer, description: Time since its last activity. Omitted before the first message.}
        mode: {type: string, description: 'Service: the data model that serves, `v1` or `v2`.'}
        revision: {type: string}
        v1Instances: {type: integer}
        v2Instances: {type: integer}
        pendingDoubleWrite: {type: integer}
        lastBeatMillisAgo: {type: [integer, 'null']}
        v1: {$ref: '#/components/schemas/ActorServiceState'}
        v2: {$ref: '#/components/schemas/ActorServiceState'}
        address: {type: string, description: 'Client: its end of the connection.'}
        agent: {type: string}
        app: {type: string}
        publications:
          type: array
          items:
            type: object
            properties:
              service: {type: string}
              ip: {type: string}
              port: {type: integer}
              cluster: {type: string}
        subscriptions:
          type: array
          items:
            type: object
            properties:
              service: {type: string}
        phase: {type: string, description: 'Coordinator: the phase of the upgrade.'}
        waitsFor:
          type: array
          items: {type: string}
        lastDecision:
          type: [object, 'null']
          properties:
            epoch: {type: integer}
            mode: {type: string}
            doubleWrite: {type: boolean}
            decidedAt: {type: string}
            cause: {type: string}
        votes:
          type: array
          items:
            type: object
            properties:
              node: {type: string}
              version: {type: string}
              status: {type: string}
              ready: {type: [boolean, 'null'], description: Null if it has not voted. A 1.X node never does.}
              epoch: {type: [integer, 'null'], description: Epoch of the last decision that the node applied.}
              age: {type: [string, 'null']}
              reasons:
                type: array
                items: {type: string}
      required: [identity, kind, node]
      additionalProperties: false
    ActorServiceState:
      type: [object, 'null']
      description: A service in one data model. Null if that model does not have it, or is no longer kept.
      properties:
        serves: {type: boolean}
        instances:
          type: array
          description: The first 1,000.
          items:
            type: object
            properties:
              ip: {type: string}
              port: {type: integer}
              cluster: {type: string}
              weight: {type: number}
              healthy: {type: boolean}
              enabled: {type: boolean}
              ephemeral: {type: boolean}
              client: {type: string, description: Identity of the client actor that registered it.}
            additionalProperties: false
      required: [serves, instances]
      additionalProperties: false
    Refusal:
      type: object
      properties:
        timestamp: {type: string}
        status: {type: integer}
        error: {type: string}
        message: {type: string}
        path: {type: string}
      required: [timestamp, status, error, message, path]
      additionalProperties: false
