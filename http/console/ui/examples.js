// How an application uses a service or a configuration, with the addresses and names filled in. The names come from the
// address of the page, so each is written as a text of its language: whoever made the link must not add code of their own.
import { html, Component, Command } from './ui.js'
import { t } from './language.js'
import { get } from './api.js'

const text = JSON.stringify // is a text in YAML, Java, Go, Python and JavaScript alike
const quoted = values => `'${location.origin}${location.pathname}${values}'`
const go = (servers, ns, uses, body) => `import (
	"fmt"

	"github.com/nacos-group/nacos-sdk-go/v2/clients"
	"github.com/nacos-group/nacos-sdk-go/v2/common/constant"
${uses}	"github.com/nacos-group/nacos-sdk-go/v2/vo"
)

server := vo.NacosClientParam{
	ClientConfig: constant.NewClientConfig(constant.WithNamespaceId(${text(ns)})),
	ServerConfigs: []constant.ServerConfig{${servers.map(s => `
		*constant.NewServerConfig(${text(s.replace(/:\d+$/, ''))}, ${s.match(/\d+$/)[0]}),`).join('')}
	},
}
${body}`
const python = (servers, ns) => `server = ClientConfigBuilder().server_address(${text(servers.join())}).namespace_id(${text(ns || 'public')}).build()`
const java = (servers, ns) => `Properties server = new Properties();
server.put("serverAddr", ${text(servers.join())});${ns && `
server.put("namespace", ${text(ns)});`}`

// Examples of a service: to find it, and to be told of changes.
export const serviceExamples = (ns, group, name) => ({
  'Spring Cloud': s => `spring:
  application:
    name: ${text(name)} # registers this application as the service
  cloud:
    nacos:
      discovery:
        server-addr: ${text(s.join())}
        namespace: ${text(ns)}
        group: ${text(group)}`,
  Dubbo: s => `dubbo:
  registry:
    address: ${text(`nacos://${s[0]}${s.length > 1 ? `?backup=${s.slice(1).join()}` : ''}`)}
    group: ${text(group)}
    parameters:
      namespace: ${text(ns)}`,
  Java: s => `${java(s, ns)}
NamingService services = NacosFactory.createNamingService(server);
services.registerInstance(${text(name)}, ${text(group)}, "127.0.0.1", 8080);
services.subscribe(${text(name)}, ${text(group)}, event -> System.out.println(((NamingEvent) event).getInstances()));`,
  Go: s => go(s, ns, `	"github.com/nacos-group/nacos-sdk-go/v2/model"
`, `services, err := clients.NewNamingClient(server)
if err != nil {
	panic(err)
}
err = services.Subscribe(&vo.SubscribeParam{
	ServiceName: ${text(name)}, GroupName: ${text(group)},
	SubscribeCallback: func(instances []model.Instance, err error) { fmt.Println(instances, err) },
})`),
  Python: s => `from v2.nacos import ClientConfigBuilder, NacosNamingService, SubscribeServiceParam

async def changed(instances):
    print(instances)

${python(s, ns)}
services = await NacosNamingService.create_naming_service(server)
await services.subscribe(SubscribeServiceParam(service_name=${text(name)}, group_name=${text(group)}, subscribe_callback=changed))`,
  Node: s => `const { NacosNamingClient } = require('nacos')

const services = new NacosNamingClient({ serverList: ${text(s.join())}, namespace: ${text(ns || 'public')}, logger: console })
await services.ready()
services.subscribe({ serviceName: ${text(name)}, groupName: ${text(group)} }, instances => console.log(instances))`,
  curl: () => `curl ${quoted(`v1/ns/instance/list?${new URLSearchParams({ serviceName: name, groupName: group, ...ns && { namespaceId: ns } })}`)}`,
})

// Examples of a configuration: to read it, and to be told of changes.
export const configExamples = (ns, group, name) => ({
  'Spring Cloud': s => `spring:
  config:
    import: ${text(`nacos:${name}?group=${group}&refreshEnabled=true`)}
  cloud:
    nacos:
      config:
        server-addr: ${text(s.join())}
        namespace: ${text(ns)}`,
  Java: s => `${java(s, ns)}
ConfigService configs = NacosFactory.createConfigService(server);
String now = configs.getConfig(${text(name)}, ${text(group)}, 5000);
configs.addListener(${text(name)}, ${text(group)}, new AbstractListener() {
    public void receiveConfigInfo(String text) { System.out.println(text); }
});`,
  Go: s => go(s, ns, '', `configs, err := clients.NewConfigClient(server)
if err != nil {
	panic(err)
}
now, err := configs.GetConfig(vo.ConfigParam{DataId: ${text(name)}, Group: ${text(group)}})
fmt.Println(now, err)
err = configs.ListenConfig(vo.ConfigParam{
	DataId: ${text(name)}, Group: ${text(group)},
	OnChange: func(namespace, group, dataId, data string) { fmt.Println(data) },
})`),
  Python: s => `from v2.nacos import ClientConfigBuilder, ConfigParam, NacosConfigService

async def changed(tenant, group, data_id, text):
    print(text)

${python(s, ns)}
configs = await NacosConfigService.create_config_service(server)
print(await configs.get_config(ConfigParam(data_id=${text(name)}, group=${text(group)})))
await configs.add_listener(${text(name)}, ${text(group)}, changed)`,
  Node: s => `const { NacosConfigClient } = require('nacos')

const configs = new NacosConfigClient({ serverAddr: ${text(s.join())}, namespace: ${text(ns)} })
console.log(await configs.getConfig(${text(name)}, ${text(group)}))
configs.subscribe({ dataId: ${text(name)}, group: ${text(group)} }, text => console.log(text))`,
  curl: () => `curl ${quoted(`v1/cs/configs?${new URLSearchParams({ dataId: name, group, ...ns && { tenant: ns } })}`)}`,
})

// Examples shows one of them at a time. The clients of a cluster are given all nodes, those of a single server the address
// that this page has.
export class Examples extends Component {
  state = { client: 'Spring Cloud' }
  open = async event => {
    if (!event.target.open || this.state.servers) return
    const { data: nodes } = await get('v1/core/cluster/nodes').catch(() => ({ data: [] }))
    const here = location.port ? location.host : `${location.host}:${location.protocol === 'https:' ? 443 : 80}`
    this.setState({ servers: nodes.length > 1 ? nodes.map(n => n.address) : [here] })
  }
  render({ of }, { client, servers }) {
    return html`<details class="examples" onToggle=${this.open}><summary>${t('Code examples')}</summary>${servers && html`
      <label class="filter">${t('Client')}<select onChange=${e => this.setState({ client: e.target.value })}>${Object.keys(of).map(name =>
        html`<option selected=${name === client}>${name}</option>`)}</select></label>
      <${Command} key=${client}>${of[client](servers)}<//>
      <p class="quiet">${t('If authentication is enabled, clients also need a username and password.')}</p>`}</details>`
  }
}
