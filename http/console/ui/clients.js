// The clients of services, by address, at whichever node they are.
import { html, Table, Pages, Filter } from './ui.js'
import { link } from './address.js'
import { t, number } from './language.js'
import { get } from './api.js'

const size = 50

export const title = () => t('Clients')
export const pause = 10_000

export const load = async ({ q, page = 1 }, signal) => (await get('v1/console/clients', { ip: q, pageNo: page, pageSize: size }, signal)).data

// Client leads to what the client at an address does.
export const Client = ({ ip, children }) => html`<a class="code" href=${link('client', { name: ip })}>${children ?? ip}</a>`

export const view = ({ count, clients }, { q = '' }) => html`
  <p>${t('Clients that register instances or subscribe to services. To find a client that only reads configurations, enter its full IP address.')}</p>
  <div class="filters"><${Filter} name="q" label=${t('Address')} /></div>
  ${count ? html`<${Table} label=${t('Clients')} rows=${clients} name=${c => c.ip} columns=${[
    { head: t('Address'), cell: c => html`<${Client} ip=${c.ip} />` },
    { head: t('Client'), cell: c => c.agent || '–' },
    { head: t('Application'), cell: c => c.app || '–' },
    { head: t('Instances'), number: true, cell: c => number(c.registered) },
    { head: t('Subscriptions'), number: true, cell: c => number(c.subscribed) },
  ]} /><p class="quiet">${t('Total: {count}', { count: number(count) })}</p><${Pages} count=${count} size=${size} />`
    : html`<p>${t('No matching client has registered an instance or subscribed to a service.')} ${/^[\d.]{7,}$|:/.test(q) && html`<a href=${link('client', { name: q })}>${t('View configurations watched by {ip}', { ip: q })}</a>`}</p>`}`
