// The overview's alerts, most urgent first.
import { html, Badge } from './ui.js'
import { link } from './router.js'
import { t, number, time } from './i18n.js'
import { get } from './api.js'
import { getAsAdmin, isAdmin } from './access.js'
import { namespaceId, namespaceLabel } from './namespace.js'
import { translateMessage } from './server-texts.js'
import { Outage } from './outage.js'
import { getSwitches, overrideWarning, switchWarnings } from './switches.js'
import { upgradeAlerts } from './upgrade.js'

// loadAlerts fetches the data for Alerts.
export async function loadAlerts(signal) {
  const [summary, { data: nodes }, rejections, switches] = await Promise.all([
    get('v1/console/troubles', {}, signal),
    get('v1/core/cluster/nodes', {}, signal),
    getAsAdmin('v1/auth/refusals', signal, { data: [] }),
    getSwitches(signal),
  ])
  return { ...summary.data, nodes, rejections: rejections.data, switches, statusOverride: switches.overriddenServerStatus }
}

const maxNamed = 5 // items named per kind of alert

function conditionText({ node, kind, since }) {
  switch (kind) {
    case 'cpu':
      return t('{node} has been overloaded since {time}: requests have to wait.', { node, time: time(since) })
    case 'memory':
      return t('{node} has been overloaded since {time}: memory is short.', { node, time: time(since) })
    default:
      return `${node}: ${kind}`
  }
}

// conditionAlerts has one alert for the database, which all nodes share.
function conditionAlerts(conditions) {
  const has = kind => conditions.some(c => c.kind === kind)
  return [
    has('database-restoring') &&
      t('The database is being restored. Nodes serve their copy of it, and may reject changes.'),
    has('database-vanished') &&
      t('Many configurations have vanished from the database. Nodes still serve them; run nactor doctor.'),
    ...conditions.filter(c => !c.kind.startsWith('database-') && c.kind !== 'certificate').map(conditionText),
  ]
    .filter(Boolean)
    .map(text => ({ kind: 'bad', text, to: link('timeline', { kind: 'node,upgrade' }) }))
}

// certificateAlerts has one alert for the nodes that share a certificate.
function certificateAlerts(conditions) {
  const all = conditions.filter(c => c.kind === 'certificate')
  return [...new Set(all.map(c => c.expires))].map(at => {
    const values = {
      nodes: all
        .filter(c => c.expires === at)
        .map(c => c.node)
        .join(', '),
      time: time(at),
    }
    return new Date(at) > Date.now()
      ? {
          kind: 'warn',
          text: t('The TLS certificate of {nodes} expires on {time}. Replace its files; no restart is needed.', values),
        }
      : {
          kind: 'bad',
          text: t('The TLS certificate of {nodes} expired on {time}. Replace its files; no restart is needed.', values),
        }
  })
}

const named = (page, namespace, group, name) => ({
  to: link(page, { ns: namespaceId(namespace), group, name }),
  text: namespaceId(namespace) ? `${name} (${namespaceLabel(namespace)})` : name,
})

const waiting = ({ count, configs }, text) =>
  count
    ? [
        {
          kind: 'warn',
          text,
          names: configs.slice(0, maxNamed).map(c => named('config', c.tenant, c.group, c.dataId)),
          to: link('rollouts'),
        },
      ]
    : []

const statusAlerts = status =>
  status ? [{ kind: status === 'UP' ? 'warn' : 'bad', text: overrideWarning(status), to: link('switches') }] : []

function offlineAlerts(hosts) {
  if (!hosts?.count) return []
  const text = t('Hosts with offline instances ({n}):', { n: number(hosts.count) })
  const names = hosts.ips.slice(0, maxNamed).map(ip => ({ text: ip, to: link('client', { name: ip }) }))
  return [{ kind: 'warn', text, names, to: link('clients', { offline: 'true' }) }]
}

// alertsOf returns a list of {kind, text, names, to}. names links to the affected services, and to
// links to the full list.
export function alertsOf({
  services,
  serviceCount,
  withoutHealthyCount,
  withoutConsumersCount,
  savesChanges,
  nodes,
  rejections,
  nodeConditions,
  pausedRollouts,
  proposals,
  offlineHosts,
  switches,
  statusOverride,
  upgrade,
}) {
  const down = services.filter(s => !s.availableInstanceCount && !s.outage),
    degraded = services.filter(s => s.availableInstanceCount)
  const ns = s => namespaceId(s.namespaceId)
  const names = list => list.slice(0, maxNamed).map(s => named('service', s.namespaceId, s.groupName, s.name))
  const all = (list, health) => list.length > 0 && link('services', { ns: ns(list[0]), health })
  const withProblem = nodes.filter(n => ['UP', 'STARTING'].includes(n.state) && n.extendInfo.problem),
    unavailable = nodes.filter(n => n.state !== 'UP' && !withProblem.includes(n))
  return [
    ...statusAlerts(statusOverride),
    ...(savesChanges
      ? []
      : [
          {
            kind: 'bad',
            text: t(
              'This node cannot persist changes: its database is unavailable or its disk is full. See its log for details.',
            ),
            to: link('nodes'),
          },
        ]),
    ...unavailable.map(n => ({
      kind: 'bad',
      text: t('{node} is unavailable: {state}', { node: n.address, state: n.state }),
      to: link('nodes'),
    })),
    ...withProblem.map(n => ({
      kind: n.state === 'UP' ? 'warn' : 'bad',
      text: translateMessage(n.extendInfo.problem),
      to: link('nodes'),
    })),
    ...conditionAlerts(nodeConditions),
    ...switchWarnings(switches).map(text => ({ kind: 'warn', text, to: isAdmin() && link('switches') })),
    ...upgradeAlerts(upgrade),
    ...certificateAlerts(nodeConditions),
    ...waiting(pausedRollouts, t('Paused rollouts: {n}', { n: number(pausedRollouts.count) })),
    ...(withoutConsumersCount
      ? [
          {
            kind: 'warn',
            text: t('Services with no available instances: {n}', { n: number(withoutConsumersCount) }),
            names: names(down),
            to: all(down, 'none'),
          },
        ]
      : []),
    ...(serviceCount > withoutHealthyCount
      ? [
          {
            kind: 'warn',
            text: t('Services with unhealthy instances: {n}', { n: number(serviceCount - withoutHealthyCount) }),
            names: names(degraded),
            to: all(degraded, 'unhealthy'),
          },
        ]
      : []),
    ...offlineAlerts(offlineHosts),
    ...waiting(proposals, t('Proposals that wait for a review: {n}', { n: number(proposals.count) })),
    ...rejections.slice(0, maxNamed).map(r => ({
      kind: 'warn',
      text: t('Rejected requests from {who} ({n}×): {why}', {
        who: [r.username, r.address].filter(Boolean).join(', '),
        n: number(r.count),
        why: translateMessage(r.reason),
      }),
      to: link('users'),
    })),
  ]
}

const kinds = () => ({ bad: t('critical'), warn: t('warning') })

// Outages shows the latest ones, and links to all if there are more.
const Outages = ({ outages, outageCount, outagesByNamespace }) => html`
  ${
    outageCount > maxNamed &&
    html`<div class="outage"><p><${Badge} kind="bad">${t('outage')}<//> <b>${t(
      'Services with an outage: {n}. The latest are below.',
      { n: number(outageCount) },
    )}</b></p>
    <div class="elsewhere">${Object.entries(outagesByNamespace).map(
      ([id, count]) =>
        html`<a class="button" href=${link('services', { ns: namespaceId(id), health: 'outage' })}>
          ${namespaceLabel(id)} <b>${number(count)}</b></a>`,
    )}</div></div>`
  }
  ${outages
    .slice(0, maxNamed)
    .map(s => html`<${Outage} key=${`${s.namespaceId} ${s.groupName} ${s.name}`} of=${s} />`)}`

const allClear = unchecked => unchecked > 0
  ? t('All nodes are up, and no instance is known to be unhealthy. Instances that are not checked: {n}', { n: number(unchecked) })
  : t('All nodes are up and all instances are healthy.')

export function Alerts({ of }) {
  const list = alertsOf(of)
  return html`<section class="alerts" aria-labelledby="alerts"><h2 id="alerts">${t('Alerts')}</h2>
    <${Outages} ...${of} />
    ${
      list.length
        ? html`<ul>${list.map(
            x => html`<li key=${x.text}><${Badge} kind=${x.kind}>${kinds()[x.kind]}<//>
      <span>${x.text} ${x.names?.map((n, i) => html`${i > 0 && ', '}<a href=${n.to}>${n.text}</a>`)}</span>
      ${x.to && html`<a class="button" href=${x.to} aria-label="${t('Details')}: ${x.text}">${t('Details')}</a>`}</li>`,
          )}</ul>`
        : !of.outageCount &&
          html`<p class="all-clear">
            <${Badge} kind="ok">${t('OK')}<//> ${allClear(of.uncheckedInstanceCount)}</p>`
    }
    ${
      of.missingNodes.length > 0 &&
      html`<p class="muted">${t(
        'An outage can be missed if its only consumers use these nodes, which did not respond: {nodes}',
        { nodes: of.missingNodes.join(', ') },
      )}</p>`
    }</section>`
}
