// The health of a service as its clients see it, and who these clients are.
import { html, Badge } from './ui.js'
import { t, number, time } from './i18n.js'
import { get } from './api.js'

export const getHealth = async (key, signal) => (await get('v1/ns/catalog/health/service', key, signal)).data

export async function getSubscribers(key, signal, pageSize = 100) {
  const { subscribers, count } = await get('v1/ns/service/subscribers', { ...key, pageNo: 1, pageSize }, signal)
  // The response includes subscribers of every service whose name contains this one.
  return { subscribers: subscribers.filter(s => s.serviceName === `${key.groupName || 'DEFAULT_GROUP'}@@${key.serviceName}`), more: count > subscribers.length }
}

// Healthy does not vouch for what no check has confirmed.
export const Healthy = ({ unchecked }) => unchecked ? html`<${Badge}>${t('assumed healthy')}<//>` : html`<${Badge} kind="ok">${t('healthy')}<//>`

export const NotChecked = () => html`<${Badge} kind="warn">${t('not checked')}<//>`

// Health shows badges. An instance is available if it is healthy, online and has a weight.
export function Health({ ipCount: all, healthyInstanceCount: healthy, offlineInstanceCount: offline, availableInstanceCount: available, protected: isProtected, uncheckedInstanceCount: unchecked, outage }) {
  if (!all && !outage) return html`<${Badge}>${t('empty')}<//>`
  return html`<span>${outage ? html`<${Badge} kind="bad">${t('outage')}<//> <small>${t('since {time}', { time: time(outage.since) })}</small> `
    : !available && html`<${Badge} kind="warn">${t('unavailable')}<//>`}${available > 0 && healthy === all && html`<${Healthy} unchecked=${unchecked > 0} />`}
    ${healthy < all && html`<${Badge} kind="warn">${t('{n} unhealthy', { n: number(all - healthy) })}<//>`}
    ${offline > 0 && html`<${Badge}>${t('{n} offline', { n: number(offline) })}<//>`}
    ${unchecked > 0 && html`<${Badge} kind="warn">${t('{n} not checked', { n: number(unchecked) })}<//>`}
    ${isProtected && html`<${Badge} kind="warn">${t('protect threshold reached')}<//>`}</span>`
}
