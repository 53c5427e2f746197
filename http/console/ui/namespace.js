// Namespaces are shown by name. URLs and the API have their IDs, and '' or 'public' for the default.
import { html } from './ui.js'
import { link } from './router.js'
import { t, number } from './i18n.js'
import { get } from './api.js'

let known = [] // as last reported by the server

export async function loadNamespaces(signal) {
  known = (await get('v1/console/namespaces', {}, signal)).data
}

// namespaces returns the namespaces in which the user has a permission, starting with public.
export const namespaces = () => known

// namespaceId returns an ID as it appears in URLs.
export const namespaceId = id => id === 'public' ? '' : id ?? ''

// namespaceName falls back to the ID: clients may use a namespace that was never created.
export const namespaceName = id => known.find(n => n.namespace === namespaceId(id))?.namespaceShowName?.trim() || id || 'public'

// namespaceLabel is for plain text. It has the ID only if several namespaces share the name.
export function namespaceLabel(id) {
  const name = namespaceName(id), ambiguous = known.some(n => n.namespaceShowName === name && n.namespace !== namespaceId(id))
  return ambiguous && namespaceId(id) ? `${name} (${id})` : name
}

export const namespaceOptions = (list = known) => list.map(n => ({ value: n.namespace, label: namespaceLabel(n.namespace) }))

// NamespaceId shows the ID, unless it is also the name.
export const NamespaceId = ({ id }) => namespaceId(id) !== '' && namespaceName(id) !== id && html`<small class="code id">${id}</small>`

export const Namespace = ({ id }) => html`<span class="namespace">${namespaceName(id)} <${NamespaceId} id=${id} /></span>`

export const NamespaceLine = ({ id }) => html`<p class="scope"><span class="muted">${t('Namespace')}</span> <${Namespace} id=${id} /></p>`

// getUsage returns {namespace, serviceCount, configCount} for the namespaces in which the user may read something.
export const getUsage = async signal => (await get('v1/console/namespaces/usage', {}, signal)).data

// findElsewhere returns the namespaces other than ns whose usage has a count in field, largest first.
export const findElsewhere = async (ns, field, signal) => (await getUsage(signal))
  .filter(u => u[field] > 0 && u.namespace !== namespaceId(ns)).map(u => ({ id: u.namespace, count: u[field] })).sort((a, b) => b.count - a.count)

// Elsewhere links from an empty list to the same page in the namespaces that findElsewhere returned.
export const Elsewhere = ({ page, list }) => html`<p>${t('Other namespaces have some:')}</p>
  <ul class="elsewhere">${list.map(({ id, count }) => html`<li><a class="button" href=${link(page, { ns: id })}>${namespaceLabel(id)} <b>${number(count)}</b></a></li>`)}</ul>`
