// What is wrong, in the order in which an operator should look at it.
import { html, Badge } from './ui.js'
import { link } from './address.js'
import { t, number } from './language.js'
import { get, ofAdmins } from './api.js'
import { said } from './server-texts.js'

// findTroubles asks the server for all that Troubles shows.
export async function findTroubles(signal) {
  const [told, { data: nodes }, refusals] = await Promise.all([
    get('v1/console/troubles', {}, signal), get('v1/core/cluster/nodes', {}, signal), ofAdmins('v1/auth/refusals', signal, { data: [] })])
  return { ...told.data, nodes, refusals: refusals.data }
}

const shown = 5 // of each kind by name

// troublesOf returns a list of {kind, text, names, to}: names are links to what is meant, to is where all of it stands.
export function troublesOf({ services, serviceCount, withoutHealthyCount, savesChanges, nodes, refusals }) {
  const dead = services.filter(s => !s.healthyInstanceCount), weak = services.filter(s => s.healthyInstanceCount)
  const ns = s => s.namespaceId === 'public' ? '' : s.namespaceId
  const names = list => list.slice(0, shown).map(s => ({ to: link('service', { ns: ns(s), group: s.groupName, name: s.name }), text: ns(s) ? `${s.name} (${ns(s)})` : s.name }))
  const all = (list, health) => list.length > 0 && link('services', { ns: ns(list[0]), health, worst: 'true' })
  const behind = nodes.filter(n => ['UP', 'STARTING'].includes(n.state) && n.extendInfo.problem), away = nodes.filter(n => n.state !== 'UP' && !behind.includes(n))
  return [
    ...savesChanges ? [] : [{ kind: 'bad', text: t('This node cannot persist changes: its database is unavailable or its disk is full. See its log for details.'), to: link('nodes') }],
    ...away.map(n => ({ kind: 'bad', text: t('{node} is unavailable: {state}', { node: n.address, state: n.state }), to: link('nodes') })),
    ...behind.map(n => ({ kind: n.state === 'UP' ? 'warn' : 'bad', text: said(n.extendInfo.problem), to: link('nodes') })),
    ...withoutHealthyCount ? [{ kind: 'bad', text: t('Services with no healthy instances: {n}', { n: number(withoutHealthyCount) }), names: names(dead), to: all(dead, 'none') }] : [],
    ...serviceCount > withoutHealthyCount ? [{ kind: 'warn', text: t('Services with unhealthy instances: {n}', { n: number(serviceCount - withoutHealthyCount) }), names: names(weak), to: all(weak, 'unhealthy') }] : [],
    ...refusals.slice(0, shown).map(r => ({ kind: 'warn', text: t('Rejected requests from {who} ({n}×): {why}', { who: [r.username, r.address].filter(Boolean).join(', '), n: number(r.count), why: said(r.reason) }), to: link('users') })),
  ]
}

const kinds = () => ({ bad: t('critical'), warn: t('warning') })

export function Troubles({ of }) {
  const list = troublesOf(of)
  return html`<section class="troubles" aria-labelledby="troubles"><h2 id="troubles">${t('Alerts')}</h2>
    ${list.length ? html`<ul>${list.map(x => html`<li key=${x.text}><${Badge} kind=${x.kind}>${kinds()[x.kind]}<//>
      <span>${x.text} ${x.names?.map((n, i) => html`${i > 0 && ', '}<a href=${n.to}>${n.text}</a>`)}</span>
      ${x.to && html`<a class="button" href=${x.to} aria-label="${t('Details')}: ${x.text}">${t('Details')}</a>`}</li>`)}</ul>`
      : html`<p><${Badge} kind="ok">${t('OK')}<//> ${t('All nodes are up and all instances are healthy.')}</p>`}</section>`
}
