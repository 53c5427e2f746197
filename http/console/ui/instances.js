// The instances of a service, and what is done with one or several of them.
import { html, Badge, Check, Pages } from './ui.js'
import { ask, Act } from './form.js'
import { Selection } from './selection.js'
import { Client } from './clients.js'
import { Metadata, metadataField, readMetadata } from './metadata.js'
import { t } from './language.js'
import { send, eachOf } from './api.js'

export const size = 50

const address = i => `${i.ip}:${i.port}`

// Instances shows a page of instances; clusters: also to which cluster each belongs.
export const Instances = ({ of: key, list, count, clusters }) => html`
  <div class="filters"><${Check} name="sick" label=${t('Unhealthy only')} /></div>
  ${count ? html`<${Selection} key=${JSON.stringify(key)} label=${t('Instances')} rows=${list} name=${i => i.instanceId + i.ephemeral} called=${address} columns=${[
    { head: t('Address'), cell: i => html`<${Client} ip=${i.ip}>${address(i)}<//>` },
    { head: t('Status'), cell: i => html`${i.healthy ? html`<${Badge} kind="ok">${t('healthy')}<//>` : html`<${Badge} kind="bad">${t('unhealthy')}<//>`}
      ${!i.enabled && html` <${Badge} kind="warn">${t('offline')}<//>`}` },
    ...clusters ? [{ head: t('Cluster'), cell: i => i.clusterName }] : [],
    { head: t('Weight'), number: true, cell: i => i.weight },
    { head: t('Type'), cell: i => i.ephemeral ? t('ephemeral') : t('persistent') },
    { head: t('Metadata'), cell: i => html`<${Metadata} of=${i.metadata} />` },
    { head: t('Actions'), cell: i => html`<div class="actions"><button onClick=${() => edit(key, i)}>${t('Edit')}</button>
      <${Act} run=${() => change(key, i, { enabled: !i.enabled })}>${i.enabled ? t('Take offline') : t('Bring online')}<//>
      ${!i.ephemeral && html`<button onClick=${() => remove(key, i)}>${t('Remove')}</button>`}</div>` },
  ]} actions=${(chosen, clear) => [[false, t('Take offline')], [true, t('Bring online')]].map(([enabled, text]) => html`<${Act} run=${async () => {
    await eachOf(chosen, i => change(key, i, { enabled }))
    clear()
  }}>${text}<//>`)} /><${Pages} count=${count} size=${size} />` : html`<p class="quiet">${t('No instances found.')}</p>`}`

const change = (key, i, what) => send('PATCH', 'v1/ns/instance', { ...key, ip: i.ip, port: i.port, clusterName: i.clusterName, ...what })

const edit = (key, i) => ask({
  title: address(i), action: t('Save'),
  fields: [{ name: 'weight', label: t('Weight'), type: 'number', min: 0, max: 10000, step: 'any', value: i.weight, hint: t('Relative share of requests that clients send to this instance. 0 means no traffic.') }, metadataField(i.metadata)],
  run: ({ weight, metadata }) => change(key, i, { weight, metadata: readMetadata(metadata) }),
})

const remove = (key, i) => ask({
  title: t('Remove {what}?', { what: address(i) }), text: t('Clients stop using this instance until it is registered again.'), action: t('Remove'), danger: true,
  run: () => send('DELETE', 'v1/ns/instance', { ...key, ip: i.ip, port: i.port, clusterName: i.clusterName, ephemeral: false }),
})
