// A config's rollouts and proposals, with the commands for them.
import { html, Badge } from './ui.js'
import { openDialog, ActionButton } from './form.js'
import { t, time, number } from './i18n.js'
import { get, send, session, UserError } from './api.js'
import { mayWriteConfig } from './access.js'
import { Diff, formatOf } from './editor.js'
import { Client } from './clients.js'
import { syntaxErrorOf, forces, SyntaxNote } from './syntax.js'
import { getConfig, getReleases, Audience, Changes } from './publish.js'
import { rolloutsPath, modeField, planFields, reviewRollout, sentence, duration, Steps, Signals, Warnings } from './plan.js'
import { confirmPublished } from './published.js'
import { sortedByAddress } from './addresses.js'

export const listRollouts = async (params, signal) => (await get(rolloutsPath, params, signal)).data

const keyOf = ({ dataId, group, tenant = '' }) => ({ dataId, group, tenant })
const command = (r, name, params) => send('POST', `${rolloutsPath}/${name}`, { ...keyOf(r), id: r.id, ...params })

export const isOpen = r => !['finished', 'rolled-back', 'aborted', 'stopped', 'rejected'].includes(r.state)

// The server records the withdrawal of a proposal as a rejection by its author.
const isWithdrawn = r => Boolean(r.proposer) && r.reason?.user === r.proposer

export function State({ of: r }) {
  const [kind, text] = {
    proposed: ['warn', t('proposed')], starting: ['ok', t('rolling out')], running: ['ok', t('rolling out')], paused: ['warn', t('paused')],
    finishing: ['ok', t('finishing')], withdrawing: ['warn', t('rolling back')], finished: ['', t('published')], 'rolled-back': ['bad', t('rolled back')],
    aborted: ['warn', t('aborted')], stopped: ['warn', t('stopped')], rejected: ['', isWithdrawn(r) ? t('withdrawn') : t('rejected')],
  }[r.state] ?? ['', r.state]
  return html`<span><${Badge} kind=${kind}>${text}<//>${r.outdated && html`<${Badge} kind="bad">${t('configuration changed since')}<//>`}</span>`
}

// reasonText explains a state. What a person wrote is not translated.
export function reasonText({ code, message, user, comment }) {
  if (code !== 'operator') return sentence(message)
  return [user ? t('Requested by {user}.', { user }) : t('Requested without a login.'), comment].filter(Boolean).join(' ')
}

// Rollouts shows those that are open, and the one that ended last unless another is under way
// or the config has been published since.
export function Rollouts({ list, config }) {
  const underWay = list.some(r => isOpen(r) && r.state !== 'proposed')
  const last = list.filter(r => !isOpen(r)).sort((a, b) => b.updated - a.updated)[0]
  const explainsContent = r => ['stopped', 'rejected'].includes(r.state) || config?.md5 === (r.state === 'finished' ? r.md5 : r.baseMd5)
  return list.filter(r => isOpen(r) || r === last && !underWay && explainsContent(r)).map(r => html`<${Rollout} key=${r.id} of=${r} />`)
}

function Rollout({ of: r }) {
  const canaries = r.ips?.length > 0 && r.state !== 'finished' && html`<details open=${r.ips.length <= 10}><summary>${t('Canaries: {n}', { n: number(r.ips.length) })}</summary>
    <p>${sortedByAddress(r.ips).map((ip, i) => [i > 0 && ', ', html`<${Client} ip=${ip} />`])}</p></details>`
  const underWay = r.plan && isOpen(r)
  return html`<section class="rollout">
    <div class="actions"><h2>${!r.plan ? t('Proposal') : underWay ? t('Rollout') : t('Last rollout')}</h2><${State} of=${r} />
      <small>${[time(r.updated), r.proposer && t('proposed by {user}', { user: r.proposer }), r.user && t('run by {user}', { user: r.user })].filter(Boolean).join(' · ')}</small></div>
    ${r.comment && html`<p>${r.comment}</p>`}
    ${r.state === 'proposed' && html`<${Warnings} list=${r.warnings} />`}
    ${underWay && html`<${Steps} list=${r.plan.steps} at=${r.state === 'finishing' ? r.plan.steps.length + 1 : r.step} /><${Progress} of=${r} />`}
    <div role="status">${r.reason && html`<p class=${r.state === 'rejected' ? '' : 'note'}>${reasonText(r.reason)}</p>`}</div>
    ${r.plan && !underWay && r.step && r.state !== 'finished' && html`<p>${t('It ended at step {step} of {steps}.', { step: r.step, steps: r.plan.steps.length + 1 })}</p>`}
    ${canaries}
    ${underWay && r.suspended && html`<p class="note">${t('Canaries that failed get the old content: {ips}', { ips: r.suspended.join(', ') })}</p>`}
    ${underWay && html`<details><summary>${t('What rolls it back')}</summary><${Signals} plan=${r.plan} /><${Warnings} list=${r.warnings} /></details>`}
    <${Commands} of=${r} /></section>`
}

function Progress({ of: r }) {
  const { bakedMs = 0, canaries = 0, delivered = 0, concern } = r.progress ?? {}, bakeMs = r.plan.steps[r.step - 1]?.bakeMs
  const baked = Math.min(bakedMs, bakeMs)
  return html`<p class="actions">${canaries > 0 && html`<span>${t('{delivered} of {n} canaries have the change.', { delivered: number(delivered), n: number(canaries) })}</span>`}
      ${bakeMs > 0 && html`<progress value=${baked} max=${bakeMs} aria-label=${t('Bake time')} /><span>${duration(baked)} / ${duration(bakeMs)}</span>`}</p>
    ${concern && concern.code !== r.reason?.code && html`<p class="note">${reasonText(concern)}</p>`}`
}

export function Commands({ of: r }) {
  const writable = mayWriteConfig(keyOf(r)), own = r.proposer && r.proposer === session()?.user
  if (r.state === 'proposed') {
    return html`<div class="actions wrap"><${ActionButton} class=${writable ? 'primary' : ''} run=${() => writable ? review(r) : showDiff(r)}>${writable ? t('Review…') : t('Show diff')}<//>
      ${(writable || own) && html`<button onClick=${() => reject(r, own)}>${own ? t('Withdraw…') : t('Reject…')}</button>`}</div>`
  }
  return ['running', 'paused'].includes(r.state) && html`<div class="actions wrap"><${ActionButton} run=${() => showDiff(r)}>${t('Show diff')}<//>
    ${writable && html`${r.state === 'running' ? html`<${ActionButton} key="pause" run=${() => command(r, 'pause')}>${t('Pause')}<//>`
        : html`<${ActionButton} key="continue" class="primary" run=${() => command(r, 'continue')}>${t('Continue')}<//>`}
      <${ActionButton} run=${() => finish(r)}>${t('Finish…')}<//><button onClick=${() => abort(r)}>${t('Abort…')}</button>`}</div>`
}

const reasonField = optional => ({ name: 'comment', label: t('Reason'), optional, maxlength: 500 })

// loadChange returns the content of a proposal or rollout, with the config and the gray releases as they are now.
async function loadChange(r) {
  const key = keyOf(r)
  const [{ data: { content } }, config, releases] = await Promise.all([get(`${rolloutsPath}/detail`, { ...key, id: r.id }), getConfig(key), getReleases(key)])
  if (content === undefined) throw new UserError(t('This has just ended.'))
  const outdated = config?.md5 !== r.baseMd5, syntaxError = await syntaxErrorOf(r.dataId, formatOf(config, r.dataId), content)
  const diff = html`<${SyntaxNote} of=${syntaxError} />
    ${outdated && html`<p class="note" role="alert">${t('The configuration has changed since this was proposed. Publishing it undoes those changes; the diff includes them.')}</p>`}
    <${Diff} before=${config?.content} after=${content} format=${formatOf(config, r.dataId)} labels=${[t('Current version'), t('New version')]} />`
  return { key, config, content, releases, outdated, diff, force: forces(syntaxError) }
}

async function showDiff(r) {
  const { key, diff } = await loadChange(r)
  openDialog({ title: r.dataId, ns: key.tenant, text: r.comment, body: diff, wide: true })
}

async function review(r) {
  const { key, config, content, releases, outdated, diff, force } = await loadChange(r), params = { id: r.id, baseMd5: config?.md5, force }
  openDialog({
    title: t('Publish {what}?', { what: r.dataId }), ns: key.tenant, wide: true, danger: outdated || force, body: diff,
    text: t('{user} proposed this at {time}: {reason}', { user: r.proposer ?? t('Someone else'), time: time(r.created), reason: r.comment }),
    fields: [modeField(['all', 'steps'], 'all'), ...planFields(key)],
    summary: ({ mode }) => mode === 'all' && html`<${Audience} releases=${releases} />`,
    action: ({ mode }) => mode === 'steps' ? t('Preview') : force ? t('Publish anyway') : outdated ? t('Overwrite') : t('Publish'),
    run: async values => {
      if (values.mode === 'steps') return reviewRollout(key, '/approve', params, values)
      await command(r, 'approve', params)
      await confirmPublished({ content })
    },
  })
}

const reject = (r, own) => openDialog({
  title: own ? t('Withdraw the proposal for {what}?', { what: r.dataId }) : t('Reject the proposal for {what}?', { what: r.dataId }), ns: keyOf(r).tenant,
  text: t('The proposed content is deleted.'), fields: [reasonField(true)], action: own ? t('Withdraw') : t('Reject'), danger: true,
  run: values => command(r, 'reject', values),
})

async function finish(r) {
  const { key, content, releases, diff } = await loadChange(r)
  openDialog({
    title: t('Skip the remaining steps and publish {what}?', { what: r.dataId }), ns: key.tenant, action: t('Publish'), wide: true,
    body: html`${diff}<${Audience} releases=${releases.filter(release => !release.rollout)} />`,
    run: async () => {
      await command(r, 'finish')
      await confirmPublished({ content })
    },
  })
}

const abort = r => openDialog({
  title: t('Abort the rollout of {what}?', { what: r.dataId }), ns: keyOf(r).tenant, text: t('The canaries get their previous content back.'),
  fields: [reasonField(true)], action: t('Abort rollout'), danger: true, run: values => command(r, 'abort', values),
})

// propose shows what content changes, and proposes it on confirmation. base is the version that the user started from.
export async function propose({ key, base, content, syntaxError, done }) {
  const config = await getConfig(key), conflict = config?.md5 !== base?.md5
  openDialog({
    title: t('Propose a change to {what}?', { what: key.dataId }), ns: key.tenant, wide: true, fields: [reasonField(false)], action: syntaxError ? t('Propose anyway') : t('Propose'),
    text: t('Clients are not affected until someone who may write this configuration publishes it. Send them a link to this page.'),
    body: html`<${Changes} note=${syntaxError?.message} base=${base} current=${config} conflict=${conflict} content=${content} format=${formatOf(config, key.dataId)} />`,
    run: async ({ comment }) => {
      await send('POST', `${rolloutsPath}/propose`, { ...key, content, comment, baseMd5: config?.md5, force: forces(syntaxError) })
      done()
    },
  })
}
