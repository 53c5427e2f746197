// Client code examples for a service or config, with addresses and names filled in. The names come
// from the URL, so each is emitted as a quoted string literal: a crafted link must not be able to
// inject code.
import { html, Component, Command } from './ui.js'
import { t } from './i18n.js'
import { get } from './api.js'

const literal = JSON.stringify // a valid string literal in YAML, Java, Go, Python and JavaScript
const quoted = values => `'${location.origin}${location.pathname}${values}'`
const go = (servers, ns, imports, body) => `import (
	"fmt"

	"github.com/nacos-group/nacos-sdk-go/v2/clients"
	"github.com/nacos-group/nacos-sdk-go/v2/common/constant"
${imports}	"github.com/nacos-group/nacos-sdk-go/v2/vo"
)

server := vo.NacosClientParam{
	ClientConfig: constant.NewClientConfig(constant.WithNamespaceId(${literal(ns)})),
	ServerConfigs: []constant.ServerConfig{${servers.map(s => `
		*constant.NewServerConfig(${literal(s.replace(/:\d+$/, ''))}, ${s.match(/\d+$/)[0]}),`).join('')}
	},
}
${body}`
const python = (servers, ns) => `server = ClientConfigBuilder().server_address(${literal(servers.join())}).namespace_id(${literal(ns || 'public')}).build()`
const java = (servers, ns) => `Properties server = new Properties();
server.put("serverAddr", ${literal(servers.join())});${ns && `
server.put("namespace", ${literal(ns)});`}`

// serviceExamples returns examples that register, discover or subscribe to a service.
export const serviceExamples = (ns, group, name) => ({
  'Spring Cloud': s => `spring:
  application:
    name: ${literal(name)} # registers this application as the service
  cloud:
    nacos:
      discovery:
        server-addr: ${literal(s.join())}
        namespace: ${literal(ns)}
        group: ${literal(group)}`,
  Dubbo: s => `dubbo:
  registry:
    address: ${literal(`nacos://${s[0]}${s.length > 1 ? `?backup=${s.slice(1).join()}` : ''}`)}
    group: ${literal(group)}
    parameters:
      namespace: ${literal(ns)}`,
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
  Python: s => `from v2.nacos import ClientConfigBuilder, NacosNamingService, SubscribeServiceParam

async def changed(instances):
    print(instances)

${python(s, ns)}
services = await NacosNamingService.create_naming_service(server)
await services.subscribe(SubscribeServiceParam(service_name=${literal(name)}, group_name=${literal(group)}, subscribe_callback=changed))`,
  Node: s => `const { NacosNamingClient } = require('nacos')

const services = new NacosNamingClient({ serverList: ${literal(s.join())}, namespace: ${literal(ns || 'public')}, logger: console })
await services.ready()
services.subscribe({ serviceName: ${literal(name)}, groupName: ${literal(group)} }, instances => console.log(instances))`,
  curl: () => `curl ${quoted(`v1/ns/instance/list?${new URLSearchParams({ serviceName: name, groupName: group, ...ns && { namespaceId: ns } })}`)}`,
})

// configExamples returns examples that read a config and listen for changes.
export const configExamples = (ns, group, name) => ({
  'Spring Cloud': s => `spring:
  config:
    import: ${literal(`nacos:${name}?group=${group}&refreshEnabled=true`)}
  cloud:
    nacos:
      config:
        server-addr: ${literal(s.join())}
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
  Python: s => `from v2.nacos import ClientConfigBuilder, ConfigParam, NacosConfigService

async def changed(tenant, group, data_id, text):
    print(text)

${python(s, ns)}
configs = await NacosConfigService.create_config_service(server)
print(await configs.get_config(ConfigParam(data_id=${literal(name)}, group=${literal(group)})))
await configs.add_listener(${literal(name)}, ${literal(group)}, changed)`,
  Node: s => `const { NacosConfigClient } = require('nacos')

const configs = new NacosConfigClient({ serverAddr: ${literal(s.join())}, namespace: ${literal(ns)} })
console.log(await configs.getConfig(${literal(name)}, ${literal(group)}))
configs.subscribe({ dataId: ${literal(name)}, group: ${literal(group)} }, text => console.log(text))`,
  curl: () => `curl ${quoted(`v1/cs/configs?${new URLSearchParams({ dataId: name, group, ...ns && { tenant: ns } })}`)}`,
})

// Examples shows one example at a time. It lists all node addresses for a cluster, and the page's own
// host for a standalone server.
export class Examples extends Component {
  state = { client: 'Spring Cloud' }
  open = async event => {
    if (!event.target.open || this.state.servers) return
    const { data: nodes } = await get('v1/core/cluster/nodes').catch(() => ({ data: [] }))
    const ownHost = location.port ? location.host : `${location.host}:${location.protocol === 'https:' ? 443 : 80}`
    this.setState({ servers: nodes.length > 1 ? nodes.map(n => n.address) : [ownHost] })
  }
  render({ of }, { client, servers }) {
    return html`<details class="examples" onToggle=${this.open}><summary>${t('Code examples')}</summary>${servers && html`
      <label class="filter">${t('Client')}<select onChange=${e => this.setState({ client: e.target.value })}>${Object.keys(of).map(name =>
        html`<option selected=${name === client}>${name}</option>`)}</select></label>
      <${Command} key=${client}>${of[client](servers)}<//>
      <p class="muted">${t('If authentication is enabled, clients also need a username and password.')}</p>`}</details>`
  }
}
