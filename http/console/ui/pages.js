// The pages, in the order of the menu. To add one, write a module such as namespaces.js, put it here, its Chinese texts
// into zh.js, and a line into the list in test/console/pages_test.go.
//
// A module exports title(query) and view(data, query), and what else it needs of these:
//   load(query, signal)  what view shows; asked for again after a pause, as long as somebody looks
//   pause                that pause in ms, if it is not three seconds
//   inNamespace          the page shows the choice of a namespace
//   below                the page that leads here: this one is not in the menu
//   forAdmins            only administrators find it in the menu
//   serves               'naming' or 'config': a server that does only the other has no such page
import * as overview from './overview.js'
import * as services from './services.js'
import * as service from './service.js'
import * as configs from './configs.js'
import * as config from './config.js'
import * as clients from './clients.js'
import * as client from './client.js'
import * as upgrade from './upgrade.js'
import * as bridge from './bridge.js'
import * as nodes from './nodes.js'
import * as namespaces from './namespaces.js'
import * as users from './users.js'
import * as switches from './switches.js'
import * as actors from './actors.js'
import * as actor from './actor.js'

export const pages = {
  __proto__: null, // the address may name anything
  '': overview, services, service, configs, config, clients, client, upgrade, bridge, nodes, namespaces, users, switches, actors, actor,
}
