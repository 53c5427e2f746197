// Service details: instances, clusters and subscribers.
import { html, Table } from './ui.js'
import { loadPage } from './paging.js'
import { link } from './router.js'
import { openDialog } from './form.js'
import { t } from './i18n.js'
import { get, send } from './api.js'
import { mayWriteService } from './access.js'
import { unlessChanged } from './conflict.js'
import { Namespace, NamespaceLine } from './namespace.js'
import { Health, getHealth, getSubscribers } from './service-health.js'
import { Metadata, metadataField, readMetadata } from './metadata.js'
import { Instances, KeptDrains, size } from './instances.js'
import { Clusters } from './clusters.js'
import { Client } from './clients.js'
import { Outage } from './outage.js'
import { RecentEvents } from './events.js'
import { Examples, serviceExamples } from './examples.js'

export const title = ({ name }) => name ?? t('Service')
export const parentPage = 'services'

const keyOf = ({ ns = '', group, name }) => ({ namespaceId: ns, groupName: group, serviceName: name })

// An unknown service is no error: an empty one is removed, and its events say why. It can still have an outage.
export async function load(query, signal) {
  const unlessUnknown = promise => promise.catch(error => (error.notFound ? null : Promise.reject(error)))
  const [service, health] = await Promise.all(
    [loadService(query, signal), getHealth(keyOf(query), signal)].map(unlessUnknown),
  )
  return { ...(health && service), health }
}

async function loadService(query, signal) {
  const key = keyOf(query)
  const filter = { clusterName: query.cluster ?? '', health: query.sick ? 'unhealthy' : null, contains: query.q }
  const [{ service, clusters }, { list, count, in1xMode, kept }, subscribers] = await Promise.all([
    get('v1/ns/catalog/service', key, signal),
    loadPage(size, page => get('v1/ns/catalog/instances', { ...key, ...filter, ...page, withOverrides: true }, signal)),
    getSubscribers(key, signal),
  ])
  return { service, clusters, list, count, in1xMode, kept, ...subscribers }
}

export function view({ service, clusters, list, count, in1xMode, kept, health, subscribers, more }, query) {
  const key = keyOf(query),
    { cluster = '' } = query,
    several = clusters?.length > 1
  const events = html`<${RecentEvents}
    filter=${{ namespace: query.ns || 'public', group: query.group, service: query.name }} />`
  const outage = health?.outage && html`<${Outage} of=${health} />`
  if (!service && outage)
    return html`${outage}${
      mayWriteService(key) &&
      html`<p class="actions"><button onClick=${() => remove(key)}>${t('Delete service')}</button></p>`
    }${events}`
  if (!service)
    return html`<${NamespaceLine} id=${query.ns} />
      <p class="note">${t('This service does not exist, or no longer does.')}</p>${events}`
  const tab = (name, text) =>
    html`<a href=${link('service', { ...query, cluster: name, page: '' })}
      aria-current=${name === cluster && 'true'}>${text}</a>`
  return html`${outage}
    <dl class="properties"><div><dt>${t('Health')}</dt><dd><${Health} ...${health} /></dd></div>
      <div><dt>${t('Group')}</dt><dd>${service.groupName}</dd></div>
      <div><dt>${t('Namespace')}</dt><dd><${Namespace} id=${query.ns} /></dd></div>
      <div><dt>${t('Protect threshold')}</dt><dd>${service.protectThreshold}</dd></div>
      <div><dt>${t('Metadata')}</dt><dd><${Metadata} of=${service.metadata} /></dd></div></dl>
    ${
      mayWriteService(key) &&
      html`<p class="actions"><button onClick=${() => edit(key, service)}>${t('Edit service')}</button>
      <button onClick=${() => remove(key, kept)}>${t('Delete service')}</button></p>`
    }
    <${Examples} key=${JSON.stringify(key)} of=${serviceExamples(query.ns ?? '', query.group, query.name)} />
    <h2>${t('Instances')}</h2>
    ${
      several &&
      html`<nav class="tabs" aria-label=${t('Clusters')}>
      ${tab('', t('All clusters'))}${clusters.map(c => tab(c.name, c.name))}</nav>`
    }
    <${Instances} of=${key} list=${list} count=${count} in1xMode=${in1xMode} health=${health} clusters=${several && !cluster} />
    ${kept && html`<${KeptDrains} list=${kept} text=${t('These drained instances are not running. They stay offline when they return.')} />`}
    ${clusters.length > 0 && html`<${Clusters} of=${key} list=${clusters} />`}
    <h2>${t('Subscribers')}</h2>
    ${
      subscribers.length
        ? html`<${Table} label=${t('Subscribers')} rows=${subscribers}
          name=${s => s.addrStr + s.agent + s.app} columns=${[
            { head: t('Address'), cell: s => html`<${Client} ip=${s.addrStr.replace(/:\d+$/, '')}>${s.addrStr}<//>` },
            { head: t('Client'), cell: s => s.agent },
            { head: t('Application'), cell: s => s.app },
          ]} />`
        : html`<p class="muted">${t('This service has no subscribers.')}</p>`
    }
    <p class="muted">${t('Clients that poll without subscribing are not listed.')}</p>
    ${more && html`<p class="muted">${t('Only the first subscribers are listed.')}</p>`}
    ${events}`
}

const edit = (key, s) =>
  openDialog({
    title: s.name,
    ns: key.namespaceId,
    action: t('Save'),
    fields: [
      {
        name: 'protectThreshold',
        label: t('Protect threshold'),
        type: 'number',
        min: 0,
        max: 1,
        step: 'any',
        value: s.protectThreshold,
        hint: t(
          'When the ratio of healthy instances drops to this value, clients receive all instances so that the healthy ones are not overloaded. At 0, that happens only if none is healthy.',
        ),
      },
      metadataField(s.metadata),
    ],
    run: unlessChanged(
      s,
      async () => (await get('v1/ns/catalog/service', key)).service,
      ({ protectThreshold, metadata }) =>
        send('PUT', 'v1/ns/service', {
          ...key,
          protectThreshold,
          metadata: readMetadata(metadata),
          selector: JSON.stringify(s.selector),
        }),
    ),
  })

const remove = (key, kept) =>
  openDialog({
    title: t('Delete {what}?', { what: key.serviceName }),
    ns: key.namespaceId,
    text: t('Only a service with no instances can be deleted. Its metadata and settings are deleted with it.'),
    body: kept && html`<${KeptDrains} list=${kept} text=${t('This ends the drains of these instances. They are online when they return.')} />`,
    action: t('Delete'),
    danger: true,
    run: async () => {
      await send('DELETE', 'v1/ns/service', key)
      location.hash = link('services')
    },
  })
