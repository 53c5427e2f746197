// The events of all nodes, with filters that are kept in the URL.
import { html, Badge, Filter, SelectFilter, CheckboxFilter, trimmed } from './ui.js'
import { PageSize, pageSize, scrollToList } from './paging.js'
import { link, updateQuery, refresh } from './router.js'
import { t } from './i18n.js'
import { isAdmin } from './access.js'
import { namespaceOptions, namespaceLabel } from './namespace.js'
import { Events } from './events.js'
import { splitServiceName } from './services.js'
import { hostOf } from './addresses.js'

export const title = () => t('Timeline')
export const load = () => true // Events loads its data, but must wait until the shell has checked the login

const minute = 60_000, margin = 5 * minute
const phone = matchMedia('(max-width: 760px)') // as in style.css
phone.addEventListener('change', refresh)

const kinds = () => [
  ['', t('All events')],
  ['config,rollout,admin,upgrade,instance.changed,instance.offline,instance.online', t('Changes')],
  ['instance', t('Instances')],
  ['instance.removed,instance.unhealthy,instance.offline,instance.hidden', t('Instances that went out of service')],
  ['config', t('Configurations')],
  ['rollout', t('Rollouts')],
  ['delivery', t('Deliveries')],
  ['node,upgrade', t('Nodes')],
  ...isAdmin() ? [['request', t('Failed and denied requests')], ['admin.request', t('Audited requests')]] : [],
]

// including adds a value from the URL to the options that lack it.
const including = (options, value, text) => !value || options.some(([v]) => v === value) ? options : [...options, [value, text]]

// The URL has instants, so that a link means the same in every time zone. The fields have local times.
function localTime(instant) {
  const date = new Date(instant)
  return isNaN(date) ? '' : new Date(date - date.getTimezoneOffset() * minute).toISOString().slice(0, 19)
}

// TimeFilter is recreated when the URL changes, and otherwise left alone: a partly typed time has no value.
const TimeFilter = ({ name, label, value }) => html`<label class="filter">${label}<input type="datetime-local" step="1" key=${value}
  defaultValue=${localTime(value)} onBlur=${e => setTime(name, e.target, value)} onKeyDown=${e => e.key === 'Enter' && setTime(name, e.target, value)} /></label>`

function setTime(name, input, current) {
  const date = new Date(input.value)
  if (+date === +new Date(localTime(current)) || input.validity.badInput) return
  updateQuery({ [name]: isNaN(date) ? '' : date.toISOString() })
}

// lastOccurrence returns when the clock last showed a time such as 03:12 or 3:12 pm, or null.
function lastOccurrence(text) {
  const [, hours, minutes, seconds = 0, half] = /^(\d\d?)[:.]?([0-5]\d)(?::([0-5]\d))? *([ap])?m?$/.exec(text.normalize('NFKC').trim().toLowerCase()) ?? []
  if (!hours || hours > (half ? 12 : 23)) return null
  const date = new Date()
  date.setHours(half ? hours % 12 + (half === 'p' ? 12 : 0) : hours, minutes, seconds, 0)
  if (date > Date.now() + margin) date.setDate(date.getDate() - 1)
  return date
}

function showAround(event) {
  event.preventDefault()
  const input = event.target.elements.around, date = lastOccurrence(input.value)
  input.setCustomValidity(date ? '' : t('Enter a time of day. Example: {example}', { example: '03:12' }))
  if (!input.reportValidity()) return
  updateQuery({ since: new Date(date - margin).toISOString(), until: new Date(+date + margin).toISOString() })
}

function whyNone({ since, until, group, service, config, user }) {
  if (new Date(since) >= new Date(until)) return t('From must be earlier than To.')
  return [t('No events that you may read match.'), ' ', /[a-z]/i.test([group, service, config, user].join()) && t('Names are case-sensitive.')]
}

export function view(_, { page, paused, ...query }) {
  const { since, until, namespace, group, service, config, ip, user, kind, exact, unfolded } = trimmed(query)
  const filter = { since, until, namespace, group, service, config, ip, user, kind, exact, unfolded }
  const active = [since || until, namespace, group, service, config, ip, user, kind].filter(Boolean).length
  const namespaces = [['', t('All namespaces')], ...namespaceOptions().map(o => [o.value || 'public', o.label])]
  const pageLink = (to, text) => html`<a class="button" href=${link('timeline', { ...filter, paused, size: query.size, page: to })} onClick=${scrollToList}>${text}</a>`
  return html`
    <details class="foldable" open=${!phone.matches}><summary>${t('Filters')} ${active > 0 && html`<${Badge}>${active}<//>`}</summary>
    <div class="filters">
      <form class="filter" onSubmit=${showAround}><label class="filter">${t('Around')}
        <input name="around" placeholder="03:12" autocomplete="off" onInput=${e => e.target.setCustomValidity('')} /></label><button>${t('Go')}</button></form>
      <${TimeFilter} name="since" label=${t('From')} value=${since} /><${TimeFilter} name="until" label=${t('To')} value=${until} />
      <${CheckboxFilter} name="paused" label=${t('Pause updates')} />
      ${Object.values(filter).some(Boolean) && html`<a href=${link('timeline')}>${t('Clear filters')}</a>`}</div>
    <div class="filters">
      <${SelectFilter} name="kind" label=${t('Kind')} options=${including(kinds(), kind, kind)} />
      <${SelectFilter} name="namespace" label=${t('Namespace')} options=${including(namespaces, namespace, namespaceLabel(namespace))} />
      <${Filter} name="service" label=${t('Service')} /><${Filter} name="config" label=${t('Data ID')} /><${Filter} name="group" label=${t('Group')} />
      <${Filter} name="ip" label="IP" /><${Filter} name="user" label=${t('Operator')} />
      ${exact && html`<${CheckboxFilter} name="exact" label=${t('Whole names only')} />`}
      ${unfolded && html`<${CheckboxFilter} name="unfolded" label=${t('List each change of an import')} />`}</div></details>
    <${Events} filter=${{ since, until, namespace, ...splitServiceName(service, group), config, ip: ip && hostOf(ip), user, kind, partial: exact ? '' : 'true', fold: unfolded ? '' : 'true' }}
      cursor=${page} limit=${pageSize(50)} paused=${paused === 'true'} none=${whyNone(filter)}
      footer=${next => (page || next || query.size) && html`<nav class="pages" aria-label=${t('Pagination')}>${page && pageLink('', t('Newest'))}${next && pageLink(next, t('Older'))}
        <${PageSize} size=${pageSize(50)} onChange=${size => updateQuery({ size, page })} /></nav>`} />
    <p class="muted">${t('Times are in the time zone {zone}.', { zone: Intl.DateTimeFormat().resolvedOptions().timeZone })}</p>`
}
