// A service's instance list, with single and bulk actions.
import { html, Badge, CheckboxFilter, Pagination } from './ui.js'
import { openDialog, ActionButton } from './form.js'
import { Selection } from './selection.js'
import { Client } from './clients.js'
import { Metadata, metadataField, readMetadata } from './metadata.js'
import { t } from './i18n.js'
import { send, forEachConcurrently } from './api.js'

export const size = 50

const address = i => `${i.ip}:${i.port}`

// Instances shows one page of instances. If clusters is true, it adds a cluster column.
export const Instances = ({ of: key, list, count, clusters }) => html`
  <div class="filters"><${CheckboxFilter} name="sick" label=${t('Unhealthy only')} /></div>
  ${count ? html`<${Selection} key=${JSON.stringify(key)} label=${t('Instances')} rows=${list} name=${i => i.instanceId + i.ephemeral} rowLabel=${address} columns=${[
    { head: t('Address'), cell: i => html`<${Client} ip=${i.ip}>${address(i)}<//>` },
    { head: t('Status'), cell: i => html`${i.healthy ? html`<${Badge} kind="ok">${t('healthy')}<//>` : html`<${Badge} kind="bad">${t('unhealthy')}<//>`}
      ${!i.enabled && html` <${Badge} kind="warn">${t('offline')}<//>`}` },
    ...clusters ? [{ head: t('Cluster'), cell: i => i.clusterName }] : [],
    { head: t('Weight'), number: true, cell: i => i.weight },
    { head: t('Type'), cell: i => i.ephemeral ? t('ephemeral') : t('persistent') },
    { head: t('Metadata'), cell: i => html`<${Metadata} of=${i.metadata} />` },
    { head: t('Actions'), cell: i => html`<div class="actions"><button onClick=${() => edit(key, i)}>${t('Edit')}</button>
      <${ActionButton} run=${() => change(key, i, { enabled: !i.enabled })}>${i.enabled ? t('Take offline') : t('Bring online')}<//>
      ${!i.ephemeral && html`<button onClick=${() => remove(key, i)}>${t('Remove')}</button>`}</div>` },
  ]} actions=${(selected, clear) => [[false, t('Take offline')], [true, t('Bring online')]].map(([enabled, text]) => html`<${ActionButton} run=${async () => {
    await forEachConcurrently(selected, i => change(key, i, { enabled }))
    clear()
  }}>${text}<//>`)} /><${Pagination} count=${count} size=${size} />` : html`<p class="muted">${t('No instances found.')}</p>`}`

const change = (key, i, changes) => send('PATCH', 'v1/ns/instance', { ...key, ip: i.ip, port: i.port, clusterName: i.clusterName, ...changes })

const edit = (key, i) => openDialog({
  title: address(i), action: t('Save'),
  fields: [{ name: 'weight', label: t('Weight'), type: 'number', min: 0, max: 10000, step: 'any', value: i.weight, hint: t('Relative share of requests that clients send to this instance. 0 means no traffic.') }, metadataField(i.metadata)],
  run: ({ weight, metadata }) => change(key, i, { weight, metadata: readMetadata(metadata) }),
})

const remove = (key, i) => openDialog({
  title: t('Remove {what}?', { what: address(i) }), text: t('Clients stop using this instance until it is registered again.'), action: t('Remove'), danger: true,
  run: () => send('DELETE', 'v1/ns/instance', { ...key, ip: i.ip, port: i.port, clusterName: i.clusterName, ephemeral: false }),
})
