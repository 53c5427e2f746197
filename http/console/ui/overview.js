// The overview: alerts, and the cluster's current figures with charts of the last hour.
import { html, Badge } from './ui.js'
import { link } from './router.js'
import { t, number } from './i18n.js'
import { get, nullIfUnavailable } from './api.js'
import { NoServices } from './services.js'
import { Chart } from './chart.js'
import { Alerts, loadAlerts, alertsOf } from './alerts.js'
import { shownState } from './nodes.js'
import { stage } from './upgrade.js'

export const title = () => t('Overview')

export async function load(_, signal) {
  const [{ data }, alerts, upgrade] = await Promise.all([get('v1/console/figures/cluster', {}, signal), loadAlerts(signal), nullIfUnavailable(get('v1/ns/upgrade/ops/explain', {}, signal))])
  return { ...data, alerts: { ...alerts, upgrade }, upgrade }
}

export function view({ figures, filtered, subscribersEstimated, missingNodes, alerts, upgrade }) {
  const now = figures.at(-1), unavailable = alerts.nodes.filter(n => shownState(n, alerts.statusOverride) !== 'UP').length
  const times = figures.map(f => f.at)
  const chart = (title, value, unit) => html`<${Chart} title=${title} times=${times} values=${figures.map(value)} unit=${unit} />`
  const progress = upgrade?.progress
  const upgradeHint = { during: t('The cluster is serving from the 1.X data model.'), after: t('The cluster has switched to 2.0 and can still be rolled back.') }[upgrade && stage(upgrade)]
  return html`
    ${now.services + now.configurations + alerts.outageCount > 0 || alertsOf(alerts).length > 0 ? html`<${Alerts} of=${alerts} />` : html`<${NoServices} />`}
    <dl class="tiles">
      <${Tile} name=${t('Services')} value=${now.services} to="services">${alerts.outageCount > 0 && html`<${Badge} kind="bad">${t('{n} unavailable', { n: number(alerts.outageCount) })}<//>`}<//>
      <${Tile} name=${t('Instances')} value=${now.instances} to="services">${alerts.unhealthyInstanceCount > 0 && html`<${Badge} kind="warn">${t('{n} unhealthy', { n: number(alerts.unhealthyInstanceCount) })}<//>`}
        ${alerts.uncheckedInstanceCount > 0 && html`<${Badge} kind="warn">${t('{n} not checked', { n: number(alerts.uncheckedInstanceCount) })}<//>`}<//>
      <${Tile} name=${t('Configurations')} value=${now.configurations} to="configs" />
      ${!filtered && html`<${Tile} name=${t('Subscriptions')} value=${now.subscribers}>${subscribersEstimated && html`<${Badge}>${t('estimated')}<//>`}<//>`}
      <${Tile} name=${t('Nodes')} value=${alerts.nodes.length - unavailable} to="nodes">${unavailable > 0 && html`<${Badge} kind="bad">${t('{n} unavailable', { n: unavailable })}<//>`}<//>
    </dl>
    ${missingNodes.length > 0 && html`<p class="note">${t('Subscribers, clients and load do not include these nodes, which sent no figures: {nodes}', { nodes: missingNodes.join(', ') })}</p>`}
    ${upgradeHint && html`<p class="hint">${upgradeHint} ${progress?.next && t('{n} of {all} nodes are replaced.', { n: progress.replaced, all: progress.nodes.length })} <a href=${link('upgrade')}>${t('View next steps')}</a></p>`}
    <div class="charts">
      ${!filtered && chart(t('Instances'), f => f.instances)}
      ${chart(t('Heartbeats per second'), f => f.beatsPerSecond)}
      ${chart(t('Requests per second'), f => f.requestsPerSecond)}
      ${chart(t('Connections of 2.x clients'), f => f.connections)}
      ${chart(t('Push latency'), f => f.pushesPerSecond > 0 ? f.pushMillis : null, ' ms')}
      ${chart(t('CPU usage (% of one core)'), f => f.cpuCores * 100, ' %')}
    </div>
    <p class="muted">${filtered ? t('The totals count what you may read. The charts show the load of the whole cluster in up to the last hour.') : t('All figures count the whole cluster. The charts cover up to the last hour.')}</p>`
}

const Tile = ({ name, value, to, children }) => html`<div><dt>${to ? html`<a href=${link(to)}>${name}</a>` : name}</dt><dd>${number(value)} ${children}</dd></div>`
