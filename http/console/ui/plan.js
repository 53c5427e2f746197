// Planning a rollout: the fields of the Publish dialog, and the dialog that confirms the plan.
import { html } from './ui.js'
import { openDialog } from './form.js'
import { t, number } from './i18n.js'
import { ask, send, UserError } from './api.js'
import { translateMessage } from './server-texts.js'

export const rolloutsPath = 'v1/cs/rollouts'

const lastPlans = new Map() // by config, so that a second attempt starts with the same fields

// modeField is the choice of who gets a change. modes lists those that are possible.
export function modeField(modes, value) {
  const labels = { all: t('Publish at once'), steps: t('Roll out in steps'), gray: t('Publish as a gray release') }
  return { name: 'mode', label: t('Method'), value, options: modes.map(mode => ({ value: mode, label: labels[mode] })) }
}

export function planFields(key) {
  const last = lastPlans.get(JSON.stringify(key)) ?? { steps: '1, 10%, 50%', bake: '2m' }
  return [
    { name: 'steps', label: t('Steps'), hint: t('Numbers of clients or percentages. The rest follow after the last step.') },
    { name: 'advance', label: t('After each step'), options: [{ value: 'bake', label: t('Go on after the bake time') }, { value: 'manual', label: t('Wait for a person') }] },
    { name: 'bake', label: t('Bake time'), optional: true, hint: t('Example: {example}', { example: '30s, 2m, 1h' }), when: v => v.mode === 'steps' && (v.advance ?? last.advance) !== 'manual' },
    { name: 'healthPath', label: t('Health URL path'), optional: true, hint: t('Optional. It must return 200. Example: {example}', { example: '/actuator/health' }) },
    { name: 'healthPort', label: t('Health URL port'), optional: true, type: 'number', min: 1, max: 65535, hint: t('Leave empty to use management.port, or else the instance port.') },
    { name: 'service', label: t('Service'), optional: true, hint: t('Optional. Only its instances are watched.') },
    { name: 'query', label: t('Prometheus query'), optional: true, hint: t('Optional. It must return 0 while all is well. $canaries matches their IPs.') },
  ].map(field => ({ when: v => v.mode === 'steps', value: last[field.name], ...field }))
}

function planParams({ steps, advance, bake, healthPath, healthPort, service, query }) {
  const list = steps.normalize('NFKC').split(/[,;、]/).map(step => step.replace(/\s/g, '')).filter(Boolean)
  if (!list.length) throw new UserError(t('Enter at least one step.'))
  const waits = step => advance === 'manual' && /^[\d.]+%?$/.test(step) && step !== '100%'
  const optional = Object.entries({ bake, healthPath, healthPort, service, query }).map(([name, value]) => [name, value?.trim() || null])
  return { steps: list.map(step => waits(step) ? `${step}:manual` : step).join(), ...Object.fromEntries(optional) }
}

// sentence turns a message of the server into a sentence in the user's language.
export function sentence(message) {
  const [, doubt, failures] = /^(.*the change may .+?): (.+)$/.exec(message) ?? []
  if (doubt) return `${sentence(doubt)}: ${sentence(failures)}`
  const [, back] = /^canaries that failed now run with the old content \((.*)\)$/.exec(message) ?? []
  if (back) return t('Canaries that failed now run with the old content ({ips})', { ips: back })
  const [, n, all, what, ips, others, allOthers] = /^(\d+) of (\d+) canaries (.+?) \((.*)\), and (\d+) of (\d+) other clients$/.exec(message) ?? []
  const v = { n, all, ips, others, allOthers }
  if (what === 'disconnected') return t('{n} of {all} canaries disconnected ({ips}), and {others} of {allOthers} other clients', v)
  if (what === 'lost healthy instances') return t('{n} of {all} canaries lost healthy instances ({ips}), and {others} of {allOthers} other clients', v)
  return translateMessage(message).replace(/^(the|a|no|only|somebody|step|cannot|clients|before|node) /, word => word[0].toUpperCase() + word.slice(1))
}

export const Warnings = ({ list = [] }) => list.length > 0 && html`<ul class="note">${list.map(w => html`<li>${sentence(w.message)}</li>`)}</ul>`

export const duration = ms => ms >= 60_000 && ms % 60_000 === 0 ? t('{n} min', { n: number(ms / 60_000) }) : t('{n} s', { n: number(Math.round(ms / 1000)) })

// Steps shows a plan. at is the number of the current step; the last one, everyone, is implied.
export function Steps({ list, at = 0 }) {
  const state = i => ({ class: i + 1 < at ? 'done' : i + 1 === at ? 'next' : '', 'aria-current': i + 1 === at ? 'step' : null })
  const size = ({ percent, count, clients }) => !percent ? t('Clients: {n}', { n: number(clients ?? count) })
    : clients ? t('{percent}% of the clients: {n}', { percent, n: number(clients) }) : t('{percent}% of the clients', { percent })
  return html`<ol class="steps" aria-label=${t('Steps')}>${list.map((step, i) => html`<li ...${state(i)}><b>${size(step)}</b>
      <span>${step.processes > 0 && html`${t('Processes: {n}', { n: number(step.processes) })}<br />`}${step.manual ? t('waits for a person') : t('bakes for {time}', { time: duration(step.bakeMs) })}</span></li>`)}
    <li ...${state(list.length)}><b>${t('The rest')}</b><span>${t('the change is published')}</span></li></ol>`
}

const code = text => html`<span class="code">${text}</span>`

// Signals says what rolls a change back, and what each signal cannot see.
export const Signals = ({ plan: { healthPath, query } }) => html`<ul class="signals">
  <li>${t('Canaries keep exiting or going offline, unlike the other clients of their application. This misses a process that keeps running but fails.')}</li>
  ${healthPath && html`<li>${t('{path} fails on a canary. This sees only what that URL checks, and only on registered instances.', { path: code(healthPath) })}</li>`}
  ${query && html`<li>${t('{query} is not 0. This lags by the scrape interval and the range of the query.', { query: code(query) })}</li>`}
  <li>${t('Missing data or doubt pauses the rollout. No signal sees a setting that is read only at startup.')}</li></ul>`

// reviewRollout previews a plan, and starts it on confirmation. route and params name the change.
export async function reviewRollout(key, route, params, values, done) {
  lastPlans.set(JSON.stringify(key), values)
  const request = { ...key, ...params, ...planParams(values) }
  const { data: { listeners, steps, warnings, refusal } } = await ask(rolloutsPath + route, { ...request, dryRun: true })
  if (refusal) throw new UserError(sentence(refusal.message))
  openDialog({
    title: t('Roll out {what}?', { what: key.dataId }), ns: key.tenant, action: t('Start rollout'), wide: true,
    text: t('Listening clients: {n}. Only the content changes; the format and other details stay.', { n: number(listeners) }),
    body: html`<${Steps} list=${steps} /><${Warnings} list=${warnings} /><h3>${t('What rolls it back')}</h3><${Signals} plan=${request} />`,
    run: async () => {
      await send('POST', rolloutsPath + route, request)
      await done?.()
    },
  })
}
