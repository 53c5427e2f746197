// A service's instance list, with single and bulk actions.
import { html, Badge, Filter, CheckboxFilter, Table } from './ui.js'
import { Pagination } from './paging.js'
import { openDialog, ActionButton } from './form.js'
import { Selection } from './selection.js'
import { Client } from './clients.js'
import { Metadata, metadataField, readMetadata } from './metadata.js'
import { t, time, number } from './i18n.js'
import { get, send, mapConcurrently } from './api.js'
import { mayWriteService } from './access.js'
import { unlessChanged } from './conflict.js'
import { getHealth, getSubscribers, Healthy, NotChecked } from './service-health.js'
import { Override, operatorMetadata, removeOverride, keptUntil } from './override.js'

export const size = 50

// address returns ip:port, with an IPv6 address in brackets however it was registered.
export const address = ({ ip, port }) => (ip.includes(':') && !ip.startsWith('[') ? `[${ip}]:${port}` : `${ip}:${port}`)
const id = i => `${i.ip} ${i.port} ${i.clusterName} ${i.ephemeral}`

// Instances shows one page of instances. health explains their status. If clusters is true, it adds a
// cluster column.
export function Instances({ of: key, list, count, health, clusters, in1xMode }) {
  const writable = mayWriteService(key),
    byId = instances => new Map(instances?.map(i => [id(i), i]))
  const failures = byId(health.unhealthyInstances),
    skipped = byId(health.uncheckedInstances)
  const columns = [
    {
      head: t('Address'),
      cell: i => html`<span><${Client} ip=${i.ip}>${address(i)}<//><br /><small>${i.ephemeral ? t('ephemeral') : t('persistent')}</small></span>`,
    },
    {
      head: t('Status'),
      cell: i => html`<${Status} of=${i} failure=${failures.get(id(i))} skipped=${skipped.get(id(i))} />`,
    },
    clusters && { head: t('Cluster'), cell: i => i.clusterName },
    { head: t('Weight'), number: true, cell: i => i.weight },
    { head: t('Metadata'), cell: i => html`<${Metadata} of=${i.metadata} />` },
    list.some(i => i.override) && {
      head: t('Override'),
      cell: i =>
        i.override
          ? html`<div><${Override} of=${i} />
              ${writable && html`<${ActionButton} run=${() => reset(key, i)}>${t('Remove override…')}<//>`}</div>`
          : html`<span class="muted">–</span>`,
    },
    writable && {
      head: t('Actions'),
      cell: i => html`<div class="actions wrap"><button onClick=${() => edit(key, i, in1xMode)}>${t('Edit')}</button>
      <${ActionButton} run=${() => setEnabled(key, [i], !i.enabled)}>
        ${i.enabled ? t('Take offline') : t('Bring online')}<//>
      ${!i.ephemeral && html`<${ActionButton} run=${() => remove(key, i)}>${t('Remove')}<//>`}</div>`,
    },
  ]
  const actions = (selected, clear) =>
    [
      [false, t('Take offline')],
      [true, t('Bring online')],
    ].map(
      ([enabled, text]) => html`<${ActionButton} run=${() => setEnabled(key, selected, enabled, clear)}>${text}<//>`,
    )
  return html`<div class="filters"><${Filter} name="q" label=${t('Address or metadata')} />
    <${CheckboxFilter} name="sick" label=${t('Unhealthy only')} /></div>
    ${
      count
        ? html`<${writable ? Selection : Table} key=${JSON.stringify(key)} label=${t('Instances')} rows=${list}
          name=${id} rowLabel=${address} columns=${columns} actions=${actions} />
      <${Pagination} count=${count} size=${size} />`
        : html`<p class="muted">${t('No instances found.')}</p>`
    }`
}

// KeptDrains lists the instances that have gone, and would return offline.
export const KeptDrains = ({ list, text }) => html`<div class="note"><p>${text}</p>
  <ul class="names" tabindex="0" aria-label=${t('Instances')}>
    ${list.map(i => html`<li><${Client} ip=${i.ip}>${address(i)}<//> <small>${keptUntil(i)}</small></li>`)}</ul></div>`

const skipReasons = () => ({
  'type-none': t('The health check of its cluster is NONE.'),
  'switched-off': t('Health checks are switched off.'),
  'server-host': t('It has a loopback address. To check it, set nactor.check.this-host=true.'),
  'forbidden-address': t('Link-local, multicast and cloud metadata addresses are never checked.'),
})

const Status = ({ of: i, failure, skipped }) => html`<div>
  ${!i.enabled && html`<${Badge} kind="warn">${t('offline')}<//>`}
  ${!i.healthy && html`<${Badge} kind="bad">${t('unhealthy')}<//>`}
  ${i.enabled && i.healthy && html`<${Healthy} unchecked=${skipped} />`}
  ${skipped && html`<${NotChecked} />`}
  ${
    (skipped || !i.healthy) &&
    html`<ul class="muted">
    ${failure?.since && html`<li>${t('since {time}', { time: time(failure.since) })}</li>`}
    <li>${
      skipped ? skipReasons()[skipped.reason] : html`<${Failure} ...${failure} ephemeral=${i.ephemeral} />`
    }</li></ul>`
  }</div>`

const Failure = ({ ephemeral, checkedAt, checkOutput }) =>
  checkOutput
    ? html`${t('last check at {time}:', { time: time(checkedAt) })} <span class="code">${checkOutput}</span>`
    : ephemeral
      ? t('no heartbeat, or its client reported it')
      : t('no failed check: it was registered or marked as unhealthy')

const change = (key, i, changes) =>
  send('PATCH', 'v1/ns/instance', { ...key, ip: i.ip, port: i.port, clusterName: i.clusterName, ...changes })

// currentOf returns the current state of instances.
async function currentOf(key, instances) {
  const { list } = await get('v1/ns/catalog/instances', { ...key, clusterName: '', pageNo: 1, pageSize: 100_000 }),
    ids = new Set(instances.map(id))
  return list.filter(i => ids.has(id(i)))
}

// outageWarning returns a warning if the service has no available instance besides these, or null.
async function outageWarning(key, instances) {
  const [health, current, { subscribers }] = await Promise.all([
    getHealth(key),
    currentOf(key, instances),
    getSubscribers(key, undefined, 100_000),
  ])
  const available = current.filter(i => i.enabled && i.healthy && i.weight > 0).length
  if (available === 0 || available < health.availableInstanceCount) return null
  return html`<p class="note" role="alert">${t('{what} will have no available instance, and calls to it will fail.', { what: key.serviceName })}</p>
    ${subscribers.length > 0 && html`<h3>${t('Subscribers: {n}', { n: number(subscribers.length) })}</h3>
      <ul class="names" tabindex="0" aria-label=${t('Subscribers')}>${subscribers.map(s => html`<li><span class="code">${s.addrStr}</span> ${s.app}</li>`)}</ul>`}
    <p>${t('Clients that poll without subscribing are affected too. They are known only once the service has an outage.')}</p>`
}

// confirmOutage calls run, after a confirmation if it ends the traffic to the last available instances.
async function confirmOutage(key, instances, action, run) {
  const body = await outageWarning(key, instances)
  return body
    ? openDialog({
        title: t('Stop all traffic to {what}?', { what: key.serviceName }),
        ns: key.namespaceId,
        body,
        action,
        danger: true,
        run,
      })
    : run()
}

function setEnabled(key, instances, enabled, done) {
  const run = () => mapConcurrently(instances, i => change(key, i, { enabled })).then(done)
  return enabled ? run() : confirmOutage(key, instances, t('Take offline'), run)
}

const settings = i => i && { weight: i.weight, metadata: i.metadata }

// closest returns which of the instances at an address is i.
const closest = (all, i) => all.find(o => JSON.stringify(o.metadata) === JSON.stringify(i.metadata)) ?? all[0]

// changesOf returns only what was edited, so that the application still decides the rest. In 1.x mode the
// metadata replaces the registered one.
function changesOf(i, values, in1xMode) {
  const changes = {}
  if (Number(values.weight) !== i.weight) changes.weight = values.weight
  if (values.metadata !== metadataField(i.metadata).value) {
    const all = readMetadata(values.metadata)
    changes.metadata = in1xMode ? all : operatorMetadata(i, all)
  }
  return changes
}

const edit = (key, i, in1xMode) =>
  openDialog({
    title: address(i),
    ns: key.namespaceId,
    action: t('Save'),
    fields: [
      {
        name: 'weight',
        label: t('Weight'),
        type: 'number',
        min: 0,
        max: 10000,
        step: 'any',
        value: i.weight,
        hint: t('Relative share of requests that clients send to this instance. 0 means no traffic.'),
      },
      metadataField(i.metadata),
    ],
    run: unlessChanged(
      settings(i),
      async () => settings(closest(await currentOf(key, [i]), i)),
      values => {
        const changes = changesOf(i, values, in1xMode)
        const run = () => change(key, i, changes)
        return Number(values.weight) > 0 ? run() : confirmOutage(key, [i], t('Save'), run)
      },
    ),
  })

async function reset(key, i) {
  const staysAvailable = i.registered.enabled && i.registered.weight > 0
  const warning = staysAvailable ? null : await outageWarning(key, [i])
  openDialog({
    title: t('Remove the override of {what}?', { what: address(i) }),
    ns: key.namespaceId,
    text: t('Clients will get the online state, weight and metadata that the application has registered.'),
    body: html`<${Override} of=${i} />${warning}`,
    action: t('Remove override'),
    danger: Boolean(warning),
    run: () => removeOverride({ ...key, ip: i.ip, port: i.port, clusterName: i.clusterName }),
  })
}

const remove = async (key, i) =>
  openDialog({
    title: t('Remove {what}?', { what: address(i) }),
    ns: key.namespaceId,
    text: t('Clients stop using this instance until it is registered again.'),
    body: await outageWarning(key, [i]),
    action: t('Remove'),
    danger: true,
    run: () =>
      send('DELETE', 'v1/ns/instance', {
        ...key,
        ip: i.ip,
        port: i.port,
        clusterName: i.clusterName,
        ephemeral: false,
      }),
  })
