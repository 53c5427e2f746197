// The actors of the cluster: service grains, 2.x clients and the upgrade coordinator.
import { html, Table, Filter, SelectFilter, Badge, trimmed } from './ui.js'
import { Pagination, loadPage } from './paging.js'
import { link } from './router.js'
import { t, number } from './i18n.js'
import { get } from './api.js'
import { namespaceLabel } from './namespace.js'
import { translateMessage } from './server-texts.js'
import { sortedByAddress } from './addresses.js'

const size = 50

export const title = () => t('Actors')
export const adminOnly = true
export const pollInterval = 2000 // a sorted list takes another second

export function load(query, signal) {
  const { q, kind, state, sort = 'rate' } = trimmed(query)
  const filter = { name: q, kind, state, sort: sort === 'name' ? null : sort, summary: true }
  return loadPage(size, async page => (await get('v1/core/ops/actors', { ...filter, ...page }, signal)).data)
}

const kinds = () => ({ service: t('Service'), client: t('Client'), upgrade: t('Upgrade coordinator') })
const states = () => ({ active: t('active'), passivated: t('passivated') })
const sorts = () => ({
  rate: t('Messages per second'),
  mailbox: t('Mailbox'),
  restarts: t('Restarts'),
  instances: t('Instances'),
})

export const code = text => (text ? html`<span class="code">${text}</span>` : '–')
export const actorLink = identity => html`<a href=${link('actor', { name: identity })}>${identity}</a>`

export function ago(millis) {
  if (millis == null) return '–'
  const seconds = Math.floor(millis / 1000)
  if (seconds < 2) return t('now')
  if (seconds < 120) return t('{n} seconds ago', { n: seconds })
  return seconds < 7200
    ? t('{n} minutes ago', { n: Math.floor(seconds / 60) })
    : t('{n} hours ago', { n: Math.floor(seconds / 3600) })
}

const kindOf = a => kinds()[a.kind] ?? a.kind
const namespaceOf = a => (a.kind === 'service' ? namespaceLabel(a.identity.split('@@')[0]) : '–')
const status = a => html`<${Badge} kind=${a.state === 'active' ? 'ok' : ''}>${states()[a.state]}<//>`

// commonColumns returns the fields that all actors have.
export const commonColumns = () => [
  { head: t('Type'), cell: kindOf },
  { head: t('Namespace'), cell: namespaceOf },
  { head: t('Status'), cell: status },
  ...counters(),
  { head: t('Messages processed'), cell: a => number(a.handled) },
  { head: t('Last activity'), cell: a => ago(a.idleMillis) },
]

const counters = () => [
  { head: t('Node'), cell: a => code(a.node) },
  { head: t('Mailbox'), number: true, cell: a => number(a.mailbox) },
  {
    head: t('Restarts'),
    number: true,
    cell: a => (a.restarts ? html`<${Badge} kind="warn">${number(a.restarts)}<//>` : number(a.restarts)),
  },
]

// A service's namespace goes on the second line.
function identity(a) {
  if (a.kind !== 'service') {
    return html`
      <span class="identity">
        ${actorLink(a.identity)}
        <br />
        <small>${kindOf(a)}</small>
      </span>
    `
  }
  const [, ...name] = a.identity.split('@@')
  return html`
    <span class="identity">
      <a href=${link('actor', { name: a.identity })}>${name.join('@@')}</a>
      <br />
      <small>${kindOf(a)} · ${namespaceOf(a)}</small>
    </span>
  `
}

// activity is the status in a list, where it must agree with the rate: heartbeats bypass a grain.
function activity(a) {
  if (!a.rate) {
    return html`
      <span>
        ${status(a)}
        ${a.idleMillis != null && html`
          <br />
          <small title=${t('Last activity')}>${ago(a.idleMillis)}</small>
        `}
      </span>
    `
  }
  if (a.state === 'active') return status(a)
  const justPassivated = a.idleMillis != null && a.idleMillis < 2000
  return html`<${Badge}>${justPassivated ? t('just passivated') : t('heartbeats only')}<//>`
}

const Rate = ({ of: { rate }, among }) =>
  rate == null ? (
    '–'
  ) : html`
    <span class="rate">
      <b>${number(rate)}</b>
      <span>
        <i style=${{ width: `${(100 * rate) / Math.max(1, ...among.map(a => a.rate ?? 0))}%` }}></i>
      </span>
    </span>
  `

const Nodes = ({ nodes }) => html`
  <ul class="actor-nodes" aria-label=${t('Nodes')}>
    ${sortedByAddress(nodes, n => n.node).map(n => html`
      <li key=${n.node}>
        <p class="actions">
          <b>${code(n.node)}</b>
          ${n.coordinator && html`
            <a class="badge ok" href=${link('actor', { name: 'cluster' })}>${t('coordinator')}</a>
          `}
        </p>
        <dl>
          ${[
            [t('Grains'), n.grains],
            [t('Active grains'), n.activeGrains],
            [t('2.x clients'), n.clients],
          ].map(([name, count]) => html`
            <div>
              <dt>${name}</dt>
              <dd>${number(count)}</dd>
            </div>
          `)}
          <div>
            <dt>${t('Messages and heartbeats per second')}</dt>
            <dd>
              <${Rate} of=${n} among=${nodes} />
            </dd>
          </div>
        </dl>
      </li>
    `)}
  </ul>
`

export const view = ({ count, sort, actors, incomplete, nodes }) => html`
  <p>
    ${t('Each service is a grain: an actor on one node that is passivated while idle. Each 2.x client has an actor too, and a cluster has one upgrade coordinator.')}
  </p>
  ${nodes && html`<${Nodes} nodes=${nodes} />`}
  <div class="filters">
    <${Filter} name="q" label=${t('Name')} />
    <${SelectFilter} name="kind" label=${t('Type')} options=${[['', t('any')], ...Object.entries(kinds())]} />
    <${SelectFilter} name="state" label=${t('Status')} options=${[['', t('any')], ...Object.entries(states())]} />
    <${SelectFilter} name="sort" label=${t('Sort by')} options=${[...Object.entries(sorts()), ['name', t('Name')]]} />
  </div>
  ${incomplete && html`
    <div class="note" role="status">
      ${incomplete.map(n => html`
        <p>
          ${code(n.node)} ${translateMessage(n.reason)}
        </p>
      `)}
    </div>
  `}
  ${count ? html`
    <${Table}
      label=${t('Actors')}
      rows=${actors}
      name=${a => a.identity + a.node}
      columns=${[
        { head: t('Identity'), wide: true, cell: identity },
        sort && { head: sorts().rate, cell: a => html`<${Rate} of=${a} among=${actors} />` },
        sort && {
          head: sorts().instances,
          number: true,
          cell: a => (a.instances == null ? '–' : number(a.instances)),
        },
        { head: t('Status'), cell: activity },
        ...counters(),
      ]}
    />
    <p class="muted">
      ${t('Total: {count}', { count: number(count) })}
      ${sort && html` · ${t('Messages per second include heartbeats, which need no activation, and no queries.')}`}
    </p>
    <${Pagination} count=${count} size=${size} />
  ` : html`
    <p class="muted">${t('No actors found.')}</p>
  `}
`
