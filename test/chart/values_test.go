//go:build ci || full

package chart

import (
	"encoding/base64"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"nactor/internal/settings"
)

var secrets = map[string]string{
	"login/token-key":      base64.StdEncoding.EncodeToString([]byte("Zq3vK8mW1xR7tB5nH9cJ2fL6dS4gP0yA")),
	"login/admin-password": "first-Passw0rd",
	"db/username":          "owner",
	"db/password":          "db-Passw0rd",
	"keys/nodes":           "key",
}

// load returns the settings that a standalone server reads from its rendered pod.
func load(t *testing.T, values ...string) (cfg *settings.Config, statefulSet any) {
	t.Helper()
	statefulSet = render(t, "nactor", append(values, "mode=standalone")...)["StatefulSet nactor"]
	cfg, err := settings.Load(settings.Options{Home: t.TempDir(), Environ: environ(t, statefulSet, secrets)})
	if err != nil {
		t.Fatal(err)
	}
	if len(cfg.Warnings) > 0 {
		t.Errorf("the server warns: %q", cfg.Warnings)
	}
	return cfg, statefulSet
}

func expect(t *testing.T, object any, fields map[string]string) {
	t.Helper()
	for path, want := range fields {
		if got := fmt.Sprint(field(object, path)); got != want {
			t.Errorf("%s is %s, want %s", path, got, want)
		}
	}
}

func TestStandalone(t *testing.T) {
	cfg, statefulSet := load(t)
	if cfg.Mode != settings.Standalone || cfg.Storage != settings.Embedded || cfg.Access.Required || cfg.HTTP.Enabled {
		t.Errorf("the settings are %+v", cfg)
	}
	expect(t, statefulSet, map[string]string{"spec.replicas": "1"})
}

func TestAliases(t *testing.T) {
	all := render(t, "nactor", "aliases.pods.nacos-0=10.96.0.5",
		"aliases.services.nacos-cs.spec.ports[0].port=80,aliases.services.nacos-cs.spec.selector.app=nacos",
		"aliases.services.nacos-hs.spec.ports[0].port=8848,aliases.services.nacos-hs.spec.clusterIP=None")
	keep := "map[helm.sh/resource-policy:keep]"
	expect(t, all["Service nacos-cs"], map[string]string{"spec.selector.app": "nactor", "spec.ports.0.port": "80", "metadata.annotations": keep})
	expect(t, all["Service nacos-hs"], map[string]string{"spec.selector": "<nil>", "metadata.annotations": keep})
	expect(t, all["Endpoints nacos-hs"], map[string]string{"subsets.0.addresses": "[map[hostname:nacos-0 ip:10.96.0.5]]", "metadata.annotations": keep})
}

func TestCluster(t *testing.T) {
	all := render(t, "a", "replicas=2,clusterKey.existingSecret=keys,clusterKey.key=nodes")
	variables := environ(t, all["StatefulSet a-nactor"], secrets)
	for _, want := range []string{"NACTOR_CLUSTER_KEY=key", "NACTOR_CLUSTER_JOIN=a-nactor-nodes:8848,a-nactor-0.a-nactor-nodes:8848"} {
		if !slices.Contains(variables, want) {
			t.Errorf("%q lacks %s", variables, want)
		}
	}
	expect(t, all["StatefulSet a-nactor"], map[string]string{"spec.replicas": "2", "spec.serviceName": "a-nactor-nodes"})
	expect(t, all["Service a-nactor-nodes"], map[string]string{"spec.selector.app": "a-nactor"})
	expect(t, all["Service a-nactor"], map[string]string{"spec.ports.1.name": "grpc", "spec.ports.1.appProtocol": "tcp"})
	expect(t, all["ConfigMap a-nactor-nodes"], map[string]string{"data.replicas": "2"})
	scaled := render(t, "a", "replicas=5,clusterKey.existingSecret=keys,clusterKey.key=nodes")
	if !reflect.DeepEqual(field(scaled["StatefulSet a-nactor"], "spec.template"), field(all["StatefulSet a-nactor"], "spec.template")) {
		t.Error("scaling changes the pod template, which restarts the pods")
	}
	for name := range all {
		if strings.HasPrefix(name, "Secret ") {
			t.Errorf("the chart renders the %s", name)
		}
	}
}

func TestDatabase(t *testing.T) {
	for scheme, platform := range map[string]string{"mysql": settings.MySQL, "mariadb": settings.MySQL, "postgresql": settings.PostgreSQL} {
		cfg, _ := load(t, "database.existingSecret=db,database.url=jdbc:"+scheme+"://127.0.0.1:1/nacos")
		source := strings.Join(cfg.Database.Servers, " ")
		if cfg.Storage != settings.External || cfg.Database.Platform != platform || !strings.Contains(source, "owner") || !strings.Contains(source, "db-Passw0rd") {
			t.Errorf("%s: the storage is %s, %+v", scheme, cfg.Storage, cfg.Database)
		}
	}
}

func TestAuthenticationAndTLS(t *testing.T) {
	for _, plain := range []bool{false, true} {
		cfg, statefulSet := load(t, "auth.existingSecret=login,tls.existingSecret=cert", fmt.Sprint("tls.allowPlaintext=", plain))
		if !cfg.Access.Required {
			t.Error("authentication is off")
		}
		for port, tls := range map[string]settings.TLS{"HTTP": cfg.HTTP, "gRPC": cfg.GRPC} {
			if !tls.Enabled || tls.AllowPlain != plain {
				t.Errorf("with allowPlaintext=%t, %s has %+v", plain, port, tls)
			}
		}
		expect(t, statefulSet, map[string]string{
			container + "startupProbe.httpGet.scheme":   "HTTPS",
			container + "readinessProbe.httpGet.scheme": "HTTPS",
			container + "livenessProbe.httpGet.scheme":  "HTTPS",
			container + "volumeMounts.2.mountPath":      "/home/nacos/tls",
			pod + "volumes.1.secret.secretName":         "cert",
		})
	}
}

func TestAllowPublic(t *testing.T) {
	for _, allow := range []bool{false, true} {
		if cfg, _ := load(t, fmt.Sprint("auth.allowPublic=", allow)); cfg.Access.Protected == allow {
			t.Errorf("with allowPublic=%t, protected mode is %t", allow, cfg.Access.Protected)
		}
	}
}

func TestDNS(t *testing.T) {
	if cfg, _ := load(t, "dns=null"); cfg.DNS.Enabled { // as after --reuse-values of a release without it
		t.Error("DNS is on by default")
	}
	cfg, statefulSet := load(t, "dns.enabled=true")
	if !cfg.DNS.Enabled || cfg.DNS.BindAddress != "0.0.0.0" {
		t.Errorf("the settings are %+v", cfg.DNS)
	}
	expect(t, statefulSet, map[string]string{
		"spec.template.spec.containers.0.ports.6": fmt.Sprintf("map[containerPort:%d name:dns protocol:UDP]", cfg.DNS.Port),
	})
	expect(t, render(t, "nactor", "dns.enabled=true,dns.clusterIP=10.96.0.53")["Service nactor-dns"], map[string]string{
		"spec.clusterIP": "10.96.0.53", "spec.ports.0.targetPort": "dns", "spec.ports.1.targetPort": "dns-tcp",
	})
}

func TestServiceMonitor(t *testing.T) {
	all := render(t, "nactor", "serviceMonitor.enabled=true,serviceMonitor.labels.release=prometheus,tls.existingSecret=cert")
	monitor := all["ServiceMonitor nactor"]
	expect(t, monitor, map[string]string{
		"metadata.labels.release":                    "prometheus",
		"spec.endpoints.0.relabelings.0.replacement": "nactor",
		"spec.endpoints.0.scheme":                    "https",
		"spec.endpoints.0.tlsConfig.serverName":      "nactor.shop.svc",
	})
	for service, want := range map[string]bool{"Service nactor": false, "Service nactor-nodes": true} {
		labels, selected := field(all[service], "metadata.labels").(map[string]any), true
		for name, value := range field(monitor, "spec.selector.matchLabels").(map[string]any) {
			selected = selected && labels[name] == value
		}
		if selected != want {
			t.Errorf("%s is selected: %t", service, selected)
		}
	}
}

func TestValuesThatArePassedOn(t *testing.T) {
	cfg, statefulSet := load(t, "image.repository=team/nactor,image.tag=next,imagePullSecrets[0].name=pull",
		"persistence.size=1Gi,persistence.storageClass=fast,nodeSelector.disk=ssd,tolerations[0].key=infra,podSecurityContext.fsGroup=7",
		"extraEnv[0].name=NACOS_FUNCTION_MODE,extraEnv[0].value=naming",
		"extraVolumes[0].name=ca,extraVolumeMounts[0].name=ca,extraVolumeMounts[0].mountPath=/ca")
	if cfg.Functions != "naming" {
		t.Errorf("extraEnv has no effect: the functions are %q", cfg.Functions)
	}
	expect(t, statefulSet, map[string]string{
		container + "image":                    "team/nactor:next",
		container + "volumeMounts.2.mountPath": "/ca",
		pod + "volumes.1.name":                 "ca",
		pod + "imagePullSecrets.0.name":        "pull",
		container + "volumeMounts.1.name":      "logs", // they could fill so small a volume
		pod + "securityContext":                "map[fsGroup:7 runAsNonRoot:true seccompProfile:map[type:RuntimeDefault]]",
		pod + "nodeSelector.disk":              "ssd",
		pod + "tolerations.0.key":              "infra",

		"spec.volumeClaimTemplates.0.spec.storageClassName":           "fast",
		"spec.volumeClaimTemplates.0.spec.resources.requests.storage": "1Gi",
	})
}

func TestBadValues(t *testing.T) {
	const db = "database.existingSecret=db,database.url="
	for _, c := range []struct{ release, values, want string }{
		{"nactor", "auth.enabled=true", "enabled"},
		{"nactor", "clusterKey.value=secret", "value"},
		{"nactor", "replicaCount=5", "replicaCount"},
		{"nactor", "replicas=0", "replicas"},
		{"nactor", "mode=single", "mode"},
		{"nactor", "database.url=jdbc:mysql://db/nacos", "needs both"},
		{"nactor", "database.existingSecret=db", "needs both"},
		{"nactor", db + "mysql://db/nacos", "starts with jdbc:"},
		{"nactor", db + "jdbc:mysql://db/nacos?user=a&password=b", "has a password"},
		{"nactor", db + "jdbc:mysql://a:b@db/nacos", "has a password"},
		{"1.a", "replicas=3", "release name"},
		{strings.Repeat("a", 46), "replicas=3", "release name"},
	} {
		if _, err := template(t, c.release, c.values); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s with %s: got %v, want an error with %q", c.release, c.values, err, c.want)
		}
	}
}

// Server-side apply rejects a variable that is listed twice.
func TestShutdownDelayCanBeSet(t *testing.T) {
	const name = "NACTOR_SHUTDOWN_DELAY"
	statefulSet := render(t, "nactor", "clusterKey.existingSecret=keys,extraEnv[0].name="+name+",extraEnv[0].value=${DELAY}")["StatefulSet nactor"]
	if env := fmt.Sprint(field(statefulSet, container+"env")); strings.Count(env, name) != 1 {
		t.Errorf("the variables are %s, want %s once", env, name)
	}
}

// No other pod takes over from a standalone one, so a delay would only prolong the outage.
func TestOnlyAClusterHasAShutdownDelay(t *testing.T) {
	env := fmt.Sprint(field(render(t, "nactor")["StatefulSet nactor"], container+"env"))
	if !strings.Contains(env, "name:NACTOR_SHUTDOWN_DELAY value:5000") {
		t.Errorf("a cluster's variables are %s, want a delay of 5000 ms", env)
	}
	if cfg, _ := load(t); cfg.ShutdownDelay != 0 {
		t.Errorf("a standalone pod's delay is %v, want none", cfg.ShutdownDelay)
	}
}
