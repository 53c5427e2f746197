// Client code examples for a service or config, with addresses and names filled in. The names come
// from the URL, so each is emitted as a quoted string literal: a crafted link must not be able to
// inject code.
import { html, Component, Command } from './ui.js'
import { t } from './i18n.js'
import { get, session } from './api.js'
import { portsWithTLS } from './access.js'

const literal = JSON.stringify // a valid string literal in YAML, Java, Go, Python and JavaScript

// An example gets the servers as s: {addresses, https, grpcTLS}.
const urls = s => s.addresses.map(address => s.https ? `https://${address}` : address).join()

// curlCommand returns a command for a path below the context path. The path must not contain a single quote.
export function curlCommand(path, options = '') {
  const base = location.origin + location.pathname
  const token = session() ? `-H @<(echo "Authorization: Bearer $(nactor token --server '${base.replace(/\/(nacos\/)?$/, '')}')") ` : ''
  return `curl ${options}${token}'${base}${path}'`
}

// jvmOptions returns a comment with the options for TLS, which the Java client takes only from there.
function jvmOptions(s, comment) {
  const options = [
    s.https && '-Dtls.enable=true -Dtls.client.authServer=true -Dtls.client.trustCertPath=ca.pem',
    s.grpcTLS && '-Dnacos.remote.client.rpc.tls.enable=true -Dnacos.remote.client.rpc.tls.trustCollectionChainPath=file:ca.pem',
  ].filter(Boolean)
  return options.length ? [t('For TLS, start the JVM with:'), ...options].map(line => `${comment} ${line}\n`).join('') : ''
}

const go = (s, ns, imports, body) => `import (
	"fmt"

	"github.com/nacos-group/nacos-sdk-go/v2/clients"
	"github.com/nacos-group/nacos-sdk-go/v2/common/constant"
${imports}	"github.com/nacos-group/nacos-sdk-go/v2/vo"
)

server := vo.NacosClientParam{
	ClientConfig: constant.NewClientConfig(constant.WithNamespaceId(${literal(ns)})${s.grpcTLS ? `,
		constant.WithTLS(constant.TLSConfig{Enable: true, CaFile: "ca.pem"})` : ''}),
	ServerConfigs: []constant.ServerConfig{${s.addresses.map(a => `
		*constant.NewServerConfig(${literal(a.replace(/:\d+$/, ''))}, ${a.match(/\d+$/)[0]}${s.https ? ', constant.WithScheme("https")' : ''}),`).join('')}
	},
}
${body}`
const pythonImports = (s, names) => `from v2.nacos import ClientConfigBuilder, ${names}${s.grpcTLS ? ', TLSConfig' : ''}`
const python = (s, ns) => (s.grpcTLS ? `# ${t('This client needs a certificate of its own. Without mutual TLS, any will do.')}
tls = TLSConfig(enabled=True, ca_file="ca.pem", cert_file="client.pem", key_file="client.key")
` : '') + `server = ClientConfigBuilder().server_address(${literal(urls(s))}).namespace_id(${literal(ns || 'public')})${s.grpcTLS ? '.tls_config(tls)' : ''}.build()`
const java = (s, ns) => `${jvmOptions(s, '//')}Properties server = new Properties();
server.put("serverAddr", ${literal(urls(s))});${ns && `
server.put("namespace", ${literal(ns)});`}`
const nodeImport = (s, name, tlsNote) => `const { ${name} } = require('nacos')${s.https ? ` // ${tlsNote}` : ''}`
const nodeTLS = s => s.https ? ', ssl: true' : ''

// serviceExamples returns examples that register, discover or subscribe to a service.
export const serviceExamples = (ns, group, name) => ({
  'Spring Cloud': s => `${jvmOptions(s, '#')}spring:
  application:
    name: ${literal(name)} # registers this application as the service
  cloud:
    nacos:
      discovery:
        server-addr: ${literal(urls(s))}
        namespace: ${literal(ns)}
        group: ${literal(group)}`,
  Dubbo: s => `${jvmOptions(s, '#')}dubbo:
  registry:
    address: ${literal(`nacos://${s.addresses.join().replace(',', '?backup=')}`)}
    group: ${literal(group)}
    parameters:
      namespace: ${literal(ns)}${s.https ? `
      serverAddr: ${literal(urls(s))}` : ''}`,
  Java: s => `${java(s, ns)}
NamingService services = NacosFactory.createNamingService(server);
services.registerInstance(${literal(name)}, ${literal(group)}, "127.0.0.1", 8080);
services.subscribe(${literal(name)}, ${literal(group)}, event -> System.out.println(((NamingEvent) event).getInstances()));`,
  Go: s => go(s, ns, `	"github.com/nacos-group/nacos-sdk-go/v2/model"
`, `services, err := clients.NewNamingClient(server)
if err != nil {
	panic(err)
}
err = services.Subscribe(&vo.SubscribeParam{
	ServiceName: ${literal(name)}, GroupName: ${literal(group)},
	SubscribeCallback: func(instances []model.Instance, err error) { fmt.Println(instances, err) },
})`),
  Python: s => `${pythonImports(s, 'NacosNamingService, SubscribeServiceParam')}

async def changed(instances):
    print(instances)

${python(s, ns)}
services = await NacosNamingService.create_naming_service(server)
await services.subscribe(SubscribeServiceParam(service_name=${literal(name)}, group_name=${literal(group)}, subscribe_callback=changed))`,
  Node: s => `${nodeImport(s, 'NacosNamingClient', 'NODE_EXTRA_CA_CERTS=ca.pem')}

const services = new NacosNamingClient({ serverList: ${literal(s.addresses.join())}${nodeTLS(s)}, namespace: ${literal(ns || 'public')}, logger: console })
await services.ready()
services.subscribe({ serviceName: ${literal(name)}, groupName: ${literal(group)} }, instances => console.log(instances))`,
  curl: () => curlCommand(`v1/ns/instance/list?${new URLSearchParams({ serviceName: name, groupName: group, ...ns && { namespaceId: ns } })}`),
})

// configExamples returns examples that read a config and listen for changes.
export const configExamples = (ns, group, name) => ({
  'Spring Cloud': s => `${jvmOptions(s, '#')}spring:
  config:
    import: ${literal(`nacos:${name}?group=${group}&refreshEnabled=true`)}
  cloud:
    nacos:
      config:
        server-addr: ${literal(urls(s))}
        namespace: ${literal(ns)}`,
  Java: s => `${java(s, ns)}
ConfigService configs = NacosFactory.createConfigService(server);
String now = configs.getConfig(${literal(name)}, ${literal(group)}, 5000);
configs.addListener(${literal(name)}, ${literal(group)}, new AbstractListener() {
    public void receiveConfigInfo(String text) { System.out.println(text); }
});`,
  Go: s => go(s, ns, '', `configs, err := clients.NewConfigClient(server)
if err != nil {
	panic(err)
}
now, err := configs.GetConfig(vo.ConfigParam{DataId: ${literal(name)}, Group: ${literal(group)}})
fmt.Println(now, err)
err = configs.ListenConfig(vo.ConfigParam{
	DataId: ${literal(name)}, Group: ${literal(group)},
	OnChange: func(namespace, group, dataId, data string) { fmt.Println(data) },
})`),
  Python: s => `${pythonImports(s, 'ConfigParam, NacosConfigService')}

async def changed(tenant, group, data_id, text):
    print(text)

${python(s, ns)}
configs = await NacosConfigService.create_config_service(server)
print(await configs.get_config(ConfigParam(data_id=${literal(name)}, group=${literal(group)})))
await configs.add_listener(${literal(name)}, ${literal(group)}, changed)`,
  Node: s => `${nodeImport(s, 'NacosConfigClient', t('This client does not verify the server certificate.'))}

const configs = new NacosConfigClient({ serverAddr: ${literal(s.addresses.join())}${nodeTLS(s)}, namespace: ${literal(ns)} })
console.log(await configs.getConfig(${literal(name)}, ${literal(group)}))
configs.subscribe({ dataId: ${literal(name)}, group: ${literal(group)} }, text => console.log(text))`,
  curl: () => curlCommand(`v1/cs/configs?${new URLSearchParams({ dataId: name, group, ...ns && { tenant: ns } })}`),
})

// Examples shows one example at a time. It lists all node addresses for a cluster, and the page's own
// host for a standalone server.
export class Examples extends Component {
  state = { client: 'Spring Cloud' }
  open = async event => {
    if (!event.target.open || this.state.servers) return
    const { data: nodes } = await get('v1/core/cluster/nodes').catch(() => ({ data: [] }))
    const ownHost = location.port ? location.host : `${location.host}:${location.protocol === 'https:' ? 443 : 80}`
    const tls = portsWithTLS()
    const [addresses, https] = nodes.length > 1 ? [nodes.map(n => n.address), tls.http] : [[ownHost], tls.http || location.protocol === 'https:']
    this.setState({ servers: { addresses, https, grpcTLS: tls.grpc } })
  }
  render({ of }, { client, servers }) {
    return html`<details class="examples" onToggle=${this.open}><summary>${t('Code examples')}</summary>${servers && html`
      <label class="filter">${t('Client')}<select onChange=${e => this.setState({ client: e.target.value })}>${Object.keys(of).map(name =>
        html`<option selected=${name === client}>${name}</option>`)}</select></label>
      <${Command} key=${client}>${of[client](servers)}<//>
      <p class="muted">${t('If authentication is enabled, clients also need a username and password.')}${' '}
        ${(servers.https || servers.grpcTLS) && t('ca.pem is the certificate of the CA that has signed the server certificate.')}</p>`}</details>`
  }
}
