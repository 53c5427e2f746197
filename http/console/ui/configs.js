// The config list and its bulk actions.
import { html, Empty, Filter, Badge, trimmed } from './ui.js'
import { Pagination, loadPage } from './paging.js'
import { link } from './router.js'
import { openDialog, ActionButton } from './form.js'
import { Selection } from './selection.js'
import { t, time, number } from './i18n.js'
import { get, UserError } from './api.js'
import { mayCreate, mayImport, mayWriteConfig } from './access.js'
import { path, getConfig, reviewDelete } from './publish.js'
import { exportConfigs, importConfigs } from './archive.js'
import { author } from './history.js'
import { namespaceLabel, findElsewhere, Elsewhere } from './namespace.js'
import { clone, cloneTargets } from './clone.js'
import { searchedTags } from './details.js'

const size = 20

export const title = () => t('Configurations')
export const functionMode = 'config'
export const namespaced = 'config'

// contains builds a substring search pattern; * is the server's wildcard.
const contains = text => text ? `*${text}*` : ''

function searchParams(query) {
  const { q, group, tag = '', app = '', text } = trimmed(query)
  return { dataId: contains(q), group: contains(group), config_tags: searchedTags(tag), appName: app, config_detail: contains(text) }
}

const search = (query, params, signal) => get(path, {
  search: query.q || query.group ? 'blur' : 'accurate', ...searchParams(query), tenant: query.ns ?? '', withContent: false, ...params }, signal)

export async function load({ sort = 'dataId', ...query }, signal) {
  const list = await loadPage(size, page => search(query, { sortBy: sort, withStatus: true, ...page }, signal))
  return { ...list, order: sort, elsewhere: list.totalCount ? [] : await findElsewhere(query.ns, 'configCount', signal) }
}

// GrayOnly lists the configs without regular content. They have no row, because export and clone skip them.
const GrayOnly = ({ list }) => html`<div class="note"><p>${t('These configurations are only published as a gray release:')}</p>
  <ul class="names" tabindex="0" aria-label=${t('Gray releases')}>${list.map(c => html`
    <li><a href=${link('config', { group: c.group, name: c.dataId })}>${c.dataId}</a> <small>${c.group}</small></li>`)}</ul></div>`

export function view({ totalCount, pageItems, order, elsewhere, grayOnly }, query) {
  const ns = query.ns ?? ''
  const add = html`<span class="actions"><a href=${link('deleted', { group: query.group })}>${t('Deleted configurations')}</a>
    ${totalCount > 0 && html`<${ActionButton} run=${() => exportConfigs(ns, searchParams(query))}>${t('Export')}<//>`}
    ${mayImport(ns) && html`<button onClick=${() => importConfigs(ns)}>${t('Import…')}</button>`}
    ${mayCreate('config', ns) && html`<button onClick=${() => create(ns)}>${t('Create configuration')}</button>`}</span>`
  const keyOf = c => ({ dataId: c.dataId, group: c.group, tenant: ns })
  const all = { count: totalCount, filter: searchParams(query), load: async () => (await search(query, { pageNo: 1, pageSize: totalCount })).pageItems }
  if (!totalCount && !grayOnly && !Object.values(searchParams(query)).some(Boolean)) {
    return elsewhere.length
      ? html`<${Empty} title=${t('No configurations in {namespace}', { namespace: namespaceLabel(ns) })}><${Elsewhere} page="configs" list=${elsewhere} /><p>${add}</p><//>`
      : html`<${Empty} title=${t('No configurations yet')}>
        <p>${t('Clients read a configuration by Data ID and group, and are notified when it changes.')}</p><p>${add}</p><//>`
  }
  return html`<div class="filters"><${Filter} name="q" label=${t('Data ID')} /><${Filter} name="group" label=${t('Group')} /><${Filter} name="tag" label=${t('Tag')} />
      <${Filter} name="app" label=${t('Application')} /><${Filter} name="text" label=${t('Content')} />${add}</div>
    ${grayOnly && html`<${GrayOnly} list=${grayOnly} />`}
    ${totalCount ? html`<${Selection} key=${ns} label=${t('Configurations')} rows=${pageItems} name=${c => c.id} rowLabel=${c => c.dataId} order=${order} all=${all} columns=${[
      { head: t('Data ID'), sort: 'dataId', cell: c => html`<span><a href=${link('config', { group: c.group, name: c.dataId, find: query.text?.trim() })}>${c.dataId}</a>
        ${c.hasGrayRelease && html` <${Badge} kind="warn">${t('gray release')}<//>`}</span>` },
      { head: t('Group'), cell: c => html`<span class="group">${c.group}</span>` },
      { head: t('Format'), cell: c => c.type || '–' },
      { head: t('Application'), cell: c => c.appName || '–' },
      { head: t('Last modified'), sort: '-modified', cell: c => c.lastModified ? time(c.lastModified) : '–' },
      { head: t('Operator'), sort: 'author', cell: c => author(c) || '–' },
    ]} actions=${(selected, clear, filter) => html`
      ${cloneTargets().length > 0 && html`<${ActionButton} run=${() => clone(selected, ns, clear)}>${t('Clone…')}<//>`}
      <${ActionButton} run=${() => filter ? exportConfigs(ns, filter) : exportConfigs(ns, {}, selected.map(c => c.id).join())}>${t('Export')}<//>
      ${selected.map(keyOf).every(mayWriteConfig) && html`<${ActionButton} run=${() => reviewDelete(selected.map(keyOf), clear)}>${t('Delete…')}<//>`}`} />
      <p class="muted">${t('Total: {count}', { count: number(totalCount) })}</p><${Pagination} count=${totalCount} size=${size} />`
      : !grayOnly && html`<p>${t('No matching configurations. Tag and application must match exactly.')}</p>`}`
}

const create = ns => openDialog({
  title: t('Create configuration'), ns, action: t('Continue'),
  text: t('A Data ID and a group consist of letters, digits and the characters _ - . :'),
  fields: [{ name: 'name', label: t('Data ID'), hint: t('The file extension sets the format. Example: {example}', { example: 'orders.yaml' }) }, { name: 'group', label: t('Group'), value: 'DEFAULT_GROUP' }],
  run: async ({ name, group }) => {
    const key = { dataId: name, group, tenant: ns }
    if (!mayWriteConfig(key)) throw new UserError(t('You may not write a configuration with this Data ID and group.'))
    await getConfig(key) // the server rejects an invalid name
    location.hash = link('config', { ns, name, group })
  },
})
