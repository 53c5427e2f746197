// Changing all instances of a host: drain, undrain, and the removal of overrides.
import { html, Badge } from './ui.js'
import { openDialog } from './form.js'
import { t, number } from './i18n.js'
import { get, send, mapConcurrently, reported, UserError } from './api.js'
import { namespaceLabel } from './namespace.js'
import { removeOverride, keptUntil } from './override.js'

const getHost = async address => (await get('v1/ns/catalog/host', { address })).data
const paramsOf = i => ({
  namespaceId: i.namespace,
  groupName: i.group,
  serviceName: i.serviceName,
  ip: i.ip,
  port: i.port,
  clusterName: i.clusterName,
  ephemeral: i.ephemeral,
})
const id = i => JSON.stringify(paramsOf(i))
const setEnabled = (i, enabled) => send('PATCH', 'v1/ns/instance', { ...paramsOf(i), enabled })
const withAbsent = host => [...host.instances, ...(host.absent ?? [])]

// An action changes its targets. If one is risky, the dialog has a checkbox, whose value is force.
// Without it, the action leaves out the instances that it skips.

export const drain = () => ({
  title: what => t('Drain {what}?', { what }),
  head: n => t('Instances to take offline: {n}', { n }),
  note: t('Services that the host registers later are not covered.'),
  keeps: true,
  noteIn1xMode: t('The cluster is in 1.X mode: an instance is online as soon as it registers again.'),
  consent: t('Also take the last available instances offline. Calls to their services will fail.'),
  risk: t('last available instance'),
  button: t('Take offline'),
  danger: true,
  // One that is registered as offline may be warming up. One that is drained gets a new deadline, unless it is
  // only covered by the drain of its host.
  targets: (host, keep) => [
    ...host.instances.filter(i => i.enabled || (i.drained ? keep && !i.newPort : !host.in1xMode)),
    ...(host.absent ?? []).filter(i => i.drained && keep && !i.newPort),
  ],
  risky: i => i.last,
  skips: i => i.last,
  change: (i, { keep }) =>
    send('PATCH', 'v1/ns/instance', { ...paramsOf(i), enabled: false, ...keep > 0 && { keepSeconds: keepSeconds(i, keep), wholeHost: true } }),
})

const hour = 3600, defaultKeep = 7 * 24 * hour, maxKeep = 365 * 24 * hour // seconds

// keepSeconds returns how long to keep the drain of an instance. The default never shortens a drain.
function keepSeconds({ keptUntil = 0 }, keep) {
  const left = Math.ceil((keptUntil - Date.now()) / 1000)
  return keep === defaultKeep ? Math.min(Math.max(keep, left), maxKeep) : keep
}

export const undrain = () => ({
  title: what => t('Bring {what} online?', { what }),
  head: n => t('Instances to bring online: {n}', { n }),
  note: t(
    'Each goes online once its application has registered it as online. This includes instances that an operator took offline before the drain.',
  ),
  consent: t('Also force instances online that are registered as offline.'),
  risk: t('registered as offline'),
  button: t('Bring online'),
  targets: host => withAbsent(host).filter(i => i.drained || (!i.enabled && !i.absent)),
  risky: i => i.registeredOffline,
  skips: i => i.registeredOffline && !i.drained,
  change: (i, { force }) => (!i.drained || (force && i.registeredOffline) ? setEnabled(i, true) : endDrain(i)),
})

const endDrain = i => removeOverride({ ...paramsOf(i), offlineOnly: true })

export const reset = () => ({
  title: what => t('Remove the overrides of {what}?', { what }),
  head: n => t('Overrides to remove: {n}', { n }),
  note: t('Clients will get the online state, weight and metadata that the application has registered.'),
  consent: t('Also take the last available instances offline. Calls to their services will fail.'),
  risk: t('last available instance'),
  button: t('Remove overrides'),
  danger: true,
  targets: host => withAbsent(host).filter(i => i.overridden),
  risky: i => i.last && i.needsOverride,
  skips: i => i.last && i.needsOverride,
  change: i => removeOverride(paramsOf(i)),
})

// The checkbox counts only for the choice of namespace that it was ticked with.
const choiceOf = ({ ns = '', consent, keep }) => ({ ns, keep: Number(keep ?? 0), force: consent === `ns:${ns}` })

function planOf(action, host, { ns, force, keep }) {
  const targets = action.targets(host, keep).filter(i => !ns || i.namespace === ns)
  const writable = targets.filter(i => i.writable).sort((a, b) => action.risky(b) - action.risky(a))
  const skipped = force ? [] : writable.filter(action.skips)
  const skippedIds = new Set(skipped.map(id)) // the instances of a batch share an override
  return {
    changing: writable.filter(i => !skippedIds.has(id(i))),
    skipped,
    denied: targets.filter(i => !i.writable),
    risky: writable.some(action.risky),
  }
}

function Item({ of: i, action }) {
  const cluster = i.clusterName !== 'DEFAULT' && i.clusterName
  const details = [namespaceLabel(i.namespace), i.group, cluster, `${t('Port')} ${i.port}`, i.keptUntil && keptUntil(i), i.failure]
  return html`<li>
    ${i.serviceName} ${i.absent && html`<${Badge}>${t('not running')}<//>`}
    ${i.writable && action.risky(i) && html`<${Badge} kind=${action.danger ? 'bad' : 'warn'}>${action.risk}<//>`}
    <br /><small>${details.filter(Boolean).join(' · ')}</small></li>`
}

const List = ({ label, instances, action }) => html`<ul class="names drain" tabindex="0" aria-label=${label}>
  ${instances.map(i => html`<${Item} of=${i} action=${action} />`)}</ul>`

const keepField = () => ({
  name: 'keep',
  label: t('If the instances stop, keep them offline for'),
  value: String(defaultKeep),
  options: [[60, t('1 minute')], [hour, t('1 hour')], [4 * hour, t('4 hours')], [24 * hour, t('1 day')], [defaultKeep, t('7 days (default)')]]
    .map(([seconds, label]) => ({ value: String(seconds), label })),
})

function keepNote({ keep }) {
  if (!keep) return t('An instance that is stopped for over 60 s (by default) comes back online.')
  const covered = t('For that long from now, whatever this host registers in these services is offline too, on any port.')
  return `${covered} ${t('If nobody will bring the host online, choose 1 minute: a new instance may reuse its address.')}`
}

function Plan({ action, host, choice }) {
  const { changing, skipped, denied, risky } = planOf(action, host, choice)
  const section = (instances, head) => {
    const label = head(number(instances.length))
    return html`<h3>${label}</h3>
      ${instances.length > 0 && html`<${List} label=${label} instances=${instances} action=${action} />`}`
  }
  const checkbox = html`<input type="checkbox" name="consent" value=${`ns:${choice.ns}`} checked=${choice.force} />`
  return html`${section(changing, action.head)}
    ${skipped.length > 0 && section(skipped, n => t('Instances to skip: {n}', { n }))}
    ${denied.length > 0 && section(denied, n => t('Unchanged, because you may not write them: {n}', { n }))}
    <p class="muted">${action.note}${' '}
      ${action.keeps && !host.in1xMode && keepNote(choice)}${' '}
      ${host.filtered && t('Services that you may not read are neither listed nor changed.')}</p>
    ${host.in1xMode && action.noteIn1xMode && html`<p class="note">${action.noteIn1xMode}</p>`}
    ${host.staleNodes && html`<p class="note">
      ${t('The clients of {nodes} may not see this change until those nodes catch up with the raft leader.', { nodes: host.staleNodes.join(', ') })}</p>`}
    ${host.downNodes && html`<p class="note">
      ${t('Unreachable nodes: {nodes}. If they still serve clients, those will not see this change.', { nodes: host.downNodes.join(', ') })}</p>`}
    ${risky && html`<label class="note consent">${checkbox}${action.consent}</label>`}`
}

// apply goes on after a failure, and then throws an error that names what is left.
async function apply(action, instances, choice) {
  const left = []
  await mapConcurrently(instances, i =>
    action.change(i, choice).catch(error => left.push({ ...i, failure: reported(error).message })),
  )
  if (left.length === 0) return
  const message = t('Instances that are left: {n} of {all}. Try again to change them.', {
    n: number(left.length),
    all: number(instances.length),
  })
  const details = html`<${List} label=${message} instances=${left} action=${action} />`
  throw Object.assign(new UserError(message), { details })
}

// reviewHost lists the instances of a host that an action would change, and changes them on confirmation.
export async function reviewHost(ip, action) {
  const shown = await getHost(ip)
  const candidates = (host, choice) => planOf(action, host, { ...choice, force: true }).changing
  const namespaces = [...new Set(candidates(shown, { keep: shown.canKeep }).map(i => i.namespace))].sort()
  const options = [
    { value: '', label: t('All namespaces') },
    ...namespaces.map(ns => ({ value: ns, label: namespaceLabel(ns) })),
  ]
  openDialog({
    title: action.title(ip),
    fields: [
      namespaces.length > 1 && { name: 'ns', label: t('Namespace'), value: '', options },
      action.keeps && shown.canKeep && keepField(),
    ].filter(Boolean),
    summary: values => html`<${Plan} action=${action} host=${shown} choice=${choiceOf(values)} />`,
    action: values => planOf(action, shown, choiceOf(values)).changing.length > 0 && action.button,
    danger: action.danger,
    run: async values => {
      const choice = choiceOf(values)
      const host = await getHost(ip)
      const state = i => `${id(i)} ${action.risky(i)}`
      const reviewed = new Set(candidates(shown, choice).map(state))
      if ((choice.keep && !host.canKeep) || !candidates(host, choice).every(i => reviewed.has(state(i)))) {
        throw new UserError(t('This list is out of date. Cancel, and review it again.'))
      }
      await apply(action, planOf(action, host, choice).changing, choice)
    },
  })
}
