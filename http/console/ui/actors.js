// The actors of the cluster: service grains, 2.x clients and the upgrade coordinator.
import { html, Table, Pagination, Filter, SelectFilter, Badge } from './ui.js'
import { link } from './router.js'
import { t, number } from './i18n.js'
import { get } from './api.js'
import { namespaceLabel } from './namespace.js'

const size = 50

export const title = () => t('Actors')
export const adminOnly = true

export const load = async ({ q, kind, state, page = 1 }, signal) =>
  (await get('v1/core/ops/actors', { name: q, kind, state, pageNo: page, pageSize: size }, signal)).data

const kinds = () => ({ service: t('Service'), client: t('Client'), upgrade: t('Upgrade coordinator') })
const states = () => ({ active: t('active'), passivated: t('passivated') })

export const code = text => text ? html`<span class="code">${text}</span>` : '–'
export const actorLink = identity => html`<a href=${link('actor', { name: identity })}>${identity}</a>`

export function ago(millis) {
  if (millis == null) return '–'
  const seconds = Math.floor(millis / 1000)
  if (seconds < 2) return t('now')
  if (seconds < 120) return t('{n} seconds ago', { n: seconds })
  return seconds < 7200 ? t('{n} minutes ago', { n: Math.floor(seconds / 60) }) : t('{n} hours ago', { n: Math.floor(seconds / 3600) })
}

// commonColumns returns the fields that all actors have.
export const commonColumns = () => [
  { head: t('Type'), cell: a => kinds()[a.kind] ?? a.kind },
  { head: t('Namespace'), cell: a => a.kind === 'service' ? namespaceLabel(a.identity.split('@@')[0]) : '–' },
  { head: t('Status'), cell: a => html`<${Badge} kind=${a.state === 'active' ? 'ok' : ''}>${states()[a.state]}<//>` },
  { head: t('Node'), cell: a => code(a.node) },
  { head: t('Mailbox'), number: true, cell: a => number(a.mailbox) },
  { head: t('Messages processed'), number: true, cell: a => number(a.handled) },
  { head: t('Restarts'), number: true, cell: a => a.restarts ? html`<${Badge} kind="warn">${number(a.restarts)}<//>` : number(a.restarts) },
  { head: t('Last activity'), cell: a => ago(a.idleMillis) },
]

export const view = ({ count, actors }) => html`
  <p>${t('Each service is an actor on one node, and is passivated while idle. Each 2.x client has an actor too, and a cluster has one upgrade coordinator.')}</p>
  <div class="filters"><${Filter} name="q" label=${t('Name')} />
    <${SelectFilter} name="kind" label=${t('Type')} options=${[['', t('any')], ...Object.entries(kinds())]} />
    <${SelectFilter} name="state" label=${t('Status')} options=${[['', t('any')], ...Object.entries(states())]} /></div>
  ${count ? html`<${Table} label=${t('Actors')} rows=${actors} name=${a => a.identity + a.node} columns=${[
    { head: t('Identity and PID'), cell: a => html`<span class="identity">${actorLink(a.identity)}${a.pid && html`<br /><small>${a.pid}</small>`}</span>` }, ...commonColumns(),
  ]} /><p class="muted">${t('Total: {count}', { count: number(count) })}</p><${Pagination} count=${count} size=${size} />` : html`<p class="muted">${t('No actors found.')}</p>`}`
