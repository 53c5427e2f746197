import { html, Table, Empty, Filter, SelectFilter, CheckboxFilter, Command, trimmed } from './ui.js'
import { Pagination, loadPage } from './paging.js'
import { link } from './router.js'
import { openDialog } from './form.js'
import { t, number } from './i18n.js'
import { get, send, UserError } from './api.js'
import { mayCreate } from './access.js'
import { namespaceLabel, findElsewhere, Elsewhere } from './namespace.js'
import { curlCommand } from './examples.js'
import { Health } from './service-health.js'

const size = 20

export const title = () => t('Services')
export const functionMode = 'naming'
export const namespaced = 'naming'

// splitServiceName understands GROUP@@name, as logs and clients write it.
export function splitServiceName(text = '', group) {
  const [service, namedGroup] = text.split('@@').reverse()
  return { service, group: namedGroup || group }
}

export async function load(query, signal) {
  const { ns, q, group, health, sort, full } = trimmed(query)
  const named = splitServiceName(q, group)
  const filter = {
    namespaceId: ns, serviceNameParam: named.service, groupNameParam: named.group, worstFirst: sort !== 'name', hasIpCount: full,
    ...health === 'outage' ? { outage: true } : { health: health || null },
  }
  const data = await loadPage(size, async page => (await get('v1/ns/catalog/health/services', { ...filter, ...page }, signal)).data)
  return { ...data, elsewhere: data.count ? [] : await findElsewhere(ns, 'serviceCount', signal) }
}

export function view({ count, services, elsewhere }, { ns, q, group, health, full, sort = 'health' }) {
  const add = mayCreate('naming', ns) && html`<button onClick=${() => create(ns)}>${t('Create service')}</button>`
  const filtered = q || group || health || full
  if (!count && !filtered) {
    return elsewhere.length
      ? html`<${Empty} title=${t('No services in {namespace}', { namespace: namespaceLabel(ns) })}><${Elsewhere} page="services" list=${elsewhere} /><p>${add}</p><//>`
      : html`<${NoServices} ns=${ns}><p>${add}</p><//>`
  }
  return html`<div class="filters"><${Filter} name="q" label=${t('Name')} /><${Filter} name="group" label=${t('Group')} />
      <${SelectFilter} name="health" label=${t('Health')} options=${[['', t('any')], ['unhealthy', t('with unhealthy instances')], ['none', t('with no available instances')], ['outage', t('with an outage')]]} />
      <${CheckboxFilter} name="full" label=${t('Hide empty services')} />
      ${add}</div>
    ${count ? html`<${Table} label=${t('Services')} rows=${services} name=${s => `${s.groupName}@@${s.name}`} columns=${columns} order=${sort} />
      <p class="muted">${t('Total: {count}', { count: number(count) })}</p><${Pagination} count=${count} size=${size} />`
      : html`<p>${t('No matching services.')} ${/[a-z]/i.test([q, group].join()) && t('This filter is case-sensitive; Search is not, and covers all namespaces.')}</p>`}`
}

export const NoServices = ({ ns, children }) => html`<${Empty} title=${t('No services registered yet')}>
  <p>${t('Clients register their services at startup. To register a test instance manually:')}</p>
  <${Command}>${example(ns)}<//>
  <p class="muted">${t('It sends no heartbeats, so it turns unhealthy after 15 seconds and is removed after 30.')}</p>${children}<//>`

// example returns a command that registers an instance in a namespace. The namespace comes from the
// URL, so a crafted link must not be able to inject a shell command: URLSearchParams escapes quotes
// too.
function example(ns) {
  const instance = new URLSearchParams({ serviceName: 'orders', ip: '127.0.0.1', port: 8080, ephemeral: true, ...ns && { namespaceId: ns } })
  return curlCommand(`v1/ns/instance?${instance}`, '-X POST ')
}

const columns = [
  { head: t('Name'), sort: 'name', oneWay: true, cell: s => html`<a href=${link('service', { group: s.groupName, name: s.name })}>${s.name}</a>` },
  { head: t('Group'), cell: s => s.groupName },
  { head: t('Health'), sort: 'health', oneWay: true, cell: s => html`<${Health} ...${s} />` },
  { head: t('Available'), number: true, cell: s => number(s.availableInstanceCount) },
  { head: t('Instances'), number: true, cell: s => number(s.ipCount) },
]

const create = (ns = '') => openDialog({
  title: t('Create service'), ns, action: t('Create'),
  text: t('A service created here is kept even when it has no instances. Services that clients register are created automatically.'),
  fields: [{ name: 'serviceName', label: t('Name') }, { name: 'groupName', label: t('Group'), value: 'DEFAULT_GROUP' }],
  run: values => {
    // The server would take what precedes it for the group.
    if (Object.values(values).some(name => name.includes('@@'))) throw new UserError(t('Neither the name nor the group may contain @@.'))
    return send('POST', 'v1/ns/service', { ...values, namespaceId: ns })
  },
})
