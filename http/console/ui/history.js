// A config's history. An entry has the content before an update or a deletion, and that after a creation.
import { html, Table, Badge } from './ui.js'
import { Pagination, pageSize as chosenSize, loadPage } from './paging.js'
import { link } from './router.js'
import { openDialog, ActionButton } from './form.js'
import { t, time, number } from './i18n.js'
import { get, UserError } from './api.js'
import { mayWriteConfig } from './access.js'
import { Diff, formatOf, loadCodeMirror } from './editor.js'
import { getConfig, getReleases, reviewPublish } from './publish.js'
import { namespaceId } from './namespace.js'
import { foldRollouts, mergeRows, getVersions } from './history-rollouts.js'
import { State, reasonText, listRollouts, isOpen } from './rollout.js'
import { WithRollbacks, isEventOf } from './history-rollbacks.js'

const path = 'v1/cs/history'
const size = 10

const cache = new Map() // entries never change, and the page is polled
async function cached(key, load) {
  const id = JSON.stringify(key)
  if (cache.has(id)) return cache.get(id)
  const value = await load()
  if (cache.size >= Math.max(20 * size, 3 * chosenSize(size))) cache.clear()
  cache.set(id, value)
  return value
}

export const listHistory = (key, pageNo, pageSize, signal) =>
  get(path, { ...key, search: 'accurate', pageNo, pageSize }, signal)
export const getEntry = (key, id, signal) => cached([key, id], () => get(path, { ...key, nid: id }, signal))
export const operation = entry => entry.opType?.trim()
export const author = entry => [entry.srcUser, entry.srcIp].filter(Boolean).join(', ')

// grayName returns 'beta' or 'tag_NAME' for an entry of a gray release, and '' for one of the config.
export const grayName = entry => (entry.publishType === 'gray' ? entry.grayName || '?' : '')
const releaseOf = (entry, releases) => releases.find(r => (r.tag ? `tag_${r.tag}` : 'beta') === grayName(entry))

// listNewest lists the newest n entries.
async function listNewest(key, n, signal) {
  const pageSize = Math.min(n, 500)
  const items = []
  for (let pageNo = 1; ; pageNo++) {
    const { pageItems, totalCount } = await listHistory(key, pageNo, pageSize, signal)
    items.push(...pageItems)
    if (items.length >= n || pageItems.length < pageSize) return { items: items.slice(0, n), count: totalCount }
  }
}

// mainAfter returns the config as it was after an item. items lists the entries from the newest one on.
function mainAfter(key, config, items, item, signal) {
  const next = items.slice(0, items.indexOf(item)).findLast(e => !grayName(e))
  return !next ? config : operation(next) === 'I' ? null : getEntry(key, next.id, signal)
}

// loadChange returns an item's entry with the versions before and after it, or null if it has been pruned
// meanwhile. from and to are what its clients had: outside of a gray release, that is the config.
async function loadChange(key, config, releases, items, item, signal) {
  const entry = await getEntry(key, item.id, signal)
  if (!entry) return null
  const later = items.slice(0, items.indexOf(item)).filter(e => grayName(e) === grayName(entry))
  const current = grayName(entry) ? releaseOf(entry, releases) : config
  const result = () => (later.length ? getEntry(key, later.at(-1).id, signal) : current)
  const [before, after] = { I: [null, entry], D: [entry, null] }[operation(entry)] ?? [entry, await result()]
  const main = grayName(entry) && !(before && after) ? await mainAfter(key, config, items, item, signal) : null
  return {
    id: entry.id,
    entry,
    gray: grayName(entry),
    before,
    after,
    from: before ?? main,
    to: after ?? main,
    current,
    laterCount: later.length,
    time: entry.lastModifiedTime,
    by: author(entry),
  }
}

// loadRollout is loadChange for the row of a rollout. Only one that was promoted can be rolled back.
async function loadRollout(key, config, releases, items, { item, time, record, release, promotion }, signal) {
  const promoted = promotion ? await loadChange(key, config, releases, items, promotion, signal) : null
  const first = release?.at(-1)
  const [from, to] = promoted
    ? [promoted.from, promoted.to]
    : release
      ? await Promise.all([mainAfter(key, config, items, first, signal), getEntry(key, first.id, signal)])
      : await cached([record.id, record.state], () => getVersions(key, record, signal))
  const by = first && operation(first) === 'I' ? author(first) : (record?.user ?? promoted?.by ?? '')
  return {
    ...promoted,
    id: item?.id ?? record.id,
    rollout: record ?? { state: promoted && 'finished' },
    from,
    to,
    time,
    by,
  }
}

// loadRows returns at least n rows if there are that many, and the number of all, which may be too high.
async function loadRows(key, config, rollouts, n, signal) {
  for (let limit = 3 * n; ; limit *= 3) {
    const { items, count } = await listNewest(key, limit, signal)
    const complete = items.length < limit
    const rows = mergeRows(
      items,
      await foldRollouts(
        items,
        complete,
        rollouts,
        e => getEntry(key, e.id, signal),
        e => mainAfter(key, config, items, e, signal),
      ),
    )
    if (complete || rows.length > n) return { items, rows, count: rows.length + Math.max(count - items.length, 0) }
  }
}

// loadHistory returns a page of changes, each with its count of changed lines.
export const loadHistory = (key, config, releases, rollouts, signal) =>
  loadPage(size, page => loadChanges(key, config, releases, rollouts, page, signal))

async function loadChanges(key, config, releases, rollouts, { pageNo: page, pageSize: perPage }, signal) {
  const [{ items, rows, count }, { countLines }] = await Promise.all([
    loadRows(key, config, rollouts, page * perPage, signal),
    loadCodeMirror(),
  ])
  const shown = rows.slice((page - 1) * perPage, page * perPage)
  await Promise.all(shown.map(({ item }) => item && getEntry(key, item.id, signal))) // fills the cache
  const changes = []
  for (const row of shown) {
    const change = await (row.record || row.release
      ? loadRollout(key, config, releases, items, row, signal)
      : loadChange(key, config, releases, items, row.item, signal))
    if (!change) continue
    const { from, to, rollout } = change
    const known = !rollout || (from && to)
    changes.push({
      ...change,
      lines:
        known && (await cached([from?.md5, to?.md5], () => countLines(from?.content ?? '', to?.content ?? ''))),
    })
  }
  return { changes, count }
}

function kindOf({ entry, gray: name, before, rollback }) {
  if (rollback && before) return name ? t('gray release {name} rolled back', { name }) : t('rolled back')
  if (rollback) return name ? t('gray release {name} restored', { name }) : t('restored')
  const kinds = name
    ? {
        I: t('gray release {name} started', { name }),
        U: t('gray release {name} updated', { name }),
        D: t('gray release {name} stopped', { name }),
      }
    : { I: t('created'), U: t('updated'), D: t('deleted') }
  return kinds[operation(entry)] ?? entry.opType
}

const Outcome = ({ of: r }) => html`
  <div>
    <span>${t('Rollout')} </span>
    ${r.state ? html`<${State} of=${r} />` : html`<${Badge} kind="warn">${t('not published')}<//>`}
    ${r.reason && html`
      <br />
      <small>${reasonText(r.reason)}</small>
    `}
  </div>
`

const changeTable = (key, config, changes) => html`
  <${Table}
    label=${t('History')}
    rows=${changes}
    name=${c => c.id}
    columns=${[
      { head: t('Time'), cell: c => time(c.time) },
      { head: t('Change'), cell: c => (c.rollout ? html`<${Outcome} of=${c.rollout} />` : kindOf(c)) },
      {
        head: t('Lines'),
        cell: ({ lines }) =>
          lines ? html`
            <span>
              <span class="added">+${number(lines.added)}</span>${' '}
              <span class="removed">−${number(lines.removed)}</span>
            </span>
          ` : (
            '–'
          ),
      },
      { head: t('Operator'), cell: c => c.by },
      {
        head: t('Actions'),
        cell: c => html`
          <div class="actions">
            ${c.lines && html`<button onClick=${() => showChange(key, config, c)}>${t('Show diff')}</button>`}
            ${c.before && mayWriteConfig(key) && html`
              <${ActionButton} run=${() => rollBack(key, config, c)}>
                ${operation(c.entry) === 'D' ? t('Restore…') : t('Roll back…')}
              <//>
            `}
          </div>
        `,
      },
    ]}
  />
`

export const History = ({ of: key, config, changes, count }) => html`
  <h2>${t('History')}</h2>
  ${count ? html`
    <${WithRollbacks} of=${key} changes=${changes} view=${marked => changeTable(key, config, marked)} />
    <${Pagination} count=${count} size=${size} />
  ` : html`
    <p class="muted">${t('No history yet.')}</p>
  `}
  <p>
    <a href=${link('compare', { group: key.group, name: key.dataId })}>${t('Compare versions or namespaces')}</a>
  </p>
`

const showChange = (key, config, c) =>
  openDialog({
    title: `${key.dataId}: ${c.rollout ? t('Rollout') : kindOf(c)}`,
    ns: key.tenant,
    text: [time(c.time), c.by].filter(Boolean).join(', '),
    wide: true,
    body: html`
      ${c.rollout && html`<${Outcome} of=${c.rollout} />`}
      <${Diff}
        before=${c.from?.content}
        after=${c.to?.content}
        format=${formatOf(config, key.dataId)}
        labels=${c.rollout && [t('Before'), t('New version')]}
      />
    `,
  })

const keyOf = event => ({ dataId: event.dataId, group: event.group, tenant: namespaceId(event.namespace) })

// showChangeOf shows the diff of a config event.
export async function showChangeOf(event) {
  const { key, config, change } = await findChange(event)
  showChange(key, config, { ...change, rollback: event.cause === 'rollback' })
}

// mayUndo reports whether an event is an update of a config's main content that the user may write.
export const mayUndo = event =>
  Boolean(event.md5 && event.previousMd5) &&
  event.md5 !== event.previousMd5 &&
  !event.gray &&
  mayWriteConfig(keyOf(event))

// undoChangeOf offers to roll back such an update, or says why it does not.
export async function undoChangeOf(event) {
  const { key, config, releases, change } = await findChange(event)
  const refuse = text => openDialog({ title: key.dataId, ns: key.tenant, text })
  if (change.laterCount > 0) {
    return refuse(t('This configuration has changed again since. To roll it back, use its history.'))
  }
  const rollouts = await listRollouts(key).catch(error => (error.status ? [] : Promise.reject(error))) // there are none while Java nodes store the configs
  if (releases.some(r => r.rollout) || rollouts.some(r => isOpen(r) && r.state !== 'proposed')) {
    return refuse(t('A rollout of this configuration is under way. Abort it first, or let it finish.'))
  }
  const reviewed = `${config.modifyTime},${releases.find(r => !r.tag)?.lastModified ?? 0}`
  const done = () => openDialog({ title: t('{what} was rolled back', { what: key.dataId }), ns: key.tenant })
  return rollBack(key, config, change, { reviewed, done })
}

// findChange returns the change of a config event. Events do not name their history entry, so it looks
// among those nearest in time for one with the same checksums.
async function findChange(event) {
  const key = keyOf(event)
  const [config, releases, { items }] = await Promise.all([getConfig(key), getReleases(key), listNewest(key, 2000)])
  const distance = entry => Math.abs(new Date(entry.lastModifiedTime) - new Date(event.time))
  const candidates = items
    .filter(e => grayName(e) === (event.gray ?? '').replace('/', '_'))
    .sort((a, b) => distance(a) - distance(b))
  for (const item of candidates.slice(0, 20)) {
    const change = await loadChange(key, config, releases, items, item)
    if (change && isEventOf(change, event)) return { key, config, releases, change }
  }
  throw new UserError(t('The history no longer has this change.'))
}

function parseJSON(text) {
  try {
    return JSON.parse(text) ?? {}
  } catch {
    return {} // entries of old releases have none
  }
}

// attributesOf returns the parameters that restore an entry's attributes. One that the entry omits is
// cleared only if the entry is complete; otherwise it may not have been recorded.
function attributesOf(entry, info) {
  const omitted = entry.extInfoComplete ? '' : null
  const names = { desc: 'c_desc', config_tags: 'config_tags', use: 'c_use', effect: 'effect', schema: 'c_schema' }
  return Object.fromEntries(Object.entries(names).map(([param, field]) => [param, info[field] ?? omitted]))
}

// grayTarget returns the clients that got the gray release of an entry.
function grayTarget(entry, info) {
  const name = grayName(entry)
  const betaIps = parseJSON(info.gray_rule).expr
  if (name === 'beta' && betaIps) return { betaIps, tag: '' }
  if (/^tag_./.test(name)) return { tag: name.slice('tag_'.length) }
  throw new UserError(t('The history does not say which clients got this gray release.'))
}

// rollBack publishes the version from before a change: that of a gray release, for its clients only.
function rollBack(key, config, { entry, before, current, laterCount }, more) {
  const info = parseJSON(entry.extInfo)
  const gray = grayName(entry)
  const deleted = operation(entry) === 'D'
  const values = {
    what: gray ? `${key.dataId} (${t('gray release')} ${gray})` : key.dataId,
    time: time(entry.lastModifiedTime),
  }
  return reviewPublish({
    key,
    base: current ?? config,
    version: before,
    appName: before.appName ?? '',
    action: deleted ? t('Restore') : t('Roll back'),
    headers: { 'Nactor-Cause': 'rollback' },
    newLabel: deleted ? t('Restored version') : t('After the rollback'),
    ...more,
    ...(gray
      ? { to: grayTarget(entry, info), chooseTarget: true }
      : { format: info.type || null, attributes: attributesOf(entry, info) }),
    title: deleted ? t('Restore {what}?', values) : t('Roll back {what} to before {time}?', values),
    note: laterCount > 0 && t('Later changes that are also undone: {n}', { n: number(laterCount) }),
  })
}
