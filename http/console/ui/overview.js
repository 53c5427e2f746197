// What is wrong, and what this node does: in numbers, and over the last hour.
import { html, Command, Empty, Badge } from './ui.js'
import { link } from './address.js'
import { t, number } from './language.js'
import { get, known } from './api.js'
import { example } from './services.js'
import { Chart } from './chart.js'
import { Troubles, findTroubles, troublesOf } from './troubles.js'
import { stage } from './upgrade.js'

export const title = () => t('Overview')

export async function load(_, signal) {
  const [figures, troubles, upgrade] = await Promise.all([get('v1/console/figures', {}, signal), findTroubles(signal), known(get('v1/ns/upgrade/ops/explain', {}, signal))])
  return { figures: apart(figures.data), troubles, upgrade }
}

// apart leaves out what is so close to the next point that a rate between them would say nothing.
const apart = list => list.filter((f, i) => i === 0 || i === list.length - 1 || list[i + 1].at - f.at > 5000)

export function view({ figures, troubles, upgrade }) {
  const now = figures.at(-1), away = troubles.nodes.filter(n => n.state !== 'UP').length
  // A point of each two figures that follow each other.
  const steps = value => figures.slice(1).map((b, i) => ({ at: b.at, value: Math.max(0, value(b, figures[i])) }))
  const rate = name => steps((b, a) => (b[name] - a[name]) / (b.at - a.at) * 1000)
  const level = name => figures.map(f => ({ at: f.at, value: f[name] }))
  const comesNext = { during: t('The cluster is serving from the 1.X data model.'), after: t('The cluster has switched to 2.0 and can still be rolled back.') }[upgrade && stage(upgrade)]
  return html`
    ${now.services + now.configurations > 0 || troublesOf(troubles).length > 0 ? html`<${Troubles} of=${troubles} />` : html`<${Empty} title=${t('No services registered yet')}>
      <p>${t('Clients register their services at startup. To register a test instance manually:')}</p>
      <${Command}>${example()}<//><//>`}
    <dl class="tiles">
      <${Tile} name=${t('Services')} value=${now.services} to="services" />
      <${Tile} name=${t('Instances')} value=${now.instances} to="services">${troubles.unhealthyInstanceCount > 0 && html`<${Badge} kind="warn">${t('{n} unhealthy', { n: number(troubles.unhealthyInstanceCount) })}<//>`}<//>
      <${Tile} name=${t('Configurations')} value=${now.configurations} to="configs" />
      <${Tile} name=${t('Subscribers')} value=${now.subscribers} />
      <${Tile} name=${t('Nodes')} value=${troubles.nodes.length - away} to="nodes">${away > 0 && html`<${Badge} kind="bad">${t('{n} unavailable', { n: away })}<//>`}<//>
    </dl>
    ${comesNext && html`<p class="hint">${comesNext} <a href=${link('upgrade')}>${t('View next steps')}</a></p>`}
    <div class="charts">
      <${Chart} title=${t('Instances')} points=${level('instances')} />
      <${Chart} title=${t('Heartbeats per second')} points=${rate('beats')} />
      <${Chart} title=${t('Requests per second')} points=${rate('requests')} />
      <${Chart} title=${t('Connected clients')} points=${level('connections')} />
      <${Chart} title=${t('Push latency')} unit=" ms" points=${steps((b, a) => b.pushes > a.pushes ? (b.pushSeconds - a.pushSeconds) / (b.pushes - a.pushes) * 1000 : 0)} />
      <${Chart} title=${t('CPU usage (% of one core)')} unit=" %" points=${steps((b, a) => (b.cpuSeconds - a.cpuSeconds) / (b.at - a.at) * 100_000)} />
    </div>
    <p class="quiet">${t('The charts cover this node only, for up to the last hour.')}</p>`
}

const Tile = ({ name, value, to, children }) => html`<div><dt>${to ? html`<a href=${link(to)}>${name}</a>` : name}</dt><dd>${number(value)} ${children}</dd></div>`
