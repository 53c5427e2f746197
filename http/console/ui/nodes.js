// The cluster's nodes: the leader, and each node's load and metadata.
import { html, Table, Badge } from './ui.js'
import { openDialog, ActionButton } from './form.js'
import { t, number, time } from './i18n.js'
import { get, send, nullIfUnavailable } from './api.js'
import { isAdmin, getAsAdmin } from './access.js'
import { translateMessage } from './server-texts.js'
import { getSwitches, overrideWarning } from './switches.js'
import { sortedByAddress } from './addresses.js'

export const title = () => t('Nodes')

export async function load(_, signal) {
  const [{ data: nodes }, store, loads, { overriddenServerStatus: override }] = await Promise.all([
    get('v1/core/cluster/nodes', {}, signal),
    nullIfUnavailable(get('v1/ns/operator/cluster/state', {}, signal)),
    getAsAdmin('v2/core/loader/cluster', signal, { detail: [] }),
    getSwitches(signal),
  ])
  const metrics = Object.fromEntries(loads.detail.map(d => [d.address, d.metric]))
  return { nodes: nodes.map(n => ({ ...n, leads: store?.voteFor === n.address, ...metrics[n.address] })), override }
}

const up = n => n.state === 'UP'
const canMoveClients = nodes => nodes.filter(up).length > 1
const moveClients = (operation, params) => send('GET', `v2/core/loader/${operation}`, params, { writes: true })

// shownState returns the status that clients get from a node. The member list ignores an override.
export const shownState = (n, override) => up(n) && override || n.state

const lastSeen = at => (at ? time(at) : '–')
const roundTrip = ms => (ms ? `${number(ms)} ms` : '–')
const versionCell = ({ nactorVersion, version }) =>
  nactorVersion ? html`
    <span class="node-version">
      Nactor ${nactorVersion}
      <br />
      <small>${t('compatible with Nacos {version}', { version })}</small>
    </span>
  ` : version ? (
    `Nacos ${version}`
  ) : (
    '–'
  )
const size = bytes => (bytes >= 1 << 30 ? `${number(bytes / (1 << 30))} GiB` : `${number(bytes / (1 << 20))} MiB`)

export const view = ({ nodes, override }) => html`
  ${override && html`<p class="note">${overrideWarning(override)}</p>`}
  <${Table}
    label=${t('Nodes')}
    rows=${sortedByAddress(nodes, n => n.address)}
    name=${n => n.address}
    columns=${[
      {
        head: t('Address'),
        cell: n => html`
          <span>
            <span class="code">${n.address}</span> ${n.leads && html`<${Badge}>${t('leader')}<//>`}
            ${n.extendInfo.remote && html`<${Badge}>${t('remote')}<//>`}
          </span>
        `,
      },
      {
        head: t('Status'),
        cell: n => html`
          <${Badge} kind=${shownState(n, override) === 'UP' && !n.extendInfo.problem ? 'ok' : 'bad'}>${shownState(n, override)}<//>
          ${n.extendInfo.removed && html`<p>${t('It was removed. Start a node with an empty home at this address, or delete it from the member lists and restart the others in turn.')}</p>`}
          ${n.state !== 'DOWN' && 'readyToUpgrade' in n.extendInfo && html`
            <p class="muted nowrap">readyToUpgrade: ${String(n.extendInfo.readyToUpgrade)}</p>
          `}
          ${n.extendInfo.problem && html`<p>${translateMessage(n.extendInfo.problem)}</p>`}
        `,
      },
      { head: t('Version'), cell: n => versionCell(n.extendInfo) },
      ...(isAdmin()
        ? [
            { head: t('Load'), number: true, cell: n => (n.load >= 0 ? number(n.load) : '–') },
            { head: t('Free disk space'), number: true, cell: n => (n.diskFree > 0 ? size(n.diskFree) : '–') },
            {
              head: t('Connected clients'),
              number: true,
              cell: n => (n.sdkConCount ? number(n.sdkConCount) : '–'),
            },
          ]
        : []),
      ...(nodes.length > 1 ? [{ head: t('Round trip'), number: true, cell: n => roundTrip(n.extendInfo.roundTripMillis) }] : []),
      { head: t('Last seen'), cell: n => lastSeen(n.extendInfo.lastRefreshTime) },
      {
        head: t('Actions'),
        cell: n => html`
          <div class="actions wrap">
            <button onClick=${() => showMetadata(n)}>${t('Metadata')}</button>
            ${isAdmin() &&
              nodes.length > 1 &&
              !n.extendInfo.removed &&
              (up(n) ? html`
                <button disabled=${!(n.sdkConCount > 0 && canMoveClients(nodes))} onClick=${() => move(n, nodes)}>
                  ${t('Move clients…')}
                </button>
              ` : html`
                <button onClick=${() => remove(n)}>${t('Remove')}</button>
              `)}
          </div>
        `,
      },
    ]}
  />
  ${canMoveClients(nodes) && nodes.some(n => n.sdkConCount > 0) && html`
    <p class="actions">
      <${ActionButton} run=${() => moveClients('smartReloadCluster')}>${t('Rebalance clients')}<//>
      <span class="muted">
        ${t('Applies to connected 2.x clients. They reconnect to other nodes automatically, without data loss.')}
      </span>
    </p>
  `}
`

const showMetadata = n =>
  openDialog({
    title: n.address,
    body: html`<pre>${JSON.stringify({ ...n.extendInfo, abilities: n.abilities }, null, 2)}</pre>`,
  })

const move = (n, nodes) =>
  openDialog({
    title: t('Move clients off {node}', { node: n.address }),
    action: t('Move'),
    text: t('Move all clients before you stop a node. They reconnect to other nodes automatically, without data loss.'),
    fields: [
      { name: 'count', label: t('Clients to keep'), type: 'number', min: 0, max: 2 ** 31 - 1, value: 0 },
      {
        name: 'redirectAddress',
        label: t('Target node'),
        options: [
          { value: '', label: t('any other node') },
          ...nodes.filter(o => up(o) && o !== n).map(o => ({ value: o.address, label: o.address })),
        ],
      },
    ],
    run: values => moveClients('reloadCurrent', { address: n.address, ...values }),
  })

const remove = n =>
  openDialog({
    title: t('Remove {what}?', { what: n.address }),
    danger: true,
    action: t('Remove'),
    text: t('Remove a node only if it has failed permanently: the cluster stops waiting for it. If it is down temporarily, restart it instead.'),
    run: () => send('POST', 'v1/core/cluster/server/leave', [n.address]),
  })
