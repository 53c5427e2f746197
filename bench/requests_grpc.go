package bench

import "fmt"

// The requests of 2.x clients, as the Java SDK sends them.

func internalRequest(kind string) []byte { return grpcRequest(kind, `"module":"internal"`) }

func namingRequest(kind, service, fields string) []byte {
	return grpcRequest(kind, fmt.Sprintf(`"requestId":null,"namespace":"public","serviceName":%q,`+
		`"groupName":"DEFAULT_GROUP",%s,"module":"naming"`, service, fields))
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
	return namingRequest(kind, service, fmt.Sprintf(
		`"type":"registerInstance","instance":{"ip":%q,"port":%d,"weight":1.0,"healthy":true,"enabled":true,`+
			`"ephemeral":%t,"clusterName":"DEFAULT","metadata":{"preserved.register.source":"SPRING_CLOUD"%s}}`,
		ip, port, !f.Persistent, members))
}

// queryOverGRPC returns a query for service i%Services.
func (f Fleet) queryOverGRPC(i int) []byte {
	return namingRequest("ServiceQueryRequest", f.Name(i%f.Services), `"cluster":"","healthyOnly":false,"udpPort":0`)
}

func subscribeOverGRPC(service string, subscribe bool) []byte {
	return namingRequest("SubscribeServiceRequest", service, fmt.Sprintf(`"subscribe":%t,"clusters":""`, subscribe))
}

func configRequest(kind, id, fields string) []byte {
	return grpcRequest(kind, fmt.Sprintf(`"requestId":null,"dataId":%q,"group":"bench","tenant":"",%s,"module":"config"`, id, fields))
}

func readConfigOverGRPC(id string) []byte {
	return configRequest("ConfigQueryRequest", id, `"tag":null`)
}

func publishOverGRPC(id, content string) []byte {
	return configRequest("ConfigPublishRequest", id, fmt.Sprintf(`"content":%q,"additionMap":{"type":"yaml"}`, content))
}

func listenOverGRPC(id, md5 string) []byte {
	return grpcRequest("ConfigBatchListenRequest", fmt.Sprintf(
		`"listen":true,"configListenContexts":[{"group":"bench","md5":%q,"dataId":%q,"tenant":""}],"module":"config"`, md5, id))
}
