// Actor details: a service with both of its data models, a 2.x client, or the upgrade coordinator.
import { html, Table, Badge } from './ui.js'
import { t, number, time } from './i18n.js'
import { get } from './api.js'
import { translateMessage } from './server-texts.js'
import { commonColumns, code, ago, actorLink } from './actors.js'
import { address as addressOf } from './instances.js'
import { getHealth, Healthy } from './service-health.js'
import { sortedByAddress } from './addresses.js'

export const title = ({ name }) => (name === 'cluster' ? t('Upgrade coordinator') : (name ?? t('Actors')))
export const parentPage = 'actors'
export const adminOnly = true

export async function load({ name }, signal) {
  const { data: actor } = await get('v1/core/ops/actors/detail', { identity: name }, signal)
  if (!actor.mode) return actor
  const [namespaceId, groupName, serviceName] = name.split('@@')
  const health = await getHealth({ namespaceId, groupName, serviceName }, signal).catch(error => error.notFound ? null : Promise.reject(error))
  return { ...actor, unchecked: new Set(health?.uncheckedInstances.map(i => `${addressOf(i)} ${i.clusterName}`)) }
}

export const view = a => html`
  <${Properties} list=${[['PID', code(a.pid)], ...commonColumns().map(f => [f.head, f.cell(a)])]} />
  ${a.mode && html`<${Service} ...${a} />`}
  ${a.publications && html`<${Client} ...${a} />`}
  ${a.votes && html`<${Coordinator} ...${a} />`}
`

const Properties = ({ list }) => html`
  <dl class="properties">
    ${list.map(([name, value]) => html`
      <div>
        <dt>${name}</dt>
        <dd>${value}</dd>
      </div>
    `)}
  </dl>
`
const None = () => html`<p class="muted">${t('none')}</p>`
const Rows = table => (table.rows.length ? html`<${Table} ...${table} />` : html`<${None} />`)

const models = { v1: 'v1 (1.X)', v2: 'v2 (2.0)' }
const instanceKey = i => `${i.service} ${i.ip}:${i.port} ${i.cluster} ${i.ephemeral}`
const address = { head: t('Address'), cell: i => code(addressOf(i)) }
const cluster = { head: t('Cluster'), cell: i => i.cluster }
const service = { head: t('Service'), cell: s => actorLink(s.service) }

const Service = a => html`
  <${Properties}
    list=${[
      [t('Serving data model'), models[a.mode]],
      [t('Last heartbeat'), ago(a.lastBeatMillisAgo)],
      [t('Revision'), code(a.revision)],
      [t('Pending double writes'), a.pendingDoubleWrite],
    ]}
  />
  ${Object.entries(models).map(([model, name]) => html`
    <${Model}
      name=${t('Data model {name}', { name })}
      serving=${a.mode === model}
      state=${a[model]}
      unchecked=${a.unchecked}
      count=${a[`${model}Instances`]}
    />
  `)}
`

// Model shows one of a service's two data models.
const Model = ({ name, serving, state, unchecked, count }) => html`
  <h2>${name} ${serving && html`<${Badge} kind="ok">${t('serving')}<//>`}</h2>
  ${state === null ? html`
    <p class="muted">${t('The service does not exist in this data model.')}</p>
  ` : html`
    ${state.instances.length > 0 && html`
      <${Table}
        label=${name}
        rows=${sortedByAddress(state.instances, addressOf)}
        name=${instanceKey}
        columns=${[
          address,
          cluster,
          {
            head: t('Health'),
            cell: i => html`
              <span>
                ${i.healthy
                  ? html`<${Healthy} unchecked=${unchecked.has(`${addressOf(i)} ${i.cluster}`)} />`
                  : html`<${Badge} kind="bad">${t('unhealthy')}<//>`}
                ${!i.enabled && html`<${Badge}>${t('offline')}<//>`}
              </span>
            `,
          },
          { head: t('Type'), cell: i => (i.ephemeral ? t('ephemeral') : t('persistent')) },
          { head: t('Weight'), number: true, cell: i => i.weight },
          { head: t('Client'), cell: i => (i.client ? actorLink(i.client) : '–') },
        ]}
      />
    `}
    <p class="muted">${t('Instances: {n}', { n: number(count) })}</p>
  `}
`

const Client = a => html`
  <${Properties}
    list=${[
      [t('Address'), code(a.address)],
      [t('Version'), a.agent || '–'],
      [t('Application'), a.app || '–'],
    ]}
  />
  <h2>${t('Registered instances')}</h2>
  <${Rows}
    label=${t('Registered instances')}
    rows=${a.publications}
    name=${instanceKey}
    columns=${[service, address, cluster]}
  />
  <h2>${t('Subscriptions')}</h2>
  <${Rows} label=${t('Subscriptions')} rows=${a.subscriptions} name=${s => s.service} columns=${[service]} />
`

// hasVoted reports whether a node's last vote still counts.
const hasVoted = (v, waitsFor) =>
  v.ready !== null && v.status === 'alive' && !waitsFor.some(text => text.startsWith(`${v.node} has not reported`))

const Coordinator = ({ phase, lastDecision: last, votes, waitsFor }) => html`
  <p>${t('Upgrade phase: {phase}', { phase: phases()[phase] ?? phase })}</p>
  <h2>${t('Last decision')}</h2>
  ${last ? html`
    <${Properties}
      list=${[
        [t('Epoch'), last.epoch],
        [t('Serving data model'), models[last.mode]],
        [t('Double write'), last.doubleWrite ? t('on') : t('off')],
        [t('Time'), time(last.decidedAt)],
        [t('Reason'), translateMessage(last.cause)],
      ]}
    />
  ` : html`
    <${None} />
  `}
  <h2>${t('Votes')}</h2>
  <${Rows}
    label=${t('Votes')}
    rows=${sortedByAddress(votes, v => v.node)}
    name=${v => v.node}
    columns=${[
      {
        head: t('Node'),
        cell: v => html`
          <span>${code(v.node)} ${v.status !== 'alive' && html`<${Badge} kind="bad">${v.status}<//>`}</span>
        `,
      },
      { head: t('Version'), cell: v => v.version || '–' },
      {
        head: t('Vote'),
        cell: v =>
          !hasVoted(v, waitsFor) ? html`
            <${Badge}>${t('no vote')}<//>
          ` : html`
            <${Badge} kind=${v.ready ? 'ok' : 'warn'}>${v.ready ? t('ready') : t('not ready')}<//>
          `,
      },
      { head: t('Age'), cell: v => v.age ?? '–' },
      { head: t('Applied epoch'), number: true, cell: v => v.epoch ?? '–' },
      {
        head: t('Waiting for'),
        cell: v =>
          v.reasons.length ? html`
            <ul>
              ${v.reasons.map(r => html`
                <li>${translateMessage(r)}</li>
              `)}
            </ul>
          ` : (
            '–'
          ),
      },
    ]}
  />
  ${waitsFor.map(w => html`
    <p class="muted">${translateMessage(w)}</p>
  `)}
`

const phases = () => ({
  waiting: t('waiting'),
  confirming: t('confirming'),
  committing: t('committing'),
  switching: t('switching'),
  done: t('switched'),
  closed: t('complete'),
})
