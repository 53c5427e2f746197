// The naming clients of all nodes, listed by IP address.
import { html, Table, Filter, CheckboxFilter, Badge, trimmed } from './ui.js'
import { Pagination, loadPage } from './paging.js'
import { link } from './router.js'
import { t, number } from './i18n.js'
import { get } from './api.js'
import { hostOf, isIP } from './addresses.js'

const size = 50

export const title = () => t('Clients')
export const pollInterval = 10_000

const searchedHost = query => hostOf(trimmed(query).q ?? '')

export const load = (query, signal) =>
  loadPage(size, async page => (await get('v1/console/clients', { ip: searchedHost(query), offline: query.offline, ...page }, signal)).data)

// Client links to the details of the client at an IP address.
export const Client = ({ ip, children }) =>
  html`<a class="code" href=${link('client', { name: ip })}>${children ?? ip}</a>`

// Incomplete warns that the clients of a node are missing.
export const Incomplete = () =>
  html`<p class="note" role="status">${t('A node did not report all of its clients, so subscriptions and listeners may be missing.')}</p>`

const address = ({ ip, offline }) => html`<span><${Client} ip=${ip} />${' '}
  ${offline > 0 && html`<${Badge} kind="warn">${t('{n} offline', { n: number(offline) })}<//>`}</span>`

const watchLink = ip => isIP(ip) && html`<a href=${link('client', { name: ip })}>${t('View configurations watched by {ip}', { ip })}</a>`

export const view = ({ count, clients, incomplete }, query) => html`
  ${incomplete && html`<${Incomplete} />`}
  <p>${t('Clients that register instances or subscribe to services. To find a client that only reads configurations, enter its full IP address.')}</p>
  <div class="filters"><${Filter} name="q" label=${t('Address')} />
    <${CheckboxFilter} name="offline" label=${t('Offline only')} /></div>
  ${
    count
      ? html`<${Table} label=${t('Clients')} rows=${clients} name=${c => c.ip} columns=${[
          { head: t('Address'), cell: address },
          { head: t('Client'), cell: c => c.agent || '–' },
          { head: t('Application'), cell: c => c.app || '–' },
          { head: t('Instances'), number: true, cell: c => number(c.registered) },
          { head: t('Subscriptions'), number: true, cell: c => number(c.subscribed) },
        ]} /><p class="muted">${t('Total: {count}', { count: number(count) })}</p>
          <${Pagination} count=${count} size=${size} />`
      : html`<p>${t('No matching client has registered an instance or subscribed to a service.')} ${watchLink(searchedHost(query))}</p>`
  }`
