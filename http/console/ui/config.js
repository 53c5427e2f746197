// One configuration: what is said about it, its text, who has it, and what it was before.
import { html, Table, Badge } from './ui.js'
import { link } from './address.js'
import { ask, Act } from './form.js'
import { t, time } from './language.js'
import { get, send } from './api.js'
import { path } from './configs.js'
import { Draft, read, publish } from './draft.js'
import { formats, formatOf } from './editor.js'
import { Difference } from './difference.js'
import { Client } from './clients.js'
import { Examples, configExamples } from './examples.js'

export const title = ({ name }) => name ?? t('Configuration')
export const below = 'configs'

const keyOf = ({ ns, group, name }) => ({ dataId: name, group, tenant: ns ?? '' })

export async function load(query, signal) {
  const key = keyOf(query)
  const [config, releases, listeners, history] = await Promise.all([
    read(key, signal), get(`${path}/releases`, key, signal), get(`${path}/listener`, key, signal),
    get('v1/cs/history', { ...key, search: 'accurate', pageNo: 1, pageSize: 20 }, signal)])
  return { config, releases: releases.data, listeners: Object.entries(listeners.lisentersGroupkeyStatus ?? {}), history: history.pageItems }
}

export function view({ config, releases, listeners, history }, query) {
  const key = keyOf(query)
  const fact = (name, value) => value && html`<div><dt>${name}</dt><dd>${value}</dd></div>`
  const has = md5 => md5 === config?.md5 ? html`<${Badge} kind="ok">${t('up to date')}<//>`
    : releases.some(r => r.md5 === md5) ? html`<${Badge} kind="ok">${t('gray release')}<//>` : html`<${Badge} kind="warn">${t('out of date')}<//>`
  return html`
    <dl class="facts">${fact(t('Group'), query.group)}${fact(t('Namespace'), query.ns ?? 'public')}${fact(t('Application'), config?.appName)}
      ${fact(t('Tags'), config?.configTags?.split(',').join(', '))}${fact(t('Description'), config?.desc)}${!config && fact(t('Status'), t('not published yet'))}</dl>
    ${config && html`<p class="actions"><${Act} run=${() => describe(key)}>${t('Edit details')}<//><button onClick=${() => remove(key)}>${t('Delete')}</button></p>`}
    <${Draft} key=${JSON.stringify(key)} of=${key} config=${config} releases=${releases} />
    <${Examples} key=${`examples ${JSON.stringify(key)}`} of=${configExamples(key.tenant, key.group, key.dataId)} />
    <h2>${t('Listeners')}</h2>
    ${listeners.length ? html`<${Table} label=${t('Listeners')} rows=${listeners} name=${([ip]) => ip} columns=${[
      { head: t('Address'), cell: ([ip]) => html`<${Client} ip=${ip} />` },
      { head: t('Status'), cell: ([, md5]) => has(md5) }]} />`
      : html`<p class="quiet">${t('No clients are listening to this configuration.')}</p>`}
    <h2>${t('History')}</h2>
    ${history.length ? html`<${Table} label=${t('History')} rows=${history} name=${h => h.id} columns=${[
      { head: t('Time'), cell: h => time(h.lastModifiedTime) },
      { head: t('Change'), cell: h => ({ I: t('created'), U: t('updated'), D: t('deleted') })[h.opType.trim()] ?? h.opType },
      { head: t('Operator'), cell: h => [h.srcUser, h.srcIp].filter(Boolean).join(', ') },
      { head: t('Actions'), cell: h => html`<${Act} run=${() => restore(key, h)}>${h.opType.trim() === 'U' ? t('View previous version') : t('View content')}<//>` }]} />`
      : html`<p class="quiet">${t('No history yet.')}</p>`}`
}

// describe changes what is said about a configuration, and sends the present text along: the server has one request for both.
async function describe(key) {
  const now = await read(key)
  ask({
    title: key.dataId, action: t('Save'),
    fields: [{ name: 'type', label: t('Format'), options: formats.map(f => ({ value: f, label: f })), value: formatOf(now, key.dataId) },
      { name: 'appName', label: t('Application'), value: now.appName, optional: true, maxlength: 128 },
      { name: 'config_tags', label: t('Tags'), value: now.configTags, optional: true, hint: t('Up to five comma-separated tags, used for search.') },
      { name: 'desc', label: t('Description'), value: now.desc, optional: true, maxlength: 128 }],
    run: values => send('POST', path, { ...key, content: now.content, encryptedDataKey: now.encryptedDataKey, ...values }, undefined, { casMd5: now.md5 }),
  })
}

const remove = key => ask({
  title: t('Delete {what}?', { what: key.dataId }), danger: true, action: t('Delete'), text: t('Clients can no longer read this configuration. Its content remains in the history.'),
  run: async () => {
    await send('DELETE', path, key)
    location.hash = link('configs')
  },
})

// restore shows a text of the history beside the present one, and publishes it again if wished.
async function restore(key, { id }) {
  const [old, now] = await Promise.all([get('v1/cs/history', { ...key, nid: id }), read(key)])
  ask({
    title: t('Roll back to this version?'), action: t('Roll back'), wide: true,
    body: html`<${Difference} before=${now?.content ?? ''} after=${old.content} />`,
    run: () => publish(key, old, formatOf(now, key.dataId)),
  })
}
