// Taking a host offline in all its services, and bringing it back.
import { html, Badge } from './ui.js'
import { openDialog } from './form.js'
import { t, number } from './i18n.js'
import { get, send, mapConcurrently, needsRelease, reported, UserError } from './api.js'
import { namespaceLabel } from './namespace.js'

const getHost = async address => (await needsRelease(get('v1/ns/catalog/host', { address }))).data
const paramsOf = i => ({
  namespaceId: i.namespace,
  groupName: i.group,
  serviceName: i.serviceName,
  ip: i.ip,
  port: i.port,
  clusterName: i.clusterName,
  ephemeral: i.ephemeral,
})
const id = i => JSON.stringify(paramsOf(i))
const isLast = i => i.writable && i.last

const List = ({ label, instances }) =>
  html`<ul class="names drain" tabindex="0" aria-label=${label}>${instances.map(
    i => html`<li>
  ${i.serviceName} ${isLast(i) && html`<${Badge} kind="bad">${t('last available instance')}<//>`}<br />
  <small>${[
    namespaceLabel(i.namespace),
    i.group,
    i.clusterName !== 'DEFAULT' && i.clusterName,
    `${t('Port')} ${i.port}`,
    i.failure,
  ]
    .filter(Boolean)
    .join(' · ')}</small></li>`,
  )}</ul>`

function Plan({ host, instances, enabled }) {
  const changing = instances.filter(i => i.writable).sort((a, b) => b.last - a.last)
  const denied = instances.filter(i => !i.writable)
  const head = enabled
    ? t('Instances to bring online: {n}', { n: number(changing.length) })
    : t('Instances to take offline: {n}', { n: number(changing.length) })
  const deniedHead = t('Unchanged, because you may not write them: {n}', { n: number(denied.length) })
  return html`<h3>${head}</h3>${changing.length > 0 && html`<${List} label=${head} instances=${changing} />`}
    ${denied.length > 0 && html`<h3>${deniedHead}</h3><${List} label=${deniedHead} instances=${denied} />`}
    <p class="muted">${
      enabled
        ? t('This includes instances that were offline before the drain.')
        : t(
            'Services that the host registers later are not covered. An instance is online again if it returns after its override has expired, by default 60 s after it has gone.',
          )
    }
      ${' '}${host.filtered && t('Services that you may not read are neither listed nor changed.')}</p>
    ${
      host.in1xMode &&
      !enabled &&
      html`<p class="note">${t('The cluster is in 1.X mode: an instance is online as soon as it registers again.')}</p>`
    }
    ${
      changing.some(isLast) &&
      html`<label class="note consent"><input type="checkbox" required />
      ${t('Also take the last available instances offline. Calls to their services will fail.')}</label>`
    }`
}

// apply goes on after a failure, and then throws an error that names what is left.
async function apply(instances, enabled) {
  const left = []
  await mapConcurrently(instances, i =>
    send('PATCH', 'v1/ns/instance', { ...paramsOf(i), enabled }).catch(error =>
      left.push({ ...i, failure: reported(error).message }),
    ),
  )
  if (left.length === 0) return
  const message = t('Instances that are left: {n} of {all}. Try again to change them.', {
    n: number(left.length),
    all: number(instances.length),
  })
  throw Object.assign(new UserError(message), { details: html`<${List} label=${message} instances=${left} />` })
}

// reviewHost lists the instances of a host that would become enabled or not, and changes them on confirmation.
export async function reviewHost(ip, enabled) {
  const shown = await getHost(ip)
  const pending = (host, ns) => host.instances.filter(i => i.enabled !== enabled && (!ns || i.namespace === ns))
  const changing = (host, ns) => pending(host, ns).filter(i => i.writable)
  const namespaces = [...new Set(changing(shown).map(i => i.namespace))].map(ns => ({
    value: ns,
    label: namespaceLabel(ns),
  }))
  openDialog({
    title: enabled ? t('Bring {what} online?', { what: ip }) : t('Drain {what}?', { what: ip }),
    fields:
      namespaces.length > 1
        ? [
            {
              name: 'ns',
              label: t('Namespace'),
              value: '',
              options: [{ value: '', label: t('All namespaces') }, ...namespaces],
            },
          ]
        : [],
    summary: ({ ns }) => html`<${Plan} key=${ns} host=${shown} instances=${pending(shown, ns)} enabled=${enabled} />`,
    action: namespaces.length > 0 && (enabled ? t('Bring online') : t('Take offline')),
    danger: !enabled,
    run: async ({ ns }) => {
      const reviewed = new Map(changing(shown, ns).map(i => [id(i), i]))
      const wasReviewed = i => reviewed.has(id(i)) && (!i.last || reviewed.get(id(i)).last)
      const current = changing(await getHost(ip), ns)
      if (!current.every(wasReviewed)) throw new UserError(t('This list is out of date. Cancel, and review it again.'))
      await apply(current, enabled)
    },
  })
}
