// Deleted configs that still have a history.
import { html, Table, Filter, trimmed } from './ui.js'
import { Pagination, loadPage } from './paging.js'
import { link } from './router.js'
import { t, time } from './i18n.js'
import { get } from './api.js'
import { author } from './history.js'

const size = 20

export const title = () => t('Deleted configurations')
export const parentPage = 'configs'
export const namespaced = 'config'
export const pollInterval = 30_000 // the server scans the whole history

export function load(query, signal) {
  const { ns, q = '', group } = trimmed(query)
  return loadPage(size, page => get('v1/cs/history/deleted', { tenant: ns, group, dataId: q && `*${q}*`, ...page }, signal))
}

export const view = ({ totalCount, pageItems }) => html`
  <p>${t('Open a configuration to restore it from its history.')}</p>
  <div class="filters"><${Filter} name="q" label=${t('Data ID')} /><${Filter} name="group" label=${t('Group')} /></div>
  ${totalCount ? html`<${Table} label=${t('Deleted configurations')} rows=${pageItems} name=${e => e.id} columns=${[
    { head: t('Data ID'), cell: e => html`<a href=${link('config', { group: e.group, name: e.dataId })}>${e.dataId}</a>` },
    { head: t('Group'), cell: e => e.group },
    { head: t('Time'), cell: e => time(e.lastModifiedTime) },
    { head: t('Operator'), cell: author },
  ]} /><${Pagination} count=${totalCount} size=${size} />` : html`<p class="muted">${t('No deleted configurations found.')}</p>`}`
