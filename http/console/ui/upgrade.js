// The upgrade from 1.X to 2.0: progress, blockers and the next step.
import { html, Table, Badge, AdminOnly } from './ui.js'
import { link } from './router.js'
import { openDialog } from './form.js'
import { t, number } from './i18n.js'
import { get, send } from './api.js'
import { Start, StartOld, Remove, Replace, Downgrade } from './upgrade-commands.js'
import { Steps, Diagram } from './upgrade-diagram.js'
import { namespaceId, Namespace } from './namespace.js'
import { translateMessage } from './server-texts.js'

export const title = () => t('Upgrade')
export const functionMode = 'naming'
export const givesAdvice = true
export const pollInterval = 1000

let counts // fetched rarely, because the server scans all services for it
let countedAt = 0

export async function load(_, signal) {
  const upgrade = await get('v1/ns/upgrade/ops/explain', {}, signal)
  if (upgrade.phase !== 'closed' && Date.now() - countedAt > 15_000) {
    counts = await get('v1/ns/upgrade/ops/metrics', { json: true }, signal)
    countedAt = Date.now()
  }
  return { upgrade, counts }
}

const isV1 = member => /^[01]\./.test(member.version)
const isDown = member => member.status !== 'alive'

// stage returns 'during' while an upgrade is in progress, 'after' once it has switched but can still
// be rolled back, and null otherwise. A cluster that started on 2.X has made at most one decision and
// has nothing to roll back to.
export function stage({ phase, mode, epoch, lead, members, loss }) {
  if (phase === 'closed' || (!lead && epoch < 2 && !members.some(isV1) && !loss?.blocking)) return null
  return mode === 'v2' && !members.some(isV1) ? 'after' : 'during'
}

// upgradeAlerts returns the overview's alerts. An upgrade that is merely under way has none.
export function upgradeAlerts(upgrade) {
  const { blocked, rejectedClients, reason } = upgrade?.progress ?? {}
  const values = { n: number(rejectedClients), why: translateMessage(reason) }
  return [
    rejectedClients > 0 && {
      kind: 'bad',
      text: t('2.X clients are being rejected ({n} in the last minute), because the cluster is in 1.X mode: {why}',
        values),
    },
    blocked && { kind: 'warn', text: t('The switch to 2.0 is blocked: {why}', values) },
  ]
    .filter(Boolean)
    .map(alert => ({ ...alert, to: link('upgrade') }))
}

export function view({ upgrade, counts }) {
  const { members, cause, progress } = upgrade
  if (progress.never1x) return html`<${NoUpgrade} upgrade=${upgrade} />`
  const picture = progress.coordinator && html`<${Steps} progress=${progress} /><${Diagram} upgrade=${upgrade} />`
  if (progress.step === 'complete') {
    return html`${picture}<section class="empty">
      <p><${Badge} kind="ok">${t('complete')}<//>${' '}
        ${t('The cluster has permanently switched to the 2.0 data model.')}</p>
      <p class="muted">${translateMessage(cause)}</p>
    </section>`
  }
  return html`
    <${Warnings} upgrade=${upgrade} />
    ${picture}
    <section class="empty next-step"><${NextStep} upgrade=${upgrade} /></section>
    ${
      upgrade.lead?.by === 'java' &&
      html`<p class="muted">${t('Java nodes own the service data until the last one is replaced. The other nodes replicate it and forward writes to them.')}</p>`
    }
    <${Loss} upgrade=${upgrade} />
    <${Differences} members=${members} />
    ${counts && html`<${Counts} key="counts" counts=${counts} />`}`
}

const Warnings = ({ upgrade }) => upgradeAlerts(upgrade).map(alert => html`<p class="note">${alert.text}</p>`)

// NoUpgrade is the page of a cluster that never had a 1.X node. It too starts in 1.X mode, with double write.
const NoUpgrade = ({ upgrade }) => html`
  <${Warnings} upgrade=${upgrade} />
  <section class="empty">
    <h2>${t('Nothing to upgrade')}</h2>
    <p>${t('All nodes have run as 2.X from the start.')}</p>
    ${
      upgrade.progress.step === 'close' &&
      html`<p>${t('Double write is on, so that 1.X nodes could still join. If none ever will, you can turn it off.')}</p>
        <${TurnOffDoubleWrite} />`
    }
  </section>
  ${upgrade.mode === 'v1' && html`<section class="empty next-step"><${NextStep} upgrade=${upgrade} /></section>`}
  <${Loss} upgrade=${upgrade} />
  <${Differences} members=${upgrade.members} />`

function Counts({ counts }) {
  const heading = t('Data models on this node')
  const rows = [
    { what: t('Services'), v1: counts.serviceCountV1, v2: counts.serviceCountV2 },
    { what: t('Instances'), v1: counts.instanceCountV1, v2: counts.instanceCountV2 },
  ]
  const columns = [
    { head: t('Count'), cell: r => r.what },
    { head: '1.X', number: true, cell: r => number(r.v1) },
    { head: '2.0', number: true, cell: r => number(r.v2) },
  ]
  const pending = number(counts.doubleWriteDelayTaskCount)
  return html`<details>
    <summary>${heading}</summary>
    <${Table} label=${heading} name=${r => r.what} rows=${rows} columns=${columns} />
    <p class="muted">${t('Services with pending double writes: {n}', { n: pending })}</p>
  </details>`
}

// NextStep shows what to do next, with the commands to run.
function NextStep({ upgrade }) {
  const { members, mode, waitsFor } = upgrade
  const { step, next } = upgrade.progress
  // The switch ignores a removed member.
  const awaited = member => next || mode === 'v2' || waitsFor.some(text => text.startsWith(`${member.address} `))
  const missing = members.filter(isDown).find(awaited)
  if (missing) {
    const mayBeRollingBack = !upgrade.progress.never1x && upgrade.progress.nodes[members.indexOf(missing)].replaced
    return html`<h2>${t('Next: bring {node} back', { node: missing.address })}</h2>
      <p>${t('The node is not responding, and the other nodes are waiting for it.')}${' '}
        ${next && t('Do not replace another node yet.')}</p>
      ${mayBeRollingBack && html`<p>${t('If you have stopped it to roll back, go on with the steps under Roll back to 1.X. Otherwise:')}</p>`}
      <${isV1(missing) || missing.java ? StartOld : Start} node=${missing} /><${Remove} node=${missing} />
      ${mayBeRollingBack && html`<${Rollback} key="rollback" upgrade=${upgrade} />`}`
  }
  if (next?.allowed) {
    return html`<h2>${t('Next: replace {node}', { node: next.address })}</h2>
      <p><${Badge} kind="ok">${t('go ahead')}<//> ${t('All nodes are up and in sync.')}${' '}
        ${t('Clients fail over to the other nodes in the meantime.')}</p>
      <${Replace} node=${members.find(m => m.address === next.address)} />
      <${Rollback} key="rollback" upgrade=${upgrade} />`
  }
  if (next) {
    return html`<h2>${t('Next: wait until the nodes are in sync')}</h2>
      <p>${t('Do not replace another node yet.')}</p>
      <${Reasons} of=${next.waitsFor} /><${Rollback} key="rollback" upgrade=${upgrade} />`
  }
  if (upgrade.loss?.blocking > 0) {
    return html`<h2>${t('Next: decide on the instances that 2.0 would hide')}</h2>
      <p>${t('The switch waits until they are gone, or until you accept the loss.')}</p>`
  }
  if (step !== 'close') {
    return html`<h2>${t('Next: wait for the switch')}</h2>
      <p>${
        mode === 'v2'
          ? t('The nodes are applying the switch.')
          : t('The cluster switches automatically once all nodes pass two consecutive readiness checks, about 15 seconds after the last node is ready.')
      }</p>
      <${Reasons} of=${waitsFor} />`
  }
  return html`<h2>${t('Next: turn off double write')}</h2>
    <p>${t('The cluster is serving from the 2.0 data model. While double write is on, you can still roll back to 1.X. Turn it off once you are sure that you will not need to.')}</p>
    <${TurnOffDoubleWrite} /><${Rollback} upgrade=${upgrade} />`
}

const Reasons = ({ of }) => of.map(text => html`<p class="muted">${translateMessage(text)}</p>`)

function Rollback({ upgrade: { members, lead, progress } }) {
  const replaced = members.filter((_, i) => progress.nodes[i].replaced)
  return (
    replaced.length > 0 &&
    html`<details><summary>${t('Roll back to 1.X')}</summary>
    <p>${t('Replace the 2.X nodes with 1.X, one at a time. Two seconds after the first 1.X node joins, the cluster switches back to the 1.X data model without data loss. You can upgrade again at any time.')}</p>
    ${replaced.map(node => html`<${Downgrade} key=${node.id} node=${node} hadJava=${Boolean(lead)} />`)}</details>`
  )
}

const TurnOffDoubleWrite = () =>
  html`<${AdminOnly}><p><button onClick=${turnOffDoubleWrite}>${t('Turn off double write…')}</button></p><//>`

const turnOffDoubleWrite = () =>
  openDialog({
    title: t('Turn off double write permanently?'),
    danger: true,
    action: t('Turn off permanently'),
    text: t('All nodes drop the 1.X data model and keep only the 2.0 data model. You cannot roll back to 1.X afterward, and 1.X nodes are rejected. Clients are not affected.'),
    run: () => send('PUT', 'v1/ns/operator/switches', { entry: 'doubleWriteEnabled', value: false }),
  })

function parseService(service) {
  const [ns, group, name] = service.match(/^(.*?)##(.*?)@@(.*)$/)?.slice(1) ?? ['', '', service]
  return { ns, group, name }
}

const serviceColumns = () => [
  {
    head: t('Service'),
    cell: ({ ns, group, name }) => html`<a href=${link('service', { ns: namespaceId(ns), group, name })}>${name}</a>`,
  },
  { head: t('Namespace'), cell: d => html`<${Namespace} id=${d.ns} />` },
]

// Loss lists the instances that 2.0 hides, because their ip:port is in several clusters.
function Loss({ upgrade: { loss, mode } }) {
  if (!loss?.instances) return null
  const rows = loss.twins.map(x => ({ ...x, ...parseService(x.service) }))
  const unlisted = rows.reduce((n, x) => n - x.hidden.length, loss.instances)
  const heading = mode === 'v2' ? t('Instances that 2.0 hides') : t('Instances that 2.0 would hide')
  const name = x => `${x.service} ${x.ip} ${x.port} ${x.ephemeral}`
  const host = ip => (ip.includes(':') && !ip.startsWith('[') ? `[${ip}]` : ip)
  const status = x =>
    x.blocking
      ? html`<${Badge} kind="warn">${t('blocks the switch')}<//>`
      : html`<${Badge}>${mode === 'v2' ? t('hidden') : t('accepted')}<//>`
  const columns = [
    ...serviceColumns(),
    { head: t('Address'), cell: x => html`<span class="code">${host(x.ip)}:${x.port}</span>` },
    { head: t('Listed in cluster'), cell: x => x.listed },
    { head: t('Hidden in cluster'), cell: x => x.hidden.join(', ') },
    { head: t('Status'), cell: status },
  ]
  return html`<h2>${heading}</h2>
    <p>${t('2.0 lists an ip:port in only one cluster of a service. Hidden instances are not deleted: a rollback to 1.X lists them again.')}</p>
    ${rows.length > 0 && html`<${Table} label=${heading} rows=${rows} name=${name} columns=${columns} />`}
    ${
      unlisted > 0 &&
      html`<p class="muted">${t('Instances that are not listed here: {n}', { n: number(unlisted) })}</p>`
    }
    ${
      loss.blocking > 0 &&
      html`<p>${t('Keep each ip:port in one cluster of its service: deregister the others, or move them to another port or service.')}</p>
      <${AdminOnly}><p><button onClick=${() => acceptLoss(loss)}>${t('Accept the loss…')}</button></p><//>`
    }`
}

const acceptLoss = loss =>
  openDialog({
    title: t('Let the switch hide instances?'),
    danger: true,
    action: t('Accept the loss'),
    text: t('Instances that clients will no longer get in 2.0: {n}. The cluster switches as soon as all nodes are ready.',
      { n: number(loss.instances) }),
    run: () => send('PUT', 'v1/ns/upgrade/ops/accept-loss', {}),
  })

// Differences lists the services whose two data models differ, field by field.
function Differences({ members }) {
  const all = members.flatMap(m => m.differing.map(d => ({ ...d, ...parseService(d.service), node: m.address })))
  return (
    all.length > 0 &&
    html`<h2>${t('Services with inconsistent data models')}</h2>
    <${Table} label=${t('Services with inconsistent data models')} rows=${all} name=${d => d.service} columns=${[
      ...serviceColumns(),
      {
        head: t('Difference'),
        cell: d => html`<ul>${d.differences.map(x => html`<li>${translateMessage(x)}</li>`)}</ul>`,
      },
      { head: t('Node'), cell: d => d.node },
    ]} />`
  )
}
