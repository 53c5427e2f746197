// A config's history. An entry has the content before an update or a deletion, and that after a creation.
import { html, Table, Pagination } from './ui.js'
import { link } from './router.js'
import { openDialog, ActionButton } from './form.js'
import { t, time, number } from './i18n.js'
import { get } from './api.js'
import { mayWriteConfig } from './access.js'
import { Diff, formatOf, loadCodeMirror } from './editor.js'
import { reviewPublish } from './publish.js'

const path = 'v1/cs/history', size = 10

const cache = new Map() // entries never change, and the page is polled
async function cached(key, load) {
  const id = JSON.stringify(key)
  if (cache.has(id)) return cache.get(id)
  const value = await load()
  if (cache.size >= 5 * size) cache.clear()
  cache.set(id, value)
  return value
}

export const listHistory = (key, pageNo, pageSize, signal) => get(path, { ...key, search: 'accurate', pageNo, pageSize }, signal)
export const getEntry = (key, id, signal) => cached([key, id], () => get(path, { ...key, nid: id }, signal))
export const operation = entry => entry.opType?.trim()
export const author = entry => [entry.srcUser, entry.srcIp].filter(Boolean).join(', ')

// loadHistory returns a page of changes, each with the versions before and after it.
export async function loadHistory(key, config, page, signal) {
  const skipped = (page - 1) * size
  const [{ pageItems, totalCount }, newer, { countLines }] = await Promise.all([
    listHistory(key, page, size, signal), skipped > 0 && listHistory(key, skipped, 1, signal), loadCodeMirror()])
  const entries = await Promise.all(pageItems.map(e => getEntry(key, e.id, signal)))
  let later = newer?.pageItems?.length ? await getEntry(key, newer.pageItems[0].id, signal) : config
  const changes = []
  for (const [i, entry] of entries.entries()) {
    if (!entry) continue // pruned meanwhile
    const [before, after] = { I: [null, entry], D: [entry, null] }[operation(entry)] ?? [entry, later]
    const lines = await cached([before?.md5, after?.md5], () => countLines(before?.content ?? '', after?.content ?? ''))
    changes.push({ entry, before, after, lines, laterCount: skipped + i })
    later = before
  }
  return { changes, count: totalCount }
}

const kindOf = entry => ({ I: t('created'), U: t('updated'), D: t('deleted') })[operation(entry)] ?? entry.opType

export const History = ({ of: key, config, changes, count }) => html`<h2>${t('History')}</h2>
  ${count ? html`<${Table} label=${t('History')} rows=${changes} name=${c => c.entry.id} columns=${[
    { head: t('Time'), cell: c => time(c.entry.lastModifiedTime) },
    { head: t('Change'), cell: c => kindOf(c.entry) },
    { head: t('Lines'), cell: ({ lines }) => html`<span><span class="added">+${number(lines.added)}</span> <span class="removed">−${number(lines.removed)}</span></span>` },
    { head: t('Operator'), cell: c => author(c.entry) },
    { head: t('Actions'), cell: c => html`<div class="actions"><button onClick=${() => showChange(key, config, c)}>${t('Show diff')}</button>
      ${c.before && mayWriteConfig(key) && html`<${ActionButton} run=${() => rollBack(key, config, c)}>${operation(c.entry) === 'D' ? t('Restore…') : t('Roll back…')}<//>`}</div>` },
  ]} /><${Pagination} count=${count} size=${size} />` : html`<p class="muted">${t('No history yet.')}</p>`}
  <p><a href=${link('compare', { group: key.group, name: key.dataId })}>${t('Compare versions or namespaces')}</a></p>`

const showChange = (key, config, { entry, before, after }) => openDialog({
  title: `${key.dataId}: ${kindOf(entry)}`, text: `${time(entry.lastModifiedTime)}, ${author(entry)}`, wide: true,
  body: html`<${Diff} before=${before?.content} after=${after?.content} format=${formatOf(config, key.dataId)} />`,
})

// rollBack publishes the content from before a change.
async function rollBack(key, config, { entry, before, laterCount }) {
  // Only the v2 API has the entry's format.
  const format = await get('v2/cs/history', { dataId: key.dataId, group: key.group, namespaceId: key.tenant, nid: entry.id })
    .then(({ data }) => JSON.parse(data.extInfo).type).catch(() => null)
  const values = { what: key.dataId, time: time(entry.lastModifiedTime) }, deleted = operation(entry) === 'D'
  return reviewPublish({
    key, base: config, version: before, format: format || null, appName: config ? null : before.appName, action: deleted ? t('Restore') : t('Roll back'),
    title: deleted ? t('Restore {what}?', values) : t('Roll back {what} to before {time}?', values),
    note: laterCount > 0 && t('Later changes that are also undone: {n}', { n: number(laterCount) }),
  })
}
