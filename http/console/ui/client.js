// Client details: its registered instances, subscriptions and watched configs.
import { html, Table, Badge } from './ui.js'
import { link } from './router.js'
import { t } from './i18n.js'
import { get } from './api.js'
import { namespaceId, Namespace } from './namespace.js'
import { RecentEvents } from './events.js'

export const title = ({ name }) => name ?? t('Client')
export const parentPage = 'clients'
export const pollInterval = 10_000

export const load = async ({ name }, signal) => (await get('v1/console/client', { ip: name }, signal)).data

const service = { head: t('Service'), cell: s => html`<a href=${link('service', { ns: namespaceId(s.namespace), group: s.group, name: s.serviceName })}>${s.serviceName}</a>` }
const group = { head: t('Group'), cell: s => s.group }
const namespace = { head: t('Namespace'), cell: s => html`<${Namespace} id=${s.namespace ?? s.tenant} />` }

export const Section = ({ head, rows, none, name, columns }) => html`<h2>${head}</h2>${rows.length
  ? html`<${Table} label=${head} rows=${rows} name=${name} columns=${columns} />` : html`<p class="muted">${none}</p>`}`

export const view = ({ registered, subscribed, listens }, { name }) => html`
  <${Section} head=${t('Watched configurations')} rows=${listens} name=${c => c.tenant + c.group + c.dataId} none=${t('No watched configurations that you have permission to view.')} columns=${[
    { head: t('Data ID'), cell: c => html`<a href=${link('config', { ns: c.tenant, group: c.group, name: c.dataId })}>${c.dataId}</a>` }, group, namespace,
    { head: t('Status'), cell: c => c.latest ? html`<${Badge} kind="ok">${t('up to date')}<//>` : html`<${Badge} kind="warn">${t('out of date')}<//>` }]} />
  <${Section} head=${t('Subscriptions')} rows=${subscribed} name=${s => s.namespace + s.group + s.serviceName} none=${t('No subscriptions that you have permission to view.')} columns=${[service, group, namespace]} />
  <${Section} head=${t('Registered instances')} rows=${registered} name=${s => s.namespace + s.group + s.serviceName + s.port} none=${t('No instances that you have permission to view.')} columns=${[
    service, group, namespace, { head: t('Port'), number: true, cell: s => s.port },
    { head: t('Status'), cell: s => s.healthy ? html`<${Badge} kind="ok">${t('healthy')}<//>` : html`<${Badge} kind="bad">${t('unhealthy')}<//>` }]} />
  <${RecentEvents} filter=${{ ip: name }} />`
