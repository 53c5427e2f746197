package bench

import "fmt"

// The requests of 2.x clients, as the Java SDK sends them.

func internalRequest(kind string) []byte { return grpcRequest(kind, `"module":"internal"`) }

func (f Fleet) namingRequest(kind, service, fields string) []byte {
	return grpcRequest(kind, fmt.Sprintf(`"requestId":null,"namespace":%q,"serviceName":%q,`+
		`"groupName":"DEFAULT_GROUP",%s,"module":"naming"`, f.namespaceID(), service, fields))
}

// registerOverGRPC returns the registration request for instance i.
func (f Fleet) registerOverGRPC(i int) []byte { return f.registerWithMetadata(i, "") }

// registerWithMetadata adds JSON members to the metadata, each preceded by a comma.
func (f Fleet) registerWithMetadata(i int, members string) []byte {
	service, ip, port := f.address(i)
	kind := "InstanceRequest"
	if f.Persistent {
		kind = "PersistentInstanceRequest"
	}
	return f.namingRequest(kind, service, fmt.Sprintf(
		`"type":"registerInstance","instance":{"ip":%q,"port":%d,"weight":1.0,"healthy":true,"enabled":true,`+
			`"ephemeral":%t,"clusterName":"DEFAULT","metadata":{"preserved.register.source":"SPRING_CLOUD"%s}}`,
		ip, port, !f.Persistent, members))
}

// queryOverGRPC returns a query for service i%Services.
func (f Fleet) queryOverGRPC(i int) []byte {
	return f.namingRequest("ServiceQueryRequest", f.Name(i%f.Services), `"cluster":"","healthyOnly":false,"udpPort":0`)
}

func (f Fleet) subscribeOverGRPC(service string, subscribe bool) []byte {
	return f.namingRequest("SubscribeServiceRequest", service, fmt.Sprintf(`"subscribe":%t,"clusters":""`, subscribe))
}

func (f Fleet) configRequest(kind, id, fields string) []byte {
	return grpcRequest(kind, fmt.Sprintf(`"requestId":null,"dataId":%q,"group":%q,"tenant":%q,%s,"module":"config"`,
		id, configGroup, f.tenant(), fields))
}

func (f Fleet) readConfigOverGRPC(id string) []byte {
	return f.configRequest("ConfigQueryRequest", id, `"tag":null`)
}

func (f Fleet) publishOverGRPC(id, content string) []byte {
	return f.configRequest("ConfigPublishRequest", id, fmt.Sprintf(`"content":%q,"additionMap":{"type":"yaml"}`, content))
}

func (f Fleet) listenOverGRPC(id, md5 string) []byte {
	return grpcRequest("ConfigBatchListenRequest", fmt.Sprintf(
		`"listen":true,"configListenContexts":[{"group":%q,"md5":%q,"dataId":%q,"tenant":%q}],"module":"config"`,
		configGroup, md5, id, f.tenant()))
}
