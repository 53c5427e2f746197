// A service that has lost its last available instance while clients still ask for it.
import { html, Badge } from './ui.js'
import { link } from './router.js'
import { ActionButton } from './form.js'
import { t, time } from './i18n.js'
import { namespaceId, namespaceLabel } from './namespace.js'
import { showChangeOf, mayUndo, undoChangeOf } from './history.js'
import { describe } from './sentences.js'
import { Client } from './clients.js'

const resourceLink = (page, namespace, group, name) => html`<a href=${link(page, { ns: namespaceId(namespace), group, name })}>${name}</a>`
const joined = list => list.map((item, i) => [i > 0 && ', ', item])

function cause({ namespaceId: namespace, groupName: group, name: service, outage }) {
  if (!outage.kind) return t('No cause was recorded.')
  if (outage.kind === 'instance.changed') return t('The weight of its last instance was set to 0.')
  return describe({ ...outage, namespace, group, service }).map(sentence => html`<span>${sentence}</span> `)
}

// applications groups consumers by the name that they send, or else by the services that they register.
function applications(consumers) {
  const byName = new Map()
  for (const { ip, app, services = [] } of consumers) {
    const id = app ?? JSON.stringify(services)
    if (!byName.has(id)) {
      const own = app ? services.filter(s => s.serviceName === app) : services
      const links = own.map(s => resourceLink('service', s.namespace, s.group, s.serviceName))
      byName.set(id, { id, name: links.length ? joined(links) : app, ips: [] })
    }
    byName.get(id).ips.push(ip)
  }
  return [...byName.values()]
}

// Outage takes an item of the service list.
export function Outage({ of: s }) {
  const { since, consumers, moreConsumers, configs = [] } = s.outage
  return html`<article class="outage">
    <p><${Badge} kind="bad">${t('outage')}<//> <b>${t('{service} has no available instance', { service: resourceLink('service', s.namespaceId, s.groupName, s.name) })}</b>
      ${' '}<small>${t('Namespace')} ${namespaceLabel(s.namespaceId)} · ${t('Group')} ${s.groupName}</small></p>
    <dl>
      <dt>${t('Since')}</dt><dd><a href=${link('timeline', { until: new Date(Date.parse(since) + 1).toISOString() })}
        title=${t('What happened just before this, anywhere')}>${time(since)}</a></dd>
      <dt>${t('Cause')}</dt><dd>${cause(s)}</dd>
      <dt>${t('Consumers')}</dt><dd>${applications(consumers).map(({ id, name, ips }) => html`<div key=${id}>${name} ${joined(ips.map(ip => html`<${Client} ip=${ip} />`))}</div>`)}
        ${moreConsumers && html`<small>${t('There are more.')}</small>`}</dd>
      <dt>${t('Changed just before')}</dt><dd>${configs.length ? configs.map(c => html`<div class="actions">${resourceLink('config', c.namespace, c.group, c.dataId)}
        <small>${time(c.time)}${c.gray && ` · ${t('gray release')}`}</small>
        ${c.md5 !== c.previousMd5 && html`<${ActionButton} run=${() => showChangeOf(c)}>${t('Show diff')}<//>`}
        ${mayUndo(c) && html`<${ActionButton} run=${() => undoChangeOf(c)}>${t('Roll back…')}<//>`}</div>`)
        : html`<span class="muted">${t('No change to its configurations was found.')}</span>`}</dd>
    </dl></article>`
}
