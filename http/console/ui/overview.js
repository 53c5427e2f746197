// The overview: alerts, and this node's current metrics with charts of the last hour.
import { html, Command, Empty, Badge } from './ui.js'
import { link } from './router.js'
import { t, number } from './i18n.js'
import { get, nullIfUnavailable } from './api.js'
import { example } from './services.js'
import { Chart } from './chart.js'
import { Alerts, loadAlerts, alertsOf } from './alerts.js'
import { stage } from './upgrade.js'

export const title = () => t('Overview')

export async function load(_, signal) {
  const [samples, alerts, upgrade] = await Promise.all([get('v1/console/figures', {}, signal), loadAlerts(signal), nullIfUnavailable(get('v1/ns/upgrade/ops/explain', {}, signal))])
  return { samples: dropCloseSamples(samples.data), alerts, upgrade }
}

// dropCloseSamples drops samples that are too close to the next one to give a meaningful rate.
const dropCloseSamples = list => list.filter((f, i) => i === 0 || i === list.length - 1 || list[i + 1].at - f.at > 5000)

export function view({ samples, alerts, upgrade }) {
  const now = samples.at(-1), unavailable = alerts.nodes.filter(n => n.state !== 'UP').length
  // One point for each pair of consecutive samples.
  const steps = value => samples.slice(1).map((b, i) => ({ at: b.at, value: Math.max(0, value(b, samples[i])) }))
  const rate = name => steps((b, a) => (b[name] - a[name]) / (b.at - a.at) * 1000)
  const gauge = name => samples.map(f => ({ at: f.at, value: f[name] }))
  const upgradeHint = { during: t('The cluster is serving from the 1.X data model.'), after: t('The cluster has switched to 2.0 and can still be rolled back.') }[upgrade && stage(upgrade)]
  return html`
    ${now.services + now.configurations > 0 || alertsOf(alerts).length > 0 ? html`<${Alerts} of=${alerts} />` : html`<${Empty} title=${t('No services registered yet')}>
      <p>${t('Clients register their services at startup. To register a test instance manually:')}</p>
      <${Command}>${example()}<//><//>`}
    <dl class="tiles">
      <${Tile} name=${t('Services')} value=${now.services} to="services" />
      <${Tile} name=${t('Instances')} value=${now.instances} to="services">${alerts.unhealthyInstanceCount > 0 && html`<${Badge} kind="warn">${t('{n} unhealthy', { n: number(alerts.unhealthyInstanceCount) })}<//>`}<//>
      <${Tile} name=${t('Configurations')} value=${now.configurations} to="configs" />
      <${Tile} name=${t('Subscribers')} value=${now.subscribers} />
      <${Tile} name=${t('Nodes')} value=${alerts.nodes.length - unavailable} to="nodes">${unavailable > 0 && html`<${Badge} kind="bad">${t('{n} unavailable', { n: unavailable })}<//>`}<//>
    </dl>
    ${upgradeHint && html`<p class="hint">${upgradeHint} <a href=${link('upgrade')}>${t('View next steps')}</a></p>`}
    <div class="charts">
      <${Chart} title=${t('Instances')} points=${gauge('instances')} />
      <${Chart} title=${t('Heartbeats per second')} points=${rate('beats')} />
      <${Chart} title=${t('Requests per second')} points=${rate('requests')} />
      <${Chart} title=${t('Connected clients')} points=${gauge('connections')} />
      <${Chart} title=${t('Push latency')} unit=" ms" points=${steps((b, a) => b.pushes > a.pushes ? (b.pushSeconds - a.pushSeconds) / (b.pushes - a.pushes) * 1000 : 0)} />
      <${Chart} title=${t('CPU usage (% of one core)')} unit=" %" points=${steps((b, a) => (b.cpuSeconds - a.cpuSeconds) / (b.at - a.at) * 100_000)} />
    </div>
    <p class="muted">${t('The charts cover this node only, for up to the last hour.')}</p>`
}

const Tile = ({ name, value, to, children }) => html`<div><dt>${to ? html`<a href=${link(to)}>${name}</a>` : name}</dt><dd>${number(value)} ${children}</dd></div>`
