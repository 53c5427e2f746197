// The bridge to another Nacos cluster: its sync status, and the services that have not migrated yet.
import { html, Table, Badge, Command } from './ui.js'
import { link } from './router.js'
import { openDialog } from './form.js'
import { t, number } from './i18n.js'
import { get, send } from './api.js'
import { namespaceId, Namespace } from './namespace.js'
import { translateMessage } from './server-texts.js'

const path = 'v1/core/ops/bridge'

export const givesAdvice = true
export const title = () => t('Bridge')
export const adminOnly = true

export const load = async (_, signal) => (await get(path, {}, signal)).data

export function view(bridge) {
  if (!bridge.on) {
    return html`<section class="empty"><h2>${t('No bridge is running')}</h2>
      <p>${t('A bridge syncs services and configurations between this server and another Nacos cluster, so that you can migrate applications one at a time.')}</p>
      <${Command}>nactor bridge start --to http://old-nacos:8848<//></section>`
  }
  const migrated = !bridge.there && bridge.here > 0 && !bridge.problem && !bridge.leader && !bridge.missing && !bridge.differences
  return html`
    <p>${bridge.problem ? html`<${Badge} kind="warn">${t('out of sync')}<//> ${translateMessage(bridge.problem)}` : !bridge.leader && html`<${Badge} kind="ok">${t('connected')}<//>`}
      ${' '}<span class="code">${bridge.to}</span> ${bridge.version && `Nacos ${bridge.version}`}</p>
    ${bridge.leader && html`<p class="muted">${t('Node {node} runs the bridge. Open its console for details.', { node: bridge.leader })}</p>`}
    ${bridge.missing > 0 && html`<p>${t('{n} configurations disappeared from the remote server at once. They are kept on this server until you decide how to handle them:', { n: number(bridge.missing) })}</p>
      <${Command}>nactor bridge missing --help<//>`}
    ${bridge.conflicts?.map(c => html`<p class="muted">${t('Changed on both sides:')} ${c}</p>`)}
    ${bridge.differences?.map(d => html`<p class="muted">${t('Not synced:')} <span class="code">${d.name}</span> ${d.note}</p>`)}
    <p>${t('Instances registered on this server: {n}', { n: number(bridge.here) })}<br />${t('Instances only on the remote server: {n}', { n: number(bridge.there) })}</p>
    ${migrated && html`<p>${t('All applications have migrated. Compare both servers before you stop the bridge:')}</p>
      <${Command}>nactor bridge verify<//>`}
    ${bridge.remain && html`<${Table} label=${t('Services not yet migrated')} rows=${bridge.remain.map(parse)} name=${s => s.key} columns=${[
      { head: t('Services not yet migrated'), cell: s => html`<a href=${link('service', { ns: namespaceId(s.ns), group: s.group, name: s.name })}>${s.name}</a>` },
      { head: t('Group'), cell: s => s.group },
      { head: t('Namespace'), cell: s => html`<${Namespace} id=${s.ns} />` },
    ]} />`}
    <p><button onClick=${stop}>${t('Stop bridge…')}</button></p>`
}

function parse(key) {
  const [ns, group, name] = key.split('@@')
  return { key, ns, group, name }
}

const stop = () => openDialog({
  title: t('Stop the bridge?'), danger: true, action: t('Stop bridge'),
  text: t('Each server will list only its own instances. The bridge keeps running while an instance or a configuration exists only on the remote server.'),
  run: () => send('DELETE', path),
})
