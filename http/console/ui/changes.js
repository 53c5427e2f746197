// Recent changes on all nodes, from their audit logs.
import { html, Table, Badge, Pagination, Filter } from './ui.js'
import { link } from './router.js'
import { t, time } from './i18n.js'
import { get } from './api.js'

const size = 50

export const title = () => t('Changes')
export const adminOnly = true
export const pollInterval = 10_000

export const load = async ({ q, page }, signal) => (await get('v1/console/changes', { search: q, pageNo: page, pageSize: size }, signal)).data

// Actions by request, the first match wins.
const actions = () => [
  [/^(DELETE \S+\/cs\/config|gRPC ConfigRemove)\S*(\/beta|\/gray|.* (beta|tag)=)/, t('Stop gray release')],
  [/^(DELETE \S+\/cs\/config|gRPC ConfigRemove)/, t('Delete configuration')],
  [/^(POST \S+\/cs\/config|gRPC ConfigPublish)/, t('Publish configuration')],
  [/^DELETE \S+\/instance | op=instance\.remove$/, t('Remove instance')],
  [/(\/instance\S*|InstanceRequest) .*enabled=false/, t('Take offline')],
  [/^\S+ \S+\/(instance|health)| op=instance\.\w+$/, t('Change instance')],
  [/^DELETE \S+\/service /, t('Delete service')],
  [/^\S+ \S+\/ns\/(service|cluster)/, t('Change service')],
  [/^\S+ \S+\/namespace/, t('Change namespace')],
  [/^\S+ \S+\/auth\//, t('Change users or permissions')],
  [/^\S+ \S+\/switches/, t('Change switch')],
]

const Target = ({ kind, namespaceId, group, name }) => html`<a href=${link(kind, { ns: namespaceId === 'public' ? '' : namespaceId, group, name })}>${name}</a>`

export const view = ({ count, changes, missingNodes }) => html`
  <div class="filters"><${Filter} name="q" label=${t('Search')} /></div>
  ${missingNodes.length > 0 && html`<p class="note">${t('These nodes did not respond, so their changes are missing: {nodes}', { nodes: missingNodes.join(', ') })}</p>`}
  ${count ? html`<${Table} label=${t('Changes')} rows=${changes} name=${c => `${c.node} ${changes.indexOf(c)}`} columns=${[
    { head: t('Time'), cell: c => html`<span class="nowrap">${time(c.time)}</span>` },
    { head: t('Operator'), cell: c => html`<div class="nowrap">${['(nobody)', '(by address)'].includes(c.username) ? t('not logged in') : c.username}<br /><small class="code">${c.address}</small></div>` },
    { head: t('Change'), cell: c => html`<div class="identity change">${actions().find(([pattern]) => pattern.test(c.request))?.[1]} ${c.target && html`<${Target} ...${c.target} />`}
      ${' '}${c.status !== 200 && html`<${Badge} kind="bad">${t('failed')}<//>`}<br /><small class="code">${c.request}</small></div>` },
    { head: t('Node'), cell: c => html`<span class="code">${c.node}</span>` },
  ]} /><${Pagination} count=${count} size=${size} />` : html`<p>${t('No changes found.')}</p>`}
  <p class="muted">${t('Each node lists its latest 1,000 changes since it started. Older ones are in its logs/audit.log.')}</p>`
