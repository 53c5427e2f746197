// The picture on the Upgrade page: the steps, and the nodes with their votes to the coordinator.
// The server computes the progress; this only draws it.
import { html, Badge } from './ui.js'
import { t, number } from './i18n.js'
import { translateMessage } from './server-texts.js'

export function Steps({ progress: { step, replaced, nodes } }) {
  const at = ['replace', 'vote', 'switch', 'close', 'complete'].indexOf(step)
  const steps = [
    [t('Replace the nodes'), t('{n} of {all} nodes', { n: replaced, all: nodes.length })],
    [t('All nodes vote'), t('once both data models agree')],
    [t('Switch to 2.0'), t('automatic, and reversible')],
    [t('Turn off double write'), t('no rollback after this')],
  ]
  return html`<ol class="steps track" aria-label=${t('Steps')}>${steps.map(([text, detail], i) => html`
    <li class=${i < at ? 'done' : i === at ? 'next' : ''} aria-current=${i === at && 'step'}>
      ${i === steps.length - 1 && html`<em>${t('Point of no return')}</em>`}<b>${text}</b><span>${detail}</span></li>`)}</ol>`
}

const maxInRow = 5

export function Diagram({ upgrade }) {
  const { members, progress } = upgrade
  return html`<section class="diagram ${members.length <= maxInRow ? 'row' : ''}" aria-label=${t('Nodes')}>
    <${Coordinator} upgrade=${upgrade} />
    <ul>${members.map((m, i) => html`<${Member} key=${m.id} member=${m} node=${progress.nodes[i]} next=${progress.next} />`)}</ul></section>`
}

function Coordinator({ upgrade: { mode, doubleWrite, progress: { coordinator, step, replaced, votes, nodes } } }) {
  // No node votes yes before the last one is replaced.
  const [counted, count] = step === 'replace' ? [t('Nodes replaced'), replaced] : [t('Votes for 2.0'), votes]
  return html`<div class="coordinator">
    <p><b>${t('Upgrade coordinator')}</b><small>${t('on {node}', { node: coordinator })}</small></p>
    <dl>
      <div><dt>${counted}</dt><dd>${count} / ${nodes.length}</dd></div>
      <div><dt>${t('Data model')}</dt><dd>${mode === 'v2' ? '2.0' : '1.X'}</dd></div>
      <div><dt>${t('Double write')}</dt><dd>${doubleWrite ? t('on') : t('off')}</dd></div>
    </dl></div>`
}

// roleOf returns the color and the label of a node's card.
function roleOf(member, node, next) {
  if (member.status !== 'alive') return ['bad', t('not responding')]
  if (!node.replaced) return next?.allowed && next.address === node.address ? ['next', t('replace next')] : ['', t('to be replaced')]
  return node.registry === 'complete' ? ['ok', `✓ ${t('replaced')}`] : ['', t('replaced')]
}

function serverOf(member, node) {
  if (member.java) return 'Java'
  if (!node.release) return ''
  return node.replaced ? `Nactor ${node.release}` : t('simulated by Nactor')
}

function Member({ member, node, next }) {
  const [kind, role] = roleOf(member, node, next)
  const [voteKind, vote] = {
    yes: ['ok', t('vote: yes')], waiting: ['ok', t('vote: waiting for the others')], no: ['warn', t('vote: no')], none: ['', t('no vote')],
  }[node.vote]
  const registry = {
    complete: t('Has the whole registry'), source: t('Source of the registry'), syncing: t('Syncing the registry…'), unknown: t('Registry not confirmed'),
  }[node.registry]
  const notes = new Set([member.status === 'alive' && node.pending, ...node.objections ?? []].filter(Boolean))
  return html`<li>
    <p class="vote ${node.vote}"><${Badge} kind=${voteKind}>${vote}<//></p>
    <div class="node ${kind}">
      <p><span class="code">${node.address}</span><${Badge} kind=${kind}>${role}<//></p>
      <p class="version"><b>${member.version || '–'}</b><small>${serverOf(member, node)}</small></p>
      <p class="registry ${node.registry}">${registry}</p>
      ${node.counts && html`<small>${t('Services: {services} · Instances: {instances}', { services: number(node.counts.services), instances: number(node.counts.instances) })}</small>`}
      ${[...notes].map(text => html`<small class="pending">${translateMessage(text)}</small>`)}
    </div></li>`
}
