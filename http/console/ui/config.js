// Config details: metadata, content, listeners and history.
import { html, Table, Badge } from './ui.js'
import { link } from './router.js'
import { openDialog, ActionButton } from './form.js'
import { t, time } from './i18n.js'
import { get, send } from './api.js'
import { path } from './configs.js'
import { Draft, getConfig, publish } from './draft.js'
import { formats, formatOf } from './editor.js'
import { Diff } from './diff.js'
import { Client } from './clients.js'
import { Examples, configExamples } from './examples.js'

export const title = ({ name }) => name ?? t('Configuration')
export const parentPage = 'configs'

const keyOf = ({ ns, group, name }) => ({ dataId: name, group, tenant: ns ?? '' })

export async function load(query, signal) {
  const key = keyOf(query)
  const [config, releases, listeners, history] = await Promise.all([
    getConfig(key, signal), get(`${path}/releases`, key, signal), get(`${path}/listener`, key, signal),
    get('v1/cs/history', { ...key, search: 'accurate', pageNo: 1, pageSize: 20 }, signal)])
  return { config, releases: releases.data, listeners: Object.entries(listeners.lisentersGroupkeyStatus ?? {}), history: history.pageItems }
}

export function view({ config, releases, listeners, history }, query) {
  const key = keyOf(query)
  const property = (name, value) => value && html`<div><dt>${name}</dt><dd>${value}</dd></div>`
  const listenerStatus = md5 => md5 === config?.md5 ? html`<${Badge} kind="ok">${t('up to date')}<//>`
    : releases.some(r => r.md5 === md5) ? html`<${Badge} kind="ok">${t('gray release')}<//>` : html`<${Badge} kind="warn">${t('out of date')}<//>`
  return html`
    <dl class="properties">${property(t('Group'), query.group)}${property(t('Namespace'), query.ns ?? 'public')}${property(t('Application'), config?.appName)}
      ${property(t('Tags'), config?.configTags?.split(',').join(', '))}${property(t('Description'), config?.desc)}${!config && property(t('Status'), t('not published yet'))}</dl>
    ${config && html`<p class="actions"><${ActionButton} run=${() => editMetadata(key)}>${t('Edit details')}<//><button onClick=${() => remove(key)}>${t('Delete')}</button></p>`}
    <${Draft} key=${JSON.stringify(key)} of=${key} config=${config} releases=${releases} />
    <${Examples} key=${`examples ${JSON.stringify(key)}`} of=${configExamples(key.tenant, key.group, key.dataId)} />
    <h2>${t('Listeners')}</h2>
    ${listeners.length ? html`<${Table} label=${t('Listeners')} rows=${listeners} name=${([ip]) => ip} columns=${[
      { head: t('Address'), cell: ([ip]) => html`<${Client} ip=${ip} />` },
      { head: t('Status'), cell: ([, md5]) => listenerStatus(md5) }]} />`
      : html`<p class="muted">${t('No clients are listening to this configuration.')}</p>`}
    <h2>${t('History')}</h2>
    ${history.length ? html`<${Table} label=${t('History')} rows=${history} name=${h => h.id} columns=${[
      { head: t('Time'), cell: h => time(h.lastModifiedTime) },
      { head: t('Change'), cell: h => ({ I: t('created'), U: t('updated'), D: t('deleted') })[h.opType.trim()] ?? h.opType },
      { head: t('Operator'), cell: h => [h.srcUser, h.srcIp].filter(Boolean).join(', ') },
      { head: t('Actions'), cell: h => html`<${ActionButton} run=${() => rollBack(key, h)}>${h.opType.trim() === 'U' ? t('View previous version') : t('View content')}<//>` }]} />`
      : html`<p class="muted">${t('No history yet.')}</p>`}`
}

// editMetadata edits a config's metadata. It resends the current content, because the API updates both
// in one request.
async function editMetadata(key) {
  const current = await getConfig(key)
  openDialog({
    title: key.dataId, action: t('Save'),
    fields: [{ name: 'type', label: t('Format'), options: formats.map(f => ({ value: f, label: f })), value: formatOf(current, key.dataId) },
      { name: 'appName', label: t('Application'), value: current.appName, optional: true, maxlength: 128 },
      { name: 'config_tags', label: t('Tags'), value: current.configTags, optional: true, hint: t('Up to five comma-separated tags, used for search.') },
      { name: 'desc', label: t('Description'), value: current.desc, optional: true, maxlength: 128 }],
    run: values => send('POST', path, { ...key, content: current.content, encryptedDataKey: current.encryptedDataKey, ...values }, undefined, { casMd5: current.md5 }),
  })
}

const remove = key => openDialog({
  title: t('Delete {what}?', { what: key.dataId }), danger: true, action: t('Delete'), text: t('Clients can no longer read this configuration. Its content remains in the history.'),
  run: async () => {
    await send('DELETE', path, key)
    location.hash = link('configs')
  },
})

// rollBack shows the diff between the current content and a history entry, and republishes the entry
// on confirmation.
async function rollBack(key, { id }) {
  const [old, current] = await Promise.all([get('v1/cs/history', { ...key, nid: id }), getConfig(key)])
  openDialog({
    title: t('Roll back to this version?'), action: t('Roll back'), wide: true,
    body: html`<${Diff} before=${current?.content ?? ''} after=${old.content} />`,
    run: () => publish(key, old, formatOf(current, key.dataId)),
  })
}
