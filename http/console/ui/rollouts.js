// The rollouts and proposals of all namespaces.
import { html, Empty } from './ui.js'
import { PagedTable } from './paging.js'
import { link } from './router.js'
import { t, time } from './i18n.js'
import { namespaceId, namespaceLabel } from './namespace.js'
import { listRollouts, isOpen, reasonText, State, Commands } from './rollout.js'

export const title = () => t('Rollouts')
export const functionMode = 'config'

export const load = (_, signal) => listRollouts({}, signal)

const List = ({ head, rows, open, param }) => rows.length > 0 && html`<h2>${head}</h2><${PagedTable} param=${param} label=${head} rows=${rows} name=${r => r.id} columns=${[
  { head: t('Data ID'), wide: true, cell: r => html`<div><a href=${link('config', { ns: namespaceId(r.tenant), group: r.group, name: r.dataId })}>${r.dataId}</a><br />
    <small>${namespaceLabel(r.tenant)} · ${r.group}</small></div>` },
  { head: t('Status'), cell: r => html`<div><${State} of=${r} />
    ${open && r.step && html`<br /><small>${t('step {step} of {steps}', { step: r.step, steps: r.plan.steps.length + 1 })}</small>`}</div>` },
  { head: t('Reason'), cell: r => html`<div>${r.comment && html`<p>${r.comment}</p>`}${r.reason && html`<small>${reasonText(r.reason)}</small>`}</div>` },
  { head: t('Operator'), cell: r => html`<div>${[...new Set([r.proposer, r.user])].filter(Boolean).join(', ') || '–'}<br /><small>${time(r.updated)}</small></div>` },
  open && { head: t('Actions'), cell: r => html`<${Commands} of=${r} />` },
]} />`

export const view = list => list.length ? html`
  <${List} head=${t('Open proposals')} param="proposals" rows=${list.filter(r => r.state === 'proposed')} open />
  <${List} head=${t('Under way')} rows=${list.filter(r => isOpen(r) && r.state !== 'proposed')} open />
  <${List} head=${t('Recently ended')} param="ended" rows=${list.filter(r => !isOpen(r))} />`
  : html`<${Empty} title=${t('No rollouts or proposals yet')}>
    <p>${t('Edit a configuration, then propose the change, or choose to roll it out in steps when you publish it.')}</p><//>`
