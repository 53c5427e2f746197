// Client details: its registered instances, subscriptions and watched configs.
import { html, Table, Badge } from './ui.js'
import { link } from './router.js'
import { t, number } from './i18n.js'
import { get } from './api.js'
import { namespaceId, Namespace } from './namespace.js'
import { RecentEvents } from './events.js'
import { Incomplete } from './clients.js'
import { ActionButton } from './form.js'
import { mayWriteService } from './access.js'
import { Healthy, NotChecked } from './service-health.js'
import { keptUntil } from './override.js'
import { reviewHost, drain, undrain, reset } from './drain.js'

export const title = ({ name }) => name ?? t('Client')
export const parentPage = 'clients'
export const pollInterval = 10_000

export async function load({ name }, signal) {
  const { data } = await get('v1/console/client', { ip: name }, signal)
  const absent = (data.absent ?? []).map(i => ({ ...i, absent: true }))
  return { ...data, registered: [...data.registered, ...absent] }
}

const service = {
  head: t('Service'),
  cell: s =>
    html`<a href=${link('service', { ns: namespaceId(s.namespace), group: s.group, name: s.serviceName })}>
      ${s.serviceName}</a>`,
}
const group = { head: t('Group'), cell: s => s.group }
const namespace = { head: t('Namespace'), cell: s => html`<${Namespace} id=${s.namespace ?? s.tenant} />` }

export const Section = ({ head, rows, none, name, columns }) =>
  html`<h2>${head}</h2>${
    rows.length
      ? html`<${Table} label=${head} rows=${rows} name=${name} columns=${columns} />`
      : html`<p class="muted">${none}</p>`
  }`

const isOffline = i => !i.enabled

const status = i => html`<span>
  ${isOffline(i) && html`<${Badge} kind="warn">${t('offline')}<//>`}
  ${i.healthy && !isOffline(i) && html`<${Healthy} unchecked=${i.unchecked} />`}
  ${!i.healthy && !i.absent && html`<${Badge} kind="bad">${t('unhealthy')}<//>`}
  ${i.unchecked && html`<${NotChecked} />`}
  ${i.absent && html`<${Badge}>${t('not running')}<//>`}
  ${i.overridden && html`<${Badge}>${t('overridden')}<//>`}
  ${i.keptUntil && html`<br /><small>${keptUntil(i)}</small>`}</span>`

function HostActions({ ip, instances }) {
  const writable = instances.filter(i =>
    mayWriteService({ namespaceId: i.namespace, groupName: i.group, serviceName: i.serviceName }),
  )
  const offline = instances.filter(isOffline).length
  if (writable.length + offline === 0) return null
  const button = (action, text) => html`<${ActionButton} run=${() => reviewHost(ip, action())}>${text}<//>`
  const count = t('{n} of {all} offline', { n: number(offline), all: number(instances.length) })
  return html`<div class="actions">
    ${writable.length > 0 && button(drain, t('Drain host…'))}
    ${writable.some(isOffline) && button(undrain, t('Bring host online…'))}
    ${writable.some(i => i.overridden) && button(reset, t('Remove overrides…'))}
    ${offline > 0 && html`<${Badge} kind="warn">${count}<//>`}</div>`
}

export const view = ({ registered, subscribed, listens, incomplete }, { name }) => html`
  ${incomplete && html`<${Incomplete} />`}
  <${HostActions} ip=${name} instances=${registered} />
  <${Section} head=${t('Registered instances')} rows=${registered}
    name=${s => s.namespace + s.group + s.serviceName + s.port}
    none=${t('No instances that you have permission to view.')} columns=${[
      service,
      group,
      namespace,
      { head: t('Port'), number: true, cell: s => s.port },
      { head: t('Status'), cell: status },
    ]} />
  <${Section} head=${t('Watched configurations')} rows=${listens} name=${c => c.tenant + c.group + c.dataId}
    none=${t('No watched configurations that you have permission to view.')} columns=${[
      {
        head: t('Data ID'),
        cell: c => html`<a href=${link('config', { ns: c.tenant, group: c.group, name: c.dataId })}>${c.dataId}</a>`,
      },
      group,
      namespace,
      {
        head: t('Status'),
        cell: c =>
          c.latest
            ? html`<${Badge} kind="ok">${t('up to date')}<//>`
            : html`<${Badge} kind="warn">${t('out of date')}<//>`,
      },
    ]} />
  <${Section} head=${t('Subscriptions')} rows=${subscribed} name=${s => s.namespace + s.group + s.serviceName}
    none=${t('No subscriptions that you have permission to view.')}
      columns=${[service, group, namespace]} />
  <${RecentEvents} filter=${{ ip: name }} />`
