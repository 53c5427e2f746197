import { t } from './i18n.js'
import * as overview from './overview.js'
import * as services from './services.js'
import * as service from './service.js'
import * as configs from './configs.js'
import * as config from './config.js'
import * as compare from './compare.js'
import * as deleted from './deleted.js'
import * as search from './content-search.js'
import * as rollouts from './rollouts.js'
import * as mcp from './mcp.js'
import * as timeline from './timeline.js'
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
  __proto__: null, // the URL may contain any key, such as "constructor"
  '': overview, services, service, configs, config, compare, deleted, search, rollouts, mcp, timeline, clients, client, upgrade, bridge, nodes, namespaces, users, switches, actors, actor,
}

export const menu = [
  { label: t('Operations'), items: ['', 'services', 'configs', 'rollouts', 'mcp', 'timeline', 'clients'] },
  { label: t('Administration'), items: ['nodes', 'namespaces', 'users', 'switches', 'actors'] },
  { label: t('Migration'), items: ['upgrade', 'bridge'] },
]
