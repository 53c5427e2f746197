// The actors of the cluster: service grains, 2.x clients and the upgrade coordinator.
import { html, Table, Pagination, Filter, SelectFilter, Badge } from './ui.js'
import { link } from './router.js'
import { t, number } from './i18n.js'
import { get } from './api.js'
import { namespaceLabel } from './namespace.js'
import { translateMessage } from './server-texts.js'

const size = 50

export const title = () => t('Actors')
export const adminOnly = true
export const pollInterval = 2000 // a sorted list takes another second

export const load = async ({ q, kind, state, sort, page = 1 }, signal) =>
  (await get('v1/core/ops/actors', { name: q, kind, state, sort, pageNo: page, pageSize: size }, signal)).data

const kinds = () => ({ service: t('Service'), client: t('Client'), upgrade: t('Upgrade coordinator') })
const states = () => ({ active: t('active'), passivated: t('passivated') })
const sorts = () => ({ rate: t('Messages per second'), mailbox: t('Mailbox'), restarts: t('Restarts'), instances: t('Instances') })

export const code = text => text ? html`<span class="code">${text}</span>` : '–'
export const actorLink = identity => html`<a href=${link('actor', { name: identity })}>${identity}</a>`

export function ago(millis) {
  if (millis == null) return '–'
  const seconds = Math.floor(millis / 1000)
  if (seconds < 2) return t('now')
  if (seconds < 120) return t('{n} seconds ago', { n: seconds })
  return seconds < 7200 ? t('{n} minutes ago', { n: Math.floor(seconds / 60) }) : t('{n} hours ago', { n: Math.floor(seconds / 3600) })
}

const kindOf = a => kinds()[a.kind] ?? a.kind
const namespaceOf = a => a.kind === 'service' ? namespaceLabel(a.identity.split('@@')[0]) : '–'
const status = a => html`<${Badge} kind=${a.state === 'active' ? 'ok' : ''}>${states()[a.state]}<//>`

// commonColumns returns the fields that all actors have.
export const commonColumns = () => [
  { head: t('Type'), cell: kindOf }, { head: t('Namespace'), cell: namespaceOf }, { head: t('Status'), cell: status },
  ...counters(), { head: t('Last activity'), cell: a => ago(a.idleMillis) },
]

const counters = () => [
  { head: t('Node'), cell: a => code(a.node) },
  { head: t('Mailbox'), number: true, cell: a => number(a.mailbox) },
  { head: t('Messages processed'), number: true, cell: a => number(a.handled) },
  { head: t('Restarts'), number: true, cell: a => a.restarts ? html`<${Badge} kind="warn">${number(a.restarts)}<//>` : number(a.restarts) },
]

// A service's namespace goes on the second line, and its name wraps after the group.
function identity(a) {
  if (a.kind !== 'service') return html`<span class="identity">${actorLink(a.identity)}<br /><small>${kindOf(a)}</small></span>`
  const [, group, ...name] = a.identity.split('@@')
  return html`<span class="identity"><a href=${link('actor', { name: a.identity })}>${group}@@<wbr />${name.join('@@')}</a><br /><small>${kindOf(a)} · ${namespaceOf(a)}</small></span>`
}

const measured = field => ({ head: sorts()[field], number: true, cell: a => a[field] == null ? '–' : number(a[field]) })

export const view = ({ count, sort, actors, incomplete }) => html`
  <p>${t('Each service is an actor on one node, and is passivated while idle. Each 2.x client has an actor too, and a cluster has one upgrade coordinator.')}</p>
  <div class="filters"><${Filter} name="q" label=${t('Name')} />
    <${SelectFilter} name="kind" label=${t('Type')} options=${[['', t('any')], ...Object.entries(kinds())]} />
    <${SelectFilter} name="state" label=${t('Status')} options=${[['', t('any')], ...Object.entries(states())]} />
    <${SelectFilter} name="sort" label=${t('Sort by')} options=${[['', t('Name')], ...Object.entries(sorts())]} /></div>
  ${incomplete && html`<div class="note" role="status">${incomplete.map(n => html`<p>${code(n.node)} ${translateMessage(n.reason)}</p>`)}</div>`}
  ${count ? html`<${Table} label=${t('Actors')} rows=${actors} name=${a => a.identity + a.node} columns=${[
    { head: t('Identity'), cell: identity }, sort && measured('rate'), sort && measured('instances'),
    { head: t('Status'), cell: a => html`<span>${status(a)}<br /><small title=${t('Last activity')}>${ago(a.idleMillis)}</small></span>` }, ...counters(),
  ]} /><p class="muted">${t('Total: {count}', { count: number(count) })}${sort && html` · ${t('Messages per second include heartbeats, which need no activation, and no queries.')}`}</p>
  <${Pagination} count=${count} size=${size} />` : html`<p class="muted">${t('No actors found.')}</p>`}`
